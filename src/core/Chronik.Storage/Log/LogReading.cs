using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Storage;

/// <summary>Reads the batches of a <see cref="PartitionLog"/>. Any thread may call it.</summary>
internal static class LogReading
{
    /// <summary>
    /// Returns whole batches of one segment, starting with the batch that contains <paramref name="from"/>. Returns null if there is none
    /// below <paramref name="limit"/>, or if the first is longer than <paramref name="maxBytes"/> and <paramref name="atLeastOneBatch"/> is
    /// false. The caller disposes the result. The first read of data from before the process started checks it, and the result ends before
    /// damage.
    /// </summary>
    /// <remarks>
    /// Compaction leaves batches without records. The result starts at the next batch with records, because some clients stop at a response
    /// that starts with an empty batch. If no batch has records, it starts at the last one below the limit, which still advances the
    /// client. The result never has two empty batches in a row.
    /// </remarks>
    /// <exception cref="StorageException">The first batch is damaged, or a batch on the way to it.</exception>
    public static FileRecords? Read(this PartitionLog log, KafkaOffset from, KafkaOffset limit, int maxBytes, bool atLeastOneBatch)
    {
        FileRecords? records = log.ReadUnchecked(from, limit, maxBytes, atLeastOneBatch);
        if (records is { BeginsEmpty: true })
        {
            records.Dispose();
            records = log.ReadUnchecked(log.SkipEmptyBatches(from, limit), limit, maxBytes, atLeastOneBatch);
        }

        try
        {
            records?.KeepIntact(log.Pool);
            records?.EndAtEmptyRun();
            return records;
        }
        catch
        {
            records?.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Like <see cref="Read"/> with at least one batch, but copies the batches into a pooled buffer that the caller releases. Empty if they
    /// were deleted or do not exist yet. Checks no checksums: the caller does that with a <see cref="BatchWalk"/>. The result ends
    /// before a batch that the disk cannot read.
    /// </summary>
    /// <exception cref="StorageException">The first batch cannot be read, or a batch on the way to it is damaged.</exception>
    public static BufferSlice ReadBatches(this PartitionLog log, KafkaOffset from, KafkaOffset limit, int maxBytes) =>
        log.ReserveAndReadBatches(from, limit, maxBytes, static _ => true);

    /// <summary>Like <see cref="ReadBatches"/>, but first passes the size to <c>tryReserve</c>. Empty if that refuses.</summary>
    internal static BufferSlice ReserveAndReadBatches(
        this PartitionLog log, KafkaOffset from, KafkaOffset limit, int maxBytes, Func<int, bool> tryReserve)
    {
        using FileRecords? records = log.ReadUnchecked(from, limit, maxBytes, atLeastOneBatch: true);
        if (records is null || !tryReserve(records.Length)) return BufferSlice.Empty;
        PooledBuffer buffer = log.Pool.Rent(records.Length);
        try
        {
            return buffer.Slice(0, records.CopyReadable(buffer.Span));
        }
        catch
        {
            buffer.Release();
            throw;
        }
    }

    /// <summary>
    /// Like <see cref="ReadBatches"/>, but a hole never begins before <paramref name="from"/>. Compaction joins holes, so the first one may
    /// cover offsets that the caller has read already.
    /// </summary>
    /// <remarks>Not for snapshots: a replica's log must begin where a batch begins on the other replicas, too.</remarks>
    internal static BufferSlice ReadNextBatches(this PartitionLog log, KafkaOffset from, KafkaOffset limit, int maxBytes)
    {
        BufferSlice batches = log.ReadBatches(from, limit, maxBytes);
        if (batches.Length == 0) return batches;
        RecordBatchView first = new(batches.Span);
        if (!first.IsHole || first.BaseOffset >= from) return batches;
        if (!first.IsIntact) return batches; // A new checksum would hide the damage.
        EmptyBatch.WriteHole(batches.Span, from, first.LastOffset, first.LeaderEpoch);
        return batches;
    }

    /// <summary>Passes each batch to a reader, after checking its checksum and that it follows the batch before it.</summary>
    /// <param name="from">The first batch is the one that contains this offset.</param>
    /// <param name="limit">The end of the last batch.</param>
    /// <param name="maxBytes">Bytes to read at a time.</param>
    /// <returns>
    /// The offset after the last batch. It is below <paramref name="limit"/> if the following batches were deleted or do not exist yet.
    /// </returns>
    /// <exception cref="StorageException">A batch is damaged. The reader has received all batches before it.</exception>
    public static KafkaOffset Walk(this PartitionLog log, KafkaOffset from, KafkaOffset limit, int maxBytes, BatchReader reader) =>
        log.WalkWhile(static () => true, from, limit, maxBytes, reader);

    /// <summary>As <see cref="Walk"/>, but asks before each read whether more batches are wanted.</summary>
    internal static KafkaOffset WalkWhile(
        this PartitionLog log, Func<bool> wantsMore, KafkaOffset from, KafkaOffset limit, int maxBytes, BatchReader reader)
    {
        KafkaOffset next = from;
        for (bool isFirst = true; next < limit && wantsMore(); isFirst = false)
        {
            BufferSlice batches = log.ReadNextBatches(next, limit, maxBytes);
            if (batches.Length == 0) break;
            try
            {
                BatchWalk walk = isFirst ? BatchWalk.Holding(batches.Span, next) : new BatchWalk(batches.Span, next);
                while (walk.MoveNext()) reader(walk.Current);
                next = walk.Next;
                if (walk.Damage is not { } damage) continue;
                log.Distrust(next);
                throw new StorageException($"the log of partition {log.Group} is damaged, {damage}") { IsDamage = true };
            }
            finally
            {
                batches.Release();
            }
        }

        return next;
    }

    /// <summary>
    /// Reports damage at or after an offset. <see cref="Read"/> then checks the whole segment again, because it was damaged after the last
    /// check.
    /// </summary>
    public static void Distrust(this PartitionLog log, KafkaOffset offset)
    {
        if (log.Acquire(offset.Value, out _) is not { } segment) return;
        segment.Intact.Distrust();
        log.FailedReads.OnDamageFound();
        segment.Release();
    }

    /// <summary>
    /// Returns the size of the log from an offset on, per segment, oldest first. Segments that retention deletes meanwhile may be missing.
    /// </summary>
    public static IReadOnlyList<LogRange> RangesFrom(this PartitionLog log, KafkaOffset from)
    {
        List<LogRange> ranges = [];
        Segment[] segments = log.Segments;
        for (int at = Math.Max(0, Find(segments, from.Value)); at < segments.Length; at++)
        {
            Segment segment = segments[at];
            if (!segment.TryAcquire()) continue;
            try
            {
                long bytes = segment.Bytes;
                long start = segment.BaseOffset >= from.Value ? 0 : segment.PositionOf(from.Value, bytes);
                if (bytes > start) ranges.Add(new LogRange(new KafkaOffset(Math.Max(segment.BaseOffset, from.Value)), bytes - start));
            }
            finally
            {
                segment.Release();
            }
        }

        return ranges;
    }

    /// <summary>
    /// Returns the segment that contains an offset, or the first one after it. The caller releases it. Null if there is none.
    /// </summary>
    internal static Segment? AcquireFrom(this PartitionLog log, KafkaOffset offset) =>
        log.Acquire(Math.Max(offset.Value, log.LogStartOffset.Value), out _);

    /// <summary>
    /// Returns the segment that contains an offset. The caller releases it. Null if it was deleted or does not exist yet.
    /// </summary>
    internal static Segment? Acquire(this PartitionLog log, long offset, out long nextBase)
    {
        while (true)
        {
            Segment[] segments = log.Segments;
            int at = Find(segments, offset);
            nextBase = at + 1 < segments.Length ? segments[at + 1].BaseOffset : -1;
            if (at < 0) return null;
            if (segments[at].TryAcquire()) return segments[at];
            // The segment was released meanwhile. If compaction has replaced it, the next round finds the replacement.
            if (log.IsClosed || offset < log.LogStartOffset.Value) return null;
        }
    }

    private static FileRecords? ReadUnchecked(
        this PartitionLog log, KafkaOffset from, KafkaOffset limit, int maxBytes, bool atLeastOneBatch)
    {
        if (from < log.LogStartOffset || from >= limit) return null;
        Segment? segment = log.Acquire(from.Value, out long nextBase);
        if (segment is null) return null;
        try
        {
            ReadBounds bounds = new(from.Value, limit.Value, maxBytes, atLeastOneBatch);
            (long start, long end, bool hasMore) = log.FindBytes(segment, nextBase, bounds, out BatchHeader first);
            if (end > start)
            {
                FileRecords records = new(segment, start, (int)(end - start)) { BeginsEmpty = !first.HasRecords, HasMore = hasMore };
                segment = null; // The records now own the reference.
                return records;
            }

            return null;
        }
        finally
        {
            segment?.Release();
        }
    }

    /// <summary>The last segment that starts at or before an offset; -1 if there is none.</summary>
    private static int Find(Segment[] segments, long offset)
    {
        int low = 0;
        int high = segments.Length;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (segments[middle].BaseOffset <= offset) low = middle + 1;
            else high = middle;
        }

        return low - 1;
    }

    /// <summary>The start of the next batch with records, or of the last batch below the limit if none has records.</summary>
    private static KafkaOffset SkipEmptyBatches(this PartitionLog log, KafkaOffset from, KafkaOffset limit)
    {
        KafkaOffset found = from;
        for (long next = from.Value; next < limit.Value;)
        {
            if (log.Acquire(next, out _) is not { } segment) return found;
            try
            {
                long end = segment.Bytes;
                long position = segment.PositionOf(next, end);
                if (position >= end) return found;
                while (segment.TryHeaderAt(position, end, out BatchHeader batch))
                {
                    if (batch.LastOffset >= limit.Value) return found;
                    if (batch.BaseOffset > from.Value) found = new KafkaOffset(batch.BaseOffset);
                    if (batch.HasRecords) return found;
                    position += batch.Bytes;
                    next = batch.LastOffset + 1;
                }

                if (position < end) return found; // Damage. The read that follows reports it.
            }
            finally
            {
                segment.Release();
            }
        }

        return found;
    }

    /// <param name="nextBase">The base offset of the next segment; -1 if there is none.</param>
    private static ByteRange FindBytes(this PartitionLog log, Segment segment, long nextBase, ReadBounds bounds, out BatchHeader first)
    {
        (long from, long limit, int maxBytes, bool atLeastOneBatch) = bounds;

        // Read the segment's size first, and the log's next offset second. The writer publishes them in the opposite order, so the next
        // offset covers all of these bytes.
        long bytes = segment.Bytes;
        long segmentEndOffset = nextBase >= 0 ? nextBase : log.NextOffset.Value;
        long start = segment.PositionOf(from, bytes, out long lookedAt, out first);
        if (start >= bytes)
        {
            // No batch has the offset. This call throws if damage is the reason.
            segment.CheckReach(from, lookedAt, bytes, isComplete: nextBase >= 0, log.Pool);
            return default;
        }

        long end = limit >= segmentEndOffset ? bytes : segment.EndBefore(limit, bytes);
        if (end - start <= maxBytes) return new ByteRange(start, end, HasMore: nextBase >= 0 && limit > nextBase);

        // Each index entry is the start of a batch. So the last entry that fits is a good end, and costs only one read.
        IndexEntry indexed = segment.Index.FindLast(IndexKey.Position, start + maxBytes, segment);
        if (indexed.Position > start && segment.MatchesIndexEntry(indexed, bytes, out _))
            return new ByteRange(start, indexed.Position, HasMore: true);
        long stop = start;
        while (stop < end && segment.TryHeaderAt(stop, bytes, out BatchHeader header) && stop + header.Bytes - start <= maxBytes)
            stop += header.Bytes;

        if (stop == start && atLeastOneBatch) stop = start + segment.HeaderAt(start, bytes).Bytes;
        return new ByteRange(start, stop, HasMore: stop < end);
    }

    private readonly record struct ReadBounds(long From, long Limit, int MaxBytes, bool AtLeastOneBatch);

    private readonly record struct ByteRange(long Start, long End, bool HasMore);
}

/// <summary>The part of a log that lies in one segment: its first offset and its size in bytes.</summary>
internal readonly record struct LogRange(KafkaOffset From, long Bytes);
