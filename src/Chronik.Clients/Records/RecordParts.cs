using System.Text;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Clients;

/// <summary>Copies parts of a fetched record.</summary>
internal static class RecordParts
{
    /// <summary>The text of the last header with this name; null if there is none.</summary>
    public static string? HeaderText(this in RecordView record, string name)
    {
        string? text = null;
        foreach (RecordHeaderView header in record.Headers)
            if (Ascii.Equals(header.Key, name)) text = Encoding.UTF8.GetString(header.Value);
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
