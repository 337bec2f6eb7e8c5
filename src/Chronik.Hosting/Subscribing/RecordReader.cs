using System.Text;
using Chronik.Clients;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Hosting;

/// <summary>A record that the subscription has read, but not yet sent to its parent.</summary>
internal sealed record ReadRecord(int Partition, long Offset, byte[]? Key, byte[]? Value)
{
    /// <summary>The message for the parent: <see cref="Received{T}"/>, or <see cref="Unreadable"/> if the value cannot be read.</summary>
    public object ToMessage<T>(string topic)
        where T : class
    {
        try
        {
            string? key = Key is null ? null : Encoding.UTF8.GetString(Key);
            return new Received<T>(topic, Partition, Offset, key, Value is null ? null : RecordFormat.Read<T>(Value));
        }
        catch (Exception e)
        {
            return new Unreadable(topic, Partition, Offset, Value, e.Message);
        }
    }
}

/// <summary>Reads the records of a fetch, without those of aborted transactions.</summary>
internal static class RecordReader
{
    /// <summary>Adds the records from an offset on to a queue. Returns the next offset to read.</summary>
    public static long Read(FetchResponse.PartitionData answer, long from, Queue<ReadRecord> records)
    {
        BatchEnumerator batches = new(answer);
        while (batches.MoveNext())
        {
            if (!batches.IsHidden) Read(answer.PartitionIndex, batches.Batch, from, records);
            from = Math.Max(from, batches.Batch.NextOffset.Value);
        }

        return from;
    }

    private static void Read(int partition, RecordBatchView batch, long from, Queue<ReadRecord> records)
    {
        foreach (RecordView record in batch.Records())
        {
            long offset = record.Offset.Value;
            if (offset < from) continue;
            byte[]? key = record.IsKeyNull ? null : record.Key.ToArray();
            records.Enqueue(new ReadRecord(partition, offset, key, record.IsValueNull ? null : record.Value.ToArray()));
        }
    }
}
