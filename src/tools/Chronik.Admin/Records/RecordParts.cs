using System.Text;
using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>Copies parts of a fetched record.</summary>
internal static class RecordParts
{
    private const int HeaderTextBytes = 4 << 10; // Lists keep these texts, and a compressed header can have megabytes.
    private const int HeadersMax = 100_000; // The copy of a header needs far more memory than its bytes.

    /// <summary>Why <see cref="CopyWithout"/> must not be called; null if it may.</summary>
    public static string? WhyTooLarge(this in RecordView record)
    {
        if (record.IsValueSkipped) return record.WhySkipped;
        return record.HeaderCount > HeadersMax ? $"the record has {record.HeaderCount} headers, and at most {HeadersMax} are copied" : null;
    }

    /// <summary>
    /// Estimates the memory of a copy: the record's bytes, and 100 bytes of overhead for each header, the key and the value.
    /// </summary>
    public static long CopyBytes(this in RecordView record) => record.Bytes + (100L * (record.HeaderCount + 2));

    /// <summary>The text of the last header with this name, cut at 4 KiB; null if there is none.</summary>
    public static string? HeaderText(this in RecordView record, string name)
    {
        string? text = null;
        foreach (RecordHeaderView header in record.Headers)
            if (Ascii.Equals(header.Key, name))
                text = Encoding.UTF8.GetString(header.Value[..Math.Min(header.Value.Length, HeaderTextBytes)]);
        return text;
    }

    /// <summary>A new record with the same key, value and headers, except for the headers with a prefix.</summary>
    public static NewRecord CopyWithout(this in RecordView record, string prefix)
    {
        List<KeyValuePair<string, byte[]?>> headers = [];
        foreach (RecordHeaderView header in record.Headers)
        {
            string name = Encoding.UTF8.GetString(header.Key);
            if (!name.StartsWith(prefix, StringComparison.Ordinal))
                headers.Add(new(name, header.IsValueNull ? null : header.Value.ToArray()));
        }

        return new NewRecord(
            record.IsKeyNull ? (ReadOnlyMemory<byte>?)null : record.Key.ToArray(),
            record.IsValueNull ? (ReadOnlyMemory<byte>?)null : record.Value.ToArray(), [.. headers], Timestamp: null);
    }
}
