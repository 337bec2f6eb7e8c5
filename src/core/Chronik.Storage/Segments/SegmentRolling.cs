using Chronik.Model;

namespace Chronik.Storage;

/// <summary>Decides when a log starts a new segment.</summary>
internal static class SegmentRolling
{
    /// <summary>A log that rolls by the clock spreads its retention time over at most about so many segments.</summary>
    private const int SegmentsInRetention = 20;

    /// <summary>How many of the batches fit; always at least one.</summary>
    public static int CountThatFit(Segment segment, ReadOnlySpan<BufferSlice> batches, LogOptions options, long nowMs)
    {
        Invariant.Require(BatchHeader.TryRead(batches[0].Span, out BatchHeader first));
        long firstTimestamp = segment.Bytes == 0 ? first.MaxTimestamp : segment.FirstTimestamp;
        long bytes = segment.Bytes + batches[0].Length;
        int count = 1;
        while (count < batches.Length && Fits(segment, bytes, firstTimestamp, batches[count], options, nowMs))
            bytes += batches[count++].Length;
        return count;
    }

    /// <summary>
    /// Whether a batch fits into a segment of the given size. A batch much later than the segment's first one does not, because retention
    /// deletes whole segments and the youngest record keeps them all. Positions and relative offsets are 32-bit numbers.
    /// </summary>
    public static bool Fits(Segment segment, long bytes, long firstTimestamp, BufferSlice batch, LogOptions options, long nowMs)
    {
        Invariant.Require(BatchHeader.TryRead(batch.Span, out BatchHeader header));
        // A jump begins a new segment. Retention keeps a jump longer than the records before it, so it must not share their file.
        if (options.RollsAtJump && header.LastOffset + 1 - header.BaseOffset >= RecoveryGaps.Offsets) return false;
        if (options.RollsByClock && WouldDelayExpiry(firstTimestamp, header.MaxTimestamp, options, nowMs)) return false;
        long spanMs = firstTimestamp >= 0 && !options.RollsByClock ? header.MaxTimestamp - firstTimestamp : nowMs - segment.CreatedMs;
        return (spanMs <= options.SegmentMs || bytes < options.AgesFromBytes)
            && bytes + batch.Length <= options.SegmentBytes
            && header.LastOffset - segment.BaseOffset <= int.MaxValue;
    }

    /// <summary>True if the bytes are exactly one batch, which begins at the given offset.</summary>
    public static bool IsBatchAt(BufferSlice batch, long offset, out BatchHeader header) =>
        BatchHeader.TryRead(batch.Span, out header) && header.Bytes == batch.Length && header.BaseOffset == offset;

    /// <summary>Throws unless the batches are complete and follow one another from the given offset.</summary>
    public static void RequireContinues(ReadOnlySpan<BufferSlice> batches, long next, PartitionId partitionId)
    {
        foreach (BufferSlice batch in batches)
        {
            if (!IsBatchAt(batch, next, out BatchHeader header))
                throw new InvariantViolationException($"cannot append to partition {partitionId}: this is no batch at offset {next}");
            next = header.LastOffset + 1;
        }
    }

    /// <summary>True if a batch would keep the segment's first records much longer. One that has expired itself keeps nothing.</summary>
    /// <param name="firstTimestamp">-1 for a segment that begins with a hole. That counts as long ago, so that the segment ends.</param>
    private static bool WouldDelayExpiry(long firstTimestamp, long batchTimestamp, LogOptions options, long nowMs)
    {
        if (options.ExpiresAfterMs is not { } retentionMs || batchTimestamp < nowMs - retentionMs) return false;
        return batchTimestamp - firstTimestamp > Math.Max(options.SegmentMs, retentionMs / SegmentsInRetention);
    }
}
