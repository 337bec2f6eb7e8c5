using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Decides when to delete a partition's objects that its log does not need: objects before the log's start, objects of leaders that were
/// replaced before they could record them, those that a rewrite or a join has replaced, and all when the copy is turned off.
/// </summary>
/// <remarks>
/// When a copy is turned off, the log first forgets its ranges. Then the objects are deleted, and last the copy's end is reset to 0.
/// </remarks>
internal sealed class RangeCleaner(BackupContext context, StoreDeletions deletions, DeletionDelay delay)
{
    private readonly TimeProvider _time = context.Node.Time;

    public static bool IsCopyTurnedOff(PartitionView view) => !view.Config.IsRemote && view.Remote.Listed.IsEmpty;

    /// <summary>
    /// True when objects may have to be deleted, because the leader or the log has changed, or their time has come. Also true when
    /// copying must start again.
    /// </summary>
    public bool IsDue(PartitionId id, PartitionView view, CopyState state)
    {
        CleaningRecord record = state.Cleaning;
        if (view.Remote.End == KafkaOffset.Zero) return IsSearchDue(id, view, record);
        bool mayRestart = !view.Remote.Listed.IsEmpty || !AwaitsLateRequests(record);
        if (IsWantedAgain(view)) return mayRestart;
        if (MustForget(view)) return true; // The log can forget its ranges without the store.
        if (!deletions.MayTry(id)) return false;
        if (state.Pinned is { IsReleased: true }) return true;
        if (record.Last is not { } last || last.Log != CleanedLog.Of(view, state)) return true;
        if (view.Config.EraseMs is not null && MayHaveLateObjects(record, last)) return true;
        return last.Wait is { } wait ? _time.GetElapsedTime(last.At) >= wait : IsCopyTurnedOff(view) && mayRestart;
    }

    /// <summary>The result has not advanced if the next step has to wait, for the store or for a commit.</summary>
    public StepResult Clean(StepInput input, CancellationToken cancellation)
    {
        PartitionView view = input.View;
        KafkaOffset end = view.Remote.End;
        CleaningRun run = new(context, delay, input, cancellation);
        if (end == KafkaOffset.Zero) return new StepResult(deletions.TryDelete(input.Id, run.SearchLeftovers), run.Apply);
        if (MustForget(view))
        {
            // First the log forgets its ranges. After that commit, the next call deletes the objects.
            context.Replicas.ChangeRemoteLog(input.Partition, new() { ExpectedEnd = end, End = end, Forgets = true }, cancellation);
            return StepResult.Waits;
        }

        if (!IsWantedAgain(view))
        {
            if (!deletions.TryDelete(input.Id, run.DeleteUnneeded)) return new StepResult(HasAdvanced: false, run.Apply);
            if (!IsCopyTurnedOff(view) || run.Record.Last!.Wait is not null) return StepResult.Done(run.Apply);
        }

        // If the topic is copied again later, copying starts with its first record.
        RemoteLogChange restart = new() { ExpectedEnd = end, End = KafkaOffset.Zero, Forgets = true };
        if (!AwaitsLateRequests(run.Record)) context.Replicas.ChangeRemoteLog(input.Partition, restart, cancellation);
        return new StepResult(HasAdvanced: false, run.Apply);
    }

    private static bool MustForget(PartitionView view) => view.Config.IsCopyDeleted && !view.Remote.Listed.IsEmpty;

    /// <summary>True when the topic must be copied again after its log has forgotten the store's objects.</summary>
    private static bool IsWantedAgain(PartitionView view) => view.Config.IsRemote && view.Remote.IsForgotten(view.LogStartOffset);

    /// <summary>
    /// True if the store must be searched for leftovers although the log names no objects. The node that took over may not have known of
    /// the copy.
    /// </summary>
    private bool IsSearchDue(PartitionId id, PartitionView view, CleaningRecord record)
    {
        if (view.Config.EraseMs is null || context.Ownership.FormerEpochOf(id, view) == 0 || !deletions.MayTry(id)) return false;
        return record.Last is not { } last || _time.GetElapsedTime(last.At) >= last.Wait;
    }

    /// <summary>
    /// True while a delayed deletion may still reach the store. The same leader would reuse the names of the deleted objects for the same
    /// records.
    /// </summary>
    private bool AwaitsLateRequests(CleaningRecord record) =>
        record.DeletedAt is { } at && _time.GetElapsedTime(at) < context.Options.LateRequests;

    /// <summary>A delayed upload may bring erased records back after their deletion. So the cleaner looks once more, later.</summary>
    private bool MayHaveLateObjects(CleaningRecord record, LastCleaning last) =>
        record.DeletedAt is { } at && _time.GetElapsedTime(at, last.At) < context.Options.LateRequests && !AwaitsLateRequests(record);
}
