using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Storage;

/// <summary>The batches of a log between its last record and a limit: markers and empty batches.</summary>
/// <param name="JumpStart">Where the first jump among them begins; the limit if there is none.</param>
/// <param name="FollowsRecord">False if they reach back to the log's start.</param>
internal readonly record struct LogTail(KafkaOffset JumpStart, bool FollowsRecord);

/// <summary>
/// Finds a jump at the end of a log: the billion or more offsets that a restore or a take-over has skipped, while no record follows them.
/// It remembers the last record that it found, so a log that gets records is read only once in a billion offsets. Thread-safe.
/// </summary>
internal sealed class JumpSearch(PartitionLog log)
{
    private long _recordEnd; // The end of any batch with records, or 0. No jump fits into the billion offsets after it.
    private volatile Searched? _lastSearch;

    /// <param name="start">The start of the log.</param>
    /// <param name="limit">The end of a committed batch.</param>
    /// <returns>Null if the disk cannot be read now.</returns>
    public LogTail? Find(KafkaOffset start, KafkaOffset limit)
    {
        LogTail noJump = new(limit, FollowsRecord: true);
        bool isNearRecord = limit.Value - Volatile.Read(ref _recordEnd) is >= 0 and < RecoveryGaps.Offsets;
        if (isNearRecord) return noJump;
        Segment[] segments = log.Segments; // Part of the cache's key, because compaction may remove the batches before a jump.
        if (_lastSearch is { } last && last.Segments == segments && last.Start == start && last.Limit == limit) return last.Tail;
        try
        {
            if (Search(start, limit) is not { } tail) return noJump;
            _lastSearch = new Searched(segments, start, limit, tail);
            return tail;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The fetch that reads these batches reports the error. A shortage ends soon; other errors must not stop retention.
            return e is StorageException { IsShortage: true } ? null : noJump;
        }
    }

    /// <summary>Reads backwards. Returns null if a batch is damaged or has just been deleted.</summary>
    private LogTail? Search(KafkaOffset start, KafkaOffset limit)
    {
        KafkaOffset jumpStart = limit;
        KafkaOffset emptyRunEnd = limit;
        for (KafkaOffset at = limit; at > start;)
        {
            // A read returns at least one batch, so this reads exactly the batch before the offset.
            BufferSlice bytes = log.ReadBatches(new KafkaOffset(at.Value - 1), log.NextOffset, maxBytes: 1);
            if (bytes.Length == 0) return null;
            try
            {
                RecordBatchView batch = new(bytes.Span);
                if (!batch.IsIntact || batch.BaseOffset >= at) return null;
                if (batch.RecordCount > 0 && !batch.IsControl)
                {
                    Volatile.Write(ref _recordEnd, at.Value);
                    return new LogTail(jumpStart, FollowsRecord: true);
                }

                at = batch.BaseOffset;
                // A marker interrupts a run of empty batches. A run that spans enough offsets is a jump.
                if (batch.IsControl) emptyRunEnd = at;
                else if (emptyRunEnd - at >= RecoveryGaps.Offsets) jumpStart = at > start ? at : start;
            }
            finally
            {
                bytes.Release();
            }
        }

        return new LogTail(jumpStart, FollowsRecord: false);
    }

    private sealed record Searched(Segment[] Segments, KafkaOffset Start, KafkaOffset Limit, LogTail Tail);
}
