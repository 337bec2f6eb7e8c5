using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>A record's key, as a hash. Two keys with the same hash only wait for each other.</summary>
internal readonly record struct RecordKey(KafkaOffset Offset, ulong Hash)
{
    /// <summary>The record has no key, and so no order.</summary>
    public const ulong None = 0;

    /// <summary>This node cannot read the record. It counts as having every key.</summary>
    public const ulong Any = 1;
}

/// <summary>The keys of a batch's records, from one offset to another. Offsets that compaction has removed have none.</summary>
internal sealed record BatchKeys(KafkaOffset First, KafkaOffset Next, RecordKey[] Records)
{
    /// <summary>The size of the largest usual window. A batch may have millions of records, which are then read in pieces.</summary>
    public const int RecordsMax = 4_096;

    private const int RecordBytes = 16;
    private const int OwnBytes = 64;

    private static readonly KeyHash Hasher = new(0, 0); // Needs no secret: a producer can as well send the same key.

    public long Bytes => OwnBytes + ((long)RecordBytes * Records.Length);

    /// <summary>Expands one record at a time, so that the size of a batch does not matter.</summary>
    /// <param name="from">Earlier records are left out.</param>
    public static BatchKeys Read(in RecordBatchView batch, KafkaOffset from)
    {
        KafkaOffset first = from > batch.BaseOffset ? from : batch.BaseOffset;
        RecordKey[] keys = new RecordKey[Math.Min(RecordsMax, batch.NextOffset - first)];
        int count = 0;
        try
        {
            foreach (RecordView record in batch.BoundedRecords())
            {
                if (record.Offset < first) continue;
                keys[count++] = new RecordKey(record.Offset, HashOf(record));
                if (count == keys.Length) break;
            }
        }
        catch (Exception failure) when (UnreadableRecordsException.IsCause(failure))
        {
            // A node with more memory has accepted the batch.
            KafkaOffset unread = count > 0 ? keys[count - 1].Offset + 1 : first;
            for (; count < keys.Length && unread < batch.NextOffset; unread += 1) keys[count++] = new RecordKey(unread, RecordKey.Any);
        }

        if (count == keys.Length) return new BatchKeys(first, keys[^1].Offset + 1, keys);
        return new BatchKeys(first, batch.NextOffset, keys[..count]);
    }

    public bool Contains(KafkaOffset offset) => First <= offset && offset < Next;

    private static ulong HashOf(in RecordView record) =>
        record.IsKeyNull ? RecordKey.None : Math.Max(RecordKey.Any + 1, Hasher.Compute(record.Key).Low);
}
