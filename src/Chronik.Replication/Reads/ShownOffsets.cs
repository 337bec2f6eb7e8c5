using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// Hides the jump of a restore or a take-over from consumers until a record follows it (docs/decisions/shown-batches.md).
/// </summary>
internal static class ShownOffsets
{
    private const int LostRecordsMax = 1_000_000;

    /// <summary>The high watermark for consumers and their lag.</summary>
    public static KafkaOffset ShownEnd(this PartitionView view) => BeforeJump(view, view.HighWatermark);

    /// <summary>The last stable offset for consumers. An open transaction may begin right after the jump.</summary>
    public static KafkaOffset ShownStableEnd(this PartitionView view) => BeforeJump(view, view.LastStableOffset);

    /// <summary>
    /// True if a consumer waited at the start of a jump, which retention has deleted since. That consumer has missed nothing, and a reset
    /// could skip the new records. The jump has left no trace, except that its length was a whole number of gaps.
    /// </summary>
    public static bool IsInDeletedJump(this PartitionView view, KafkaOffset position) =>
        position < view.LogStartOffset && position >= KafkaOffset.Zero && view.Epoch.Value >= RecoveryGaps.Epochs
        && (view.LogStartOffset - position + LostRecordsMax) % RecoveryGaps.Offsets <= LostRecordsMax;

    private static KafkaOffset BeforeJump(PartitionView view, KafkaOffset limit)
    {
        KafkaOffset local = view.Log.LogStartOffset;
        LogTail tail = view.Log.Jumps.Find(local, limit);
        KafkaOffset end = tail.JumpStart;
        if (!tail.FollowsRecord)
            for (KafkaOffset at = local < limit ? local : limit; StoredJumpTo(view, at) is { } start; at = start) end = start;
        return new KafkaOffset(Math.Min(Math.Max(end.Value, view.LogStartOffset.Value), limit.Value));
    }

    /// <summary>
    /// The start of a jump that only the object store has, found without a request. A jump begins an object or an epoch. No object holds a
    /// billion records, so a whole number of gaps from there leaves no room for one.
    /// </summary>
    private static KafkaOffset? StoredJumpTo(PartitionView view, KafkaOffset end)
    {
        if (end <= view.LogStartOffset || view.Remote.FindFrom(new KafkaOffset(end.Value - 1)) is not { } range) return null;
        foreach (EpochStart epoch in view.Epochs.Starts)
            if (epoch.Start > range.First && IsJump(end - epoch.Start)) return epoch.Start;
        return IsJump(end - range.First) ? range.First : null;
    }

    private static bool IsJump(long offsets) => offsets > 0 && offsets % RecoveryGaps.Offsets == 0;
}
