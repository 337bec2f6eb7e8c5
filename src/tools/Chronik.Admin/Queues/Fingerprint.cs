using System.Security.Cryptography;
using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>Hashes of a record's key and value, so that a run can compare many records without keeping them. 0 stands for null.</summary>
internal readonly record struct Fingerprint(long Key, long Value)
{
    private const long Unread = -1;

    public static Fingerprint Of(NewRecord record) =>
        new(record.Key is { } key ? Hash(key.Span) : 0, record.Value is { } value ? Hash(value.Span) : 0);

    public static Fingerprint Of(in RecordView record)
    {
        long key = record.IsKeyNull ? 0 : Hash(record.Key);
        if (record.IsValueSkipped) return new(key, Unread);
        return new(key, record.IsValueNull ? 0 : Hash(record.Value));
    }

    private static long Hash(ReadOnlySpan<byte> bytes) => BitConverter.ToInt64(SHA256.HashData(bytes));
}
