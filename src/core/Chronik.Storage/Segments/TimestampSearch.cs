using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Storage;

/// <summary>
/// Finds records by timestamp. The index tells where to start. From there, each batch is checked, and only batches that may match are
/// decompressed. Thread-safe, without a lock.
/// </summary>
internal static class TimestampSearch
{
    /// <summary>
    /// Returns the first record in offset order whose timestamp is at least the given one; null if there is none below
    /// <paramref name="limit"/>.
    /// </summary>
    /// <exception cref="StorageException">The search has met a damaged batch.</exception>
    public static TimestampedOffset? FindByTimestamp(this PartitionLog log, long timestampMs, KafkaOffset limit)
    {
        TimestampedOffset? found = null;
        foreach (Segment segment in log.Segments)
        {
            if (segment.BaseOffset >= limit.Value) break;
            long end = segment.Bytes;
            if (segment.MaxTimestamp < timestampMs || !segment.TryAcquire()) continue;
            try
            {
                (long start, KafkaOffset offset) = segment.StartFor(timestampMs, end);
                segment.Walk(start, offset, end, log.Pool, (in batch) =>
                {
                    if (batch.BaseOffset >= limit) return false;
                    if (batch.MaxTimestamp >= timestampMs) found = Pick(batch, timestampMs, log.LogStartOffset, limit);
                    return found is null;
                });
            }
            finally
            {
                segment.Release();
            }

            if (found is not null) break;
        }

        return found;
    }

    /// <summary>Returns the first record with the largest timestamp; null if there is none below <paramref name="limit"/>.</summary>
    /// <exception cref="StorageException">The search has met a damaged batch.</exception>
    public static TimestampedOffset? MaxTimestamp(this PartitionLog log, KafkaOffset limit)
    {
        // Segments know their largest timestamps, so the search begins with the most promising one. Usually it reads no other.
        PriorityQueue<Segment, (long NegatedMs, long BaseOffset)> candidates = new(log.Segments
            .Where(segment => segment.BaseOffset < limit.Value && segment.Bytes > 0 && segment.MaxTimestamp >= 0)
            .Select(segment => (segment, (-segment.MaxTimestamp, segment.BaseOffset))));
        TimestampedOffset? best = null;
        while (candidates.TryDequeue(out Segment? segment, out (long NegatedMs, long BaseOffset) bound))
        {
            if (!Beats(-bound.NegatedMs, bound.BaseOffset)) break;
            if (!segment.TryAcquire()) continue;
            try
            {
                if (log.LargestIn(segment, segment.Bytes, limit) is { } found && Beats(found.TimestampMs, found.Offset.Value)) best = found;
            }
            finally
            {
                segment.Release();
            }
        }

        return best;

        bool Beats(long timestampMs, long offset) =>
            best is not { } known || timestampMs > known.TimestampMs || (timestampMs == known.TimestampMs && offset < known.Offset.Value);
    }

    private static TimestampedOffset? LargestIn(this PartitionLog log, Segment segment, long end, KafkaOffset limit)
    {
        TimestampedOffset? best = null;
        long largest = segment.MaxTimestamp;
        (long start, KafkaOffset offset) = segment.StartBefore(segment.MaxTimestampPosition, end);
        segment.Walk(start, offset, end, log.Pool, (in batch) =>
        {
            if (batch.MaxTimestamp < largest) return true;
            bool counts = batch.BaseOffset >= log.LogStartOffset && batch.LastOffset < limit && batch.MaxTimestamp == largest;
            if (counts) best = Pick(batch, largest, log.LogStartOffset, limit);
            return false;
        });
        if (best is not null) return best;

        // The batch with the largest timestamp lies before the log's start or after the limit. So read the whole segment.
        segment.Walk(0, new KafkaOffset(segment.BaseOffset), end, log.Pool, (in batch) =>
        {
            if (batch.BaseOffset >= limit) return false;
            long bestMs = best?.TimestampMs ?? -1;
            if (batch.LastOffset < log.LogStartOffset || batch.MaxTimestamp <= bestMs) return true;
            if (Pick(batch, atLeast: null, log.LogStartOffset, limit) is { } found && found.TimestampMs > bestMs) best = found;
            return true;
        });
        return best;
    }

    /// <summary>
    /// Returns the first record of a batch whose timestamp is at least the given one, or the first with the largest timestamp; null if
    /// there is none.
    /// </summary>
    /// <param name="atLeast">The timestamp; null for the largest.</param>
    /// <param name="start">Ignores records before this offset.</param>
    /// <param name="limit">Ignores records from this offset on.</param>
    public static TimestampedOffset? Pick(in RecordBatchView batch, long? atLeast, KafkaOffset start, KafkaOffset limit)
    {
        TimestampedOffset? best = null;
        long wantedMs = atLeast ?? 0;
        try
        {
            foreach (RecordView record in batch.BoundedRecords())
            {
                if (record.Offset >= limit) break;
                if (record.Offset < start || record.Timestamp < wantedMs) continue;
                best = new TimestampedOffset(record.Offset, record.Timestamp, batch.LeaderEpoch);
                if (atLeast is not null || record.Timestamp == long.MaxValue) break;
                wantedMs = record.Timestamp + 1;
            }

            return best;
        }
        catch (Exception e) when (e is ProtocolException or InvalidDataException)
        {
            // Its checksum is correct, so the producer sent it like this, and all replicas have the same bytes.
            throw new StorageException($"the batch at offset {batch.BaseOffset} cannot be read: {e.Message}", e);
        }
    }
}
