using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>
/// Applies committed entries: appends them to the log, shows them to readers, then answers the producers. If disk space or file handles run
/// out, the entries stay in the WAL and are applied later.
/// </summary>
internal sealed class Applier(
    GroupContext group, StateMachine machine, Leadership leadership, ViewPublisher view, Purgatory purgatory, Outbox outbox,
    Checkpoints checkpoints)
{
    private static readonly TimeSpan ShortagePause = TimeSpan.FromSeconds(1);

    private bool _isRetryDue; // True when it is time to try again after a shortage.

    /// <summary>True if there are entries to apply, and no pause after a shortage.</summary>
    public bool HasWork(RaftEffects effects) => machine.HasShortage ? _isRetryDue : effects.Committed.Count > 0 || effects.CommitsStored;

    public void Apply(RaftEffects effects)
    {
        bool hadShortage = machine.HasShortage;
        IReadOnlyList<LogEntry> committed =
            hadShortage || effects.CommitsStored ? group.Core.UnappliedTo(group.Core.CommitIndex) : effects.Committed;
        if (checkpoints.IsWritingSnapshot)
        {
            // The entries may be gone from the WAL, and the snapshot's state must still describe the log when it is installed.
            machine.Shortage ??= "a snapshot is being installed";
            RetryLater();
        }
        else if (committed.Count == 0)
        {
            machine.Shortage = null; // A snapshot has replaced the entries that waited.
        }
        else if (machine.TryApply(committed, leadership))
        {
            group.Core.Applied(committed[^1].Index);
            view.Publish();
            purgatory.AnswerCommitted();
            purgatory.AnswerDeletes();
        }
        else
        {
            if (!hadShortage)
                group.Effects.Log($"{group.Name}: cannot write committed records to the log, trying again: {machine.Shortage}");
            view.Publish(); // Some of the batches may have fitted.
            RetryLater();
        }

        if (machine.HasShortage != hadShortage) outbox.ReplyAgain(); // Tells the leader whether this log can be written.
        if (machine.Log.NeedsCheckpointToCloseFiles) checkpoints.Want();
        if (!machine.HasShortage) checkpoints.StartIfWanted();
    }

    /// <summary>Tries again after a pause, because disk space or file handles have run out.</summary>
    public void RetryLater()
    {
        _isRetryDue = false;
        group.Effects.Schedule(ReplicaTask.RetryWrites, ShortagePause);
    }

    public void MarkRetryDue() => _isRetryDue = true;

    /// <summary>With 0 records, only local records were deleted; the object store still has them.</summary>
    public void LogStartAdvanced(LogIndex index, long records, long bytes)
    {
        view.Publish();
        if (leadership.IsServing && records > 0)
            group.Effects.Report(new RecordsDeleted(group.Name.Topic, purgatory.HasDelete(index), records, bytes));
        checkpoints.Want(); // A checkpoint frees the space.
    }
}
