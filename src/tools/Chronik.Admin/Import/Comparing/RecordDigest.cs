using System.IO.Hashing;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>A record with hashes in place of its bytes. <see cref="Null"/> stands for a missing key or value.</summary>
internal readonly record struct RecordDigest(long Offset, long Timestamp, ulong Key, ulong Value, ulong Headers)
{
    public const ulong Null = 0;

    public static RecordDigest Of(in RecordView record)
    {
        // Each hash is the seed of the next, so the order of the headers counts.
        ulong headers = 0;
        foreach (RecordHeaderView header in record.Headers)
        {
            headers = Hash(header.Key, headers);
            headers = header.IsValueNull ? ~headers : Hash(header.Value, headers);
        }

        ulong key = record.IsKeyNull ? Null : Hash(record.Key);
        return new(record.Offset.Value, record.Timestamp, key, record.IsValueNull ? Null : Hash(record.Value), headers);
    }

    /// <summary>An imported marker keeps only its offset and its time.</summary>
    public static RecordDigest OfMarker(in RecordBatchView marker) => new(marker.BaseOffset.Value, marker.MaxTimestamp, Null, Null, 0);

    /// <summary>For two records at the same offset; null if they are equal.</summary>
    public string? DifferenceTo(in RecordDigest other)
    {
        if (Key != other.Key) return "the keys differ";
        if (Value != other.Value) return "the values differ";
        if (Headers != other.Headers) return "the headers differ";
        return Timestamp != other.Timestamp ? "the times differ" : null;
    }

    private static ulong Hash(ReadOnlySpan<byte> bytes, ulong seed = 0) => XxHash3.HashToUInt64(bytes, (long)seed);
}
