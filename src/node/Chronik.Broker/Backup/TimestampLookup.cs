using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Backup;

/// <summary>Finds records by timestamp in the whole partition: in the local log and in the object store.</summary>
/// <remarks>
/// Only records before the offset <c>limit</c> count. The partition starts at <c>view.LogStartOffset</c>. Its local log starts at
/// <c>view.Log.LogStartOffset</c>, which is later if old records are only in the object store.
/// </remarks>
internal sealed class TimestampLookup(Partition partition, RemoteReader? store, KafkaOffset limit)
{
    /// <summary>The first record, in offset order, with at least this timestamp; null when there is none.</summary>
    /// <exception cref="ObjectStoreException">The object store cannot answer.</exception>
    /// <exception cref="StorageException">The log is damaged.</exception>
    public async Task<TimestampedOffset?> FindAsync(long timestampMs)
    {
        while (true)
        {
            PartitionView view = partition.View;
            KafkaOffset localStart = view.Log.LogStartOffset;
            foreach (RemoteRange range in RemoteOnly(view, localStart))
            {
                if (range.MaxTimestamp < timestampMs) continue;
                if (await SearchAsync(range, timestampMs, view.LogStartOffset).ConfigureAwait(false) is { } stored) return stored;
            }

            TimestampedOffset? found = view.Log.FindByTimestamp(timestampMs, limit);
            if (view.Log.LogStartOffset == localStart) return found; // Otherwise records have left the log meanwhile: search again.
        }
    }

    /// <summary>The first record with the largest timestamp; null when there are no records.</summary>
    /// <exception cref="ObjectStoreException">The object store cannot answer.</exception>
    /// <exception cref="StorageException">The log is damaged.</exception>
    public async Task<TimestampedOffset?> FindLargestAsync()
    {
        while (true)
        {
            PartitionView view = partition.View;
            KafkaOffset localStart = view.Log.LogStartOffset;
            TimestampedOffset? best = view.Log.MaxTimestamp(limit);
            foreach (RemoteRange range in RemoteOnly(view, localStart).OrderByDescending(range => range.MaxTimestamp))
            {
                if (best is { } largest && range.MaxTimestamp < largest.TimestampMs) break;
                if (best is { } equal && range.MaxTimestamp == equal.TimestampMs && range.First > equal.Offset) break; // Loses the tie.
                TimestampedOffset? found = await SearchAsync(range, atLeast: null, view.LogStartOffset).ConfigureAwait(false);
                if (HasLargerTimestamp(found, best) || WinsTie(found, best)) best = found;
            }

            if (view.Log.LogStartOffset == localStart) return best;
        }
    }

    /// <summary>A record without a timestamp (-1) never counts.</summary>
    private static bool HasLargerTimestamp(TimestampedOffset? found, TimestampedOffset? best) =>
        found is { } candidate && candidate.TimestampMs > (best?.TimestampMs ?? -1);

    /// <summary>Of two records with the same timestamp, the one with the lower offset counts.</summary>
    private static bool WinsTie(TimestampedOffset? found, TimestampedOffset? best) =>
        found is { } candidate && best is { } other && candidate.TimestampMs == other.TimestampMs && candidate.Offset < other.Offset;

    private static IEnumerable<RemoteRange> RemoteOnly(PartitionView view, KafkaOffset localStart) =>
        view.Remote.Listed.TakeWhile(range => range.First < localStart);

    /// <summary>Searches a range part by part, from the log's start on. Without a timestamp, it finds the largest.</summary>
    private async Task<TimestampedOffset?> SearchAsync(RemoteRange range, long? atLeast, KafkaOffset start)
    {
        if (store is null) throw new ObjectStoreException("this node has no object store");
        TimestampedOffset? best = null;
        for (KafkaOffset from = start; from < range.Next;)
        {
            RangeRead read = await store.ReadPartAsync(partition, range, from).ConfigureAwait(false);
            if (read.Content is not { } content)
                throw new ObjectStoreException(read.Trouble ?? "the records have just been deleted") { IsTransient = true };
            store.Release(partition, range, from); // This search will not ask for the part again.
            TimestampedOffset? found = Pick(content, atLeast, start);
            if (found is not null && atLeast is not null) return found;
            if (HasLargerTimestamp(found, best)) best = found;
            from = read.Next;
        }

        return best;
    }

    /// <summary>The first record with at least the given timestamp. If none is given, the record with the largest timestamp.</summary>
    private TimestampedOffset? Pick(RangeContent content, long? atLeast, KafkaOffset start)
    {
        TimestampedOffset? best = null;
        for (int at = content.PositionOf(start); at < content.Batches.Length;)
        {
            RecordBatchView batch = new(content.Batches.Span[at..]);
            at += (int)batch.Size;
            bool mayMatch = atLeast is { } wanted ? batch.MaxTimestamp >= wanted : batch.MaxTimestamp > (best?.TimestampMs ?? -1);
            if (batch.RecordCount == 0 || !mayMatch) continue;
            TimestampedOffset? found = TimestampSearch.Pick(batch, atLeast, start, limit);
            if (found is not null && atLeast is not null) return found;
            if (HasLargerTimestamp(found, best)) best = found;
        }

        return best;
    }
}
