using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>Every replica compacts its own log. So the logs differ, but all have the same latest value of each key.</summary>
internal sealed class Compaction(GroupContext group, StateMachine machine, ViewPublisher view, Checkpoints checkpoints)
{
    /// <summary>The limits for a pass that begins now; null if the log must not be compacted.</summary>
    public CleaningTerms? FindCleaningTerms()
    {
        TopicConfig config = group.Config;
        bool isWanted = group is { HasCurrentConfig: true, IsMetadata: false } && (config.IsCompacted || config.EraseMs is not null);
        if (!isWanted || machine.IsAhead) return null;
        // A pass stores its time, and expires tombstones by it. A time that is too late would remove tombstones early in this pass, and one
        // that is too early would do so in a later pass.
        if (config.IsCompacted && group.Node.MayClockBeAhead) return null;
        return new CleaningTerms
        {
            Limit = group.Has(ReplicaFault.CompactUncopied) ? view.Current.LastStableOffset : view.Current.CompactionLimit,
            NowMs = group.Node.NowMs,
            MinLagMs = config.MinCompactionLagMs,
            DeleteRetentionMs = config.DeleteRetentionMs,
            IsAborted = view.Current.Transactions.IsAborted,
            TombstonesTo = group.Has(ReplicaFault.DropTombstones) ? machine.Log.NextOffset : machine.Log.Compaction.TombstonesMayGoNowTo,
            LastOfProducers = machine.Producers.LastOffsets(),
            FollowsMarks = !config.IsCompacted,
        };
    }

    /// <summary>Lets the next pass reach all present records.</summary>
    public void CloseSegment()
    {
        // After a start, the active segment may have batches that are not applied yet. A new segment would need space for them again.
        bool isCurrent = group.Core.Leader.IsSome && group.Core.TermAt(group.Core.AppliedIndex) == group.Core.Term;
        if (!isCurrent || machine.HasShortage || machine.IsAhead || checkpoints.IsInstalling) return;
        machine.Log.CloseSegment();
        checkpoints.Start();
    }

    /// <summary>Installs rewritten segments. The checkpoint makes them permanent, and frees the space of the old ones.</summary>
    public void ReplaceSegments(RewrittenSegments segments)
    {
        machine.Log.Compaction.Replace(segments);
        checkpoints.Start();
    }

    public void OnPassEnded(CleaningResult result)
    {
        machine.Log.Compaction.End(result);
        machine.ForgetAborted();
        view.Publish();
        checkpoints.Start();
    }
}
