using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>Reads a node's logs before its replicas start.</summary>
internal static class CopiedLog
{
    private const int ReadBytes = 1 << 20;

    /// <summary>Passes every batch of a replica to a reader, in order. The replica's log must not be open.</summary>
    public static void ForEachBatch(NodeStorage storage, PartitionId group, BatchReader reader) =>
        ForEachBatch(storage, group, skipsDamage: true, reader);

    internal static void ForEachBatch(NodeStorage storage, PartitionId group, bool skipsDamage, BatchReader reader)
    {
        if (!storage.Recovered.TryGetValue(group, out RecoveredGroup? found)) return;
        try
        {
            storage.ReadLog(group, log => log.Walk(log.LogStartOffset, log.NextOffset, ReadBytes, reader));
        }
        catch (StorageException damage) when (damage.IsConfirmedDamage && skipsDamage)
        {
            // No other replica can repair the damage, so the rest of the segments is skipped.
        }

        ForEachNewBatch(storage, group, found, reader);
    }

    /// <summary>Passes the batches of the WAL's entries, which follow the checkpoint, to a reader.</summary>
    internal static void ForEachNewBatch(NodeStorage storage, PartitionId partitionId, RecoveredGroup found, BatchReader reader)
    {
        foreach (LogEntry entry in found.Entries)
        {
            if (entry.Kind != EntryKind.Batch) continue;
            BufferSlice payload = storage.Wal.Read(partitionId, entry.Index);
            try
            {
                reader(new RecordBatchView(payload.Span));
            }
            finally
            {
                payload.Release();
            }
        }
    }
}
