using System.Text;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Client;

/// <summary>A copy of a record, which outlives its fetch.</summary>
internal sealed record ReadRecord(
    int Partition, long Offset, byte[]? Key, byte[]? Value, KeyValuePair<string, byte[]?>[] Headers, long Timestamp)
{
    private static readonly long LatestMs = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    /// <summary>Null for a timestamp that is no valid time: Kafka's clients may write any number.</summary>
    public DateTimeOffset? Time => Timestamp >= 0 && Timestamp <= LatestMs ? DateTimeOffset.FromUnixTimeMilliseconds(Timestamp) : null;

    public static ReadRecord Of(int partition, in RecordView record)
    {
        KeyValuePair<string, byte[]?>[] headers = record.HeaderCount == 0 ? [] : new KeyValuePair<string, byte[]?>[record.HeaderCount];
        int count = 0;
        foreach (RecordHeaderView header in record.Headers)
            headers[count++] = new(Encoding.UTF8.GetString(header.Key), header.IsValueNull ? null : header.Value.ToArray());
        byte[]? key = record.IsKeyNull ? null : record.Key.ToArray();
        byte[]? value = record.IsValueNull ? null : record.Value.ToArray();
        return new ReadRecord(partition, record.Offset.Value, key, value, headers, record.Timestamp);
    }
}
