using System.Text;
using Chronik.Clients;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Hosting;

/// <summary>A record that the subscription has read, but not yet sent to its parent.</summary>
internal sealed record ReadRecord(
    int Partition, long Offset, byte[]? Key, byte[]? Value, RecordHeader[] Headers, DateTimeOffset? Timestamp, int? DeliveryCount = null);

/// <summary>Reads the records of a fetch, without those of aborted transactions.</summary>
internal static class RecordReader
{
    /// <summary>Adds the records from an offset on to a queue. Returns the next offset to read.</summary>
    public static long Read(FetchResponse.PartitionData answer, long from, Queue<ReadRecord> records, long last = long.MaxValue)
    {
        BatchEnumerator batches = new(answer);
        while (batches.MoveNext())
        {
            if (!batches.IsHidden) Read(answer.PartitionIndex, batches.Batch, from, last, records);
            from = Math.Max(from, batches.Batch.NextOffset.Value);
        }

        return from;
    }

    private static void Read(int partition, RecordBatchView batch, long from, long last, Queue<ReadRecord> records)
    {
        foreach (RecordView record in batch.Records())
        {
            long offset = record.Offset.Value;
            if (offset > last) return;
            if (offset < from) continue;
            byte[]? key = record.IsKeyNull ? null : record.Key.ToArray();
            byte[]? value = record.IsValueNull ? null : record.Value.ToArray();
            records.Enqueue(new ReadRecord(partition, offset, key, value, HeadersOf(record), TimeOf(record.Timestamp)));
        }
    }

    // Kafka's clients may write any number.
    private static DateTimeOffset? TimeOf(long ms) =>
        ms >= 0 && ms <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds() ? DateTimeOffset.FromUnixTimeMilliseconds(ms) : null;

    private static RecordHeader[] HeadersOf(RecordView record)
    {
        if (record.HeaderCount == 0) return [];
        List<RecordHeader> headers = [];
        foreach (RecordHeaderView header in record.Headers)
            headers.Add(new RecordHeader(Encoding.UTF8.GetString(header.Key), header.IsValueNull ? null : header.Value.ToArray()));
        return [.. headers];
    }
}
