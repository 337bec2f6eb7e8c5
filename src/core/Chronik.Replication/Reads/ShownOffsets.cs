using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// Hides the jump of a restore or a take-over from consumers until a record follows it (docs/decisions/shown-batches.md).
/// </summary>
/// <remarks>
/// A jump is the range of offsets without records that a recovery skips: a multiple of <see cref="RecoveryGaps.Offsets"/>.
/// </remarks>
internal static class ShownOffsets
{
    /// <summary>The high watermark for consumers and their lag.</summary>
    public static KafkaOffset ShownEnd(this PartitionView view) => view.FindShownEnd() ?? view.HighWatermark;

    /// <summary>Null if the disk cannot be read now.</summary>
    public static KafkaOffset? FindShownEnd(this PartitionView view) => BeforeJump(view, view.HighWatermark);

    /// <summary>The last stable offset for consumers. An open transaction may begin right after the jump.</summary>
    public static KafkaOffset ShownStableEnd(this PartitionView view) => BeforeJump(view, view.LastStableOffset) ?? view.LastStableOffset;

    /// <summary>
    /// Returns the log start offset for a deletion, lowered so that it keeps a recovery's jump until the next record is deleted, too.
    /// Caught-up consumers wait at the jump's first offset. Deleting that offset would reset them, and they could skip new records.
    /// </summary>
    /// <returns>Null if the disk cannot be read now.</returns>
    public static KafkaOffset? LowerToKeepJump(this StateMachine machine, KafkaOffset start) =>
        BeforeJump(new WholeLog(machine.LogStartOffset, machine.Log, machine.Remote, machine.Epochs), start);

    /// <summary>
    /// As <see cref="LowerToKeepJump"/>, for retention. The name of an object does not say whether records or only markers follow its
    /// jump. So if only the store has that object, it expires with the next records.
    /// </summary>
    public static KafkaOffset? LowerToKeepStoredJump(this StateMachine machine, KafkaOffset start)
    {
        if (machine.LowerToKeepJump(start) is not { } kept) return null;
        // True if the records before the new start are only in the store, and the partition has records after it.
        bool mayPrecedeRecords = kept <= machine.Log.LogStartOffset && kept != machine.LowerToKeepJump(machine.Log.NextOffset);
        while (mayPrecedeRecords && machine.Remote.FindFrom(new KafkaOffset(kept.Value - 1)) is { } range)
        {
            if (kept - range.First < RecoveryGaps.Offsets) break; // Too few offsets to hold a jump.
            kept = range.First;
        }

        return kept;
    }

    /// <summary>
    /// A take-over starts a partition that it lacked at a multiple of <see cref="RecoveryGaps.OffsetsOfLostLog"/>. Returns that offset
    /// while the log still starts there, and otherwise 0. A reader before it has missed no record of the new log.
    /// </summary>
    public static KafkaOffset LostLogEnd(this PartitionView view) =>
        view.LogStartOffset.Value % RecoveryGaps.OffsetsOfLostLog == 0 ? view.LogStartOffset : KafkaOffset.Zero;

    /// <summary>Moves a position in a lost log to the new log's start. A reset of its consumer could skip the new records.</summary>
    public static KafkaOffset SkipLostLog(this PartitionView view, KafkaOffset position) =>
        position >= KafkaOffset.Zero && position < view.LostLogEnd() ? view.LogStartOffset : position;

    public static bool IsJump(long offsets) => offsets > 0 && offsets % RecoveryGaps.Offsets == 0;

    private static KafkaOffset? BeforeJump(PartitionView view, KafkaOffset limit) =>
        BeforeJump(new WholeLog(view.LogStartOffset, view.Log, view.Remote, view.Epochs), limit);

    /// <summary>
    /// The start of the jump before <c>limit</c> if no record lies between the two; otherwise <c>limit</c>. Null if the disk cannot be read
    /// now.
    /// </summary>
    private static KafkaOffset? BeforeJump(WholeLog log, KafkaOffset limit)
    {
        KafkaOffset localStart = log.Local.LogStartOffset;
        if (log.Local.Jumps.Find(localStart, limit) is not { } tail) return null;
        KafkaOffset end = tail.JumpStart;
        if (!tail.FollowsRecord)
        {
            // The jump may continue before the local log.
            KafkaOffset searchEnd = localStart < limit ? localStart : limit;
            while (StoredJumpTo(log, searchEnd) is { } jumpStart)
            {
                end = jumpStart;
                searchEnd = jumpStart;
            }
        }

        return new KafkaOffset(Math.Min(Math.Max(end.Value, log.Start.Value), limit.Value));
    }

    /// <summary>
    /// The start of a jump that ends at <c>end</c> and that only the object store has, found without a request. A jump begins an object or
    /// an epoch, and skips a multiple of a billion offsets. No object holds a billion records. So if the distance from such a beginning is
    /// an exact multiple, no record lies in between.
    /// </summary>
    private static KafkaOffset? StoredJumpTo(WholeLog log, KafkaOffset end)
    {
        if (end <= log.Start || log.Remote.FindFrom(new KafkaOffset(end.Value - 1)) is not { } range) return null;
        foreach (EpochStart epoch in log.Epochs.Starts)
            if (epoch.Start > range.First && IsJump(end - epoch.Start)) return epoch.Start;
        return IsJump(end - range.First) ? range.First : null;
    }

    private readonly record struct WholeLog(KafkaOffset Start, PartitionLog Local, RemoteLog Remote, EpochHistory Epochs);
}
