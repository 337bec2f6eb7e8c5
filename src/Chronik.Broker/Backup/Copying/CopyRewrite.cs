using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Backup;

/// <summary>
/// Copies a compacted log again, one object at a time. One entry then puts the new ranges in place of the old ones. After that,
/// <see cref="Reconciler"/> writes their list, and the old objects are deleted after a delay. A rewrite for an erasure (key.erase.ms)
/// first finds the objects that the erasure has not changed, and keeps them.
/// </summary>
internal sealed class CopyRewrite(BackupContext context, ObjectBuffers buffers)
{
    private const int GrowthMax = 2; // The copy may become this many times as large as the log.
    private const int ManyRanges = 4_096; // Each kept object costs a request in each round, so with more of them small ones are joined.
    private const int SmallObjectDivisor = 16; // An object is small if it has at most 1/16 of the full size.

    private long _objectCount;

    /// <summary>True if the log has dropped tombstones that the copy never got, as while copying was paused.</summary>
    public static bool LacksTombstones(NodeContext node, PartitionView view)
    {
        if (node.Level < FeatureLevel.Recoverable) return false;
        KafkaOffset copiedTo = PartitionBackup.CopyEndOf(view);
        return copiedTo < view.Log.Cleaning.TombstonesTo && copiedTo < view.LastStableOffset;
    }

    /// <summary>
    /// True if compaction has passed the copy's end, and ordinary uploads can still catch up. They go first, because a rewrite would be
    /// the only copy of the newer records. A restore would have to take it, even if it lacks records whose deletion does not count yet.
    /// </summary>
    public bool AwaitsUpload(PartitionBackup backup, PartitionView view)
    {
        if (!view.Config.IsCopied || context.Node.Level < FeatureLevel.Recoverable) return false;

        // Only a rewrite stores the holes of erased records together with their marks. So it waits only if a deletion needs that.
        if (HasErased(backup, view) && !backup.HasPendingDeletion(view)) return false;
        KafkaOffset copiedTo = PartitionBackup.CopyEndOf(view);
        return copiedTo < view.Log.Cleaning.ChangedTo && copiedTo < view.LastStableOffset && !LacksTombstones(context.Node, view);
    }

    public bool IsDue(PartitionBackup backup, PartitionView view)
    {
        if (!view.Config.IsCopied || context.Node.Level < FeatureLevel.Recoverable) return false;
        return LacksTombstones(context.Node, view) || HasErased(backup, view) || IsTooLarge(backup, view);
    }

    /// <summary>Begins a rewrite, or does its next step. False if it has to wait.</summary>
    public bool TryRunNextStep(PartitionBackup backup, PartitionView view, CancellationToken cancellation)
    {
        if (backup.Rewrite is null)
        {
            RunningRewrite planned = Begin(backup, view);
            if (AwaitsUpload(backup, view)) return false; // A compaction has advanced since this step was chosen.
            backup.BeginRewrite(planned);
        }

        RunningRewrite rewrite = backup.Rewrite!;
        KafkaOffset from = rewrite.Next > view.LogStartOffset ? rewrite.Next : view.LogStartOffset;
        bool hasSameCopyEnd = view.Remote.End == rewrite.ExpectedEnd;
        if (hasSameCopyEnd && from >= rewrite.Until && !rewrite.IsOverIn(view)) return Propose(backup, view, cancellation);
        if (hasSameCopyEnd && from < rewrite.Until && TryAdvance(backup, view, from, cancellation)) return true;

        // The rewrite is complete, or cannot continue. In both cases the store must be compared with the log again.
        bool hasReplaced = backup.Phase == BackupPhase.Replacing;
        backup.Invalidate();
        return hasReplaced;
    }

    /// <summary>
    /// True if the copy has outgrown the log. Only a compaction causes that, so a "no" is remembered in the backup until the next one.
    /// </summary>
    private static bool IsTooLarge(PartitionBackup backup, PartitionView view)
    {
        CleaningState cleaning = view.Log.Cleaning;
        if (cleaning.ChangedTo <= view.LocalStartOffset || ReferenceEquals(backup.SizeCheckedFor, cleaning)) return false;
        long bytes = view.Remote.Ranges.Where(range => PartitionBackup.IsLocal(range, view)).Sum(range => range.Bytes);
        if (bytes > GrowthMax * view.Log.SizeBytes) return true;
        backup.SizeCheckedFor = cleaning;
        return false;
    }

    /// <summary>True if the copy still has records that the local log has erased, and the local log can replace all its objects.</summary>
    private static bool HasErased(PartitionBackup backup, PartitionView view) =>
        PartitionErasure.IsInCopy(view, backup.Partition.Erasure.CleanedTo) && PartitionBackup.IsLocal(view.Remote.Ranges[0], view);

    private RunningRewrite Begin(PartitionBackup backup, PartitionView view)
    {
        long cleanedTo = Math.Max(backup.Partition.Erasure.CleanedTo.Value, view.Log.Cleaning.CleanedTo.Value);
        KafkaOffset changedTo = view.Log.Cleaning.ChangedTo;
        KafkaOffset remoteOnlyTo = view.Remote.Ranges.TakeWhile(range => !PartitionBackup.IsLocal(range, view)).LastOrDefault().Next;
        KafkaOffset from = remoteOnlyTo > view.LocalStartOffset ? remoteOnlyTo : view.LocalStartOffset;
        // The copy must reach the records that have replaced older ones.
        KafkaOffset until = changedTo > view.Remote.End ? view.LastStableOffset : view.Remote.End;
        return new RunningRewrite(view.Remote.End, from, until, changedTo)
        {
            ErasedTo = new KafkaOffset(view.Config.EraseMs is null ? 0 : cleanedTo),
            ToCompare = new(FindKeepable(backup, view).Where(range => range.First >= from)),
        };
    }

    /// <summary>
    /// The objects that an erasure may keep if they are unchanged. None below level 7, where an entry cannot say that an erasure is
    /// complete without replacing an object.
    /// </summary>
    private IEnumerable<RemoteRange> FindKeepable(PartitionBackup backup, PartitionView view)
    {
        bool isOnlyErasure = HasErased(backup, view) && backup.MissingRanges.IsEmpty && !LacksTombstones(context.Node, view)
            && !IsTooLarge(backup, view);
        if (!isOnlyErasure || context.Node.Level < FeatureLevel.Verifiable) return [];
        long joinedUpToBytes = view.Remote.Ranges.Count > ManyRanges ? context.Options.RangeBytes / SmallObjectDivisor : 0;

        // A restore that cuts transactions must see where the rewrite has ended, so the last object is new.
        int rewrittenAtEnd = view.Remote.TransactionsTo > KafkaOffset.Zero ? 1 : 0;
        return view.Remote.Ranges.SkipLast(rewrittenAtEnd).Where(range => range.Bytes > joinedUpToBytes).Except(backup.LostRanges);
    }

    /// <summary>Compares or writes one object. False if the rewrite must begin again.</summary>
    private bool TryAdvance(PartitionBackup backup, PartitionView view, KafkaOffset from, CancellationToken cancellation)
    {
        RunningRewrite rewrite = backup.Rewrite!;
        using RangeWriter writer = new(context, buffers, backup, view);
        if (rewrite.ToCompare.TryPeek(out RemoteRange old))
        {
            if (view.Remote.Lists(old) && writer.IsUnchanged(old, cancellation)) rewrite.Unchanged.Enqueue(old);
            rewrite.ToCompare.Dequeue();
            return true;
        }

        if (rewrite.TryKeepAt(from)) return true;
        KafkaOffset until = rewrite.Unchanged.TryPeek(out RemoteRange kept) ? kept.First : rewrite.Until;
        if (from < view.LocalStartOffset || writer.Read(from, until) is not { } read) return false;
        // An earlier object may have a value whose tombstone has gone since. Compaction stops at the copy's end, so a later try succeeds.
        if (view.Log.Cleaning.TombstonesTo > rewrite.ChangedTo) return false;
        // While copying is paused, compaction removes records in favour of later ones that this rewrite does not reach.
        KafkaOffset changedTo = view.Log.Cleaning.ChangedTo;
        if (changedTo > rewrite.Until && changedTo > rewrite.ChangedTo) return false;
        RemoteRange range = read with { Rewrite = Interlocked.Increment(ref _objectCount) };
        // A rewritten object reports transactions only for records that the store did not have before.
        if (range.TransactionsTo <= rewrite.ExpectedEnd) range = range with { TransactionsTo = KafkaOffset.Zero };
        writer.Write(range, cancellation);
        rewrite.AddWritten(range);
        return true;
    }

    /// <summary>False if the log has not taken the entry yet.</summary>
    private bool Propose(PartitionBackup backup, PartitionView view, CancellationToken cancellation)
    {
        RunningRewrite rewrite = backup.Rewrite!;
        backup.BeginReplacing();
        backup.Partition.Erasure.ExpectDeletion(context.Node.Time);
        RemoteLogChange change =
            new() { ExpectedEnd = view.Remote.End, End = rewrite.Next, Added = rewrite.Replacements, ErasedTo = rewrite.ErasedTo };
        return context.Replicas.ChangeRemoteLog(backup.Partition, change, cancellation)
            && context.Replicas.Await(backup.Partition, rewrite.IsOverIn, RangeUpload.CommitTimeout, cancellation);
    }
}
