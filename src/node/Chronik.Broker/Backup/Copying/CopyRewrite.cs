using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Copies a compacted log again, one object at a time. One entry then puts the new ranges in place of the old ones. After that,
/// <see cref="Reconciler"/> writes their list, and the old objects are deleted after a delay. A rewrite for an erasure (key.erase.ms)
/// first finds the objects that the erasure has not changed, and keeps them.
/// </summary>
internal sealed class CopyRewrite(BackupContext context, ObjectBuffers buffers, ObjectNumbers numbers)
{
    private const int GrowthMax = 2; // The copy may become this many times as large as the log.
    private const int ManyRanges = 4_096; // Each kept object costs a request in each round, so with more of them small ones are joined.
    private const int SmallObjectDivisor = 16; // An object is small if it has at most 1/16 of the full size.

    /// <summary>True if the log has dropped tombstones that the copy never got, as while copying was paused.</summary>
    public static bool LacksTombstones(PartitionView view)
    {
        KafkaOffset copiedTo = view.CopyEnd();
        return copiedTo < view.Log.Cleaning.TombstonesTo && copiedTo < view.LastStableOffset;
    }

    /// <summary>
    /// True if compaction has passed the copy's end, and ordinary uploads can still catch up. They go first, because a rewrite would be
    /// the only copy of the newer records. A restore would have to take it, even if it lacks records whose deletion does not count yet.
    /// </summary>
    public bool AwaitsUpload(Partition partition, PartitionView view, CopyState state)
    {
        if (!view.Config.IsCopied) return false;

        // Only a rewrite stores the holes of erased records together with their marks. So it waits only if a deletion needs that.
        if (HasErased(partition, view) && !state.HasPendingDeletion(view)) return false;
        KafkaOffset copiedTo = view.CopyEnd();
        return copiedTo < view.Log.Cleaning.ChangedTo && copiedTo < view.LastStableOffset && !LacksTombstones(view);
    }

    public bool IsDue(PartitionBackup backup, PartitionView view)
    {
        if (!view.Config.IsCopied) return false;
        return LacksTombstones(view) || HasErased(backup.Partition, view) || backup.IsTooLarge(view);
    }

    /// <summary>True if the copy has outgrown the log.</summary>
    public static bool IsTooLarge(PartitionView view) => view.Log.Cleaning.ChangedTo > view.LocalStartOffset
        && view.Remote.Listed.Where(view.IsLocal).Sum(range => range.Bytes) > GrowthMax * view.Log.SizeBytes;

    /// <summary>Begins a rewrite, or does its next step.</summary>
    public StepResult RunNextStep(StepInput input, CancellationToken cancellation)
    {
        PartitionView view = input.View;
        if (input.State.Rewrite is not { } rewrite)
        {
            RunningRewrite planned = Begin(input);
            if (AwaitsUpload(input.Partition, view, input.State)) return StepResult.Waits; // A compaction has advanced meanwhile.
            return StepResult.Done(state => state with { Phase = BackupPhase.Rewriting, Rewrite = planned });
        }

        KafkaOffset from = rewrite.Next > view.LogStartOffset ? rewrite.Next : view.LogStartOffset;
        bool hasSameCopyEnd = view.Remote.End == rewrite.ExpectedEnd;
        if (hasSameCopyEnd && from >= rewrite.Until && !rewrite.IsOverIn(view)) return Propose(input, cancellation);
        if (hasSameCopyEnd && from < rewrite.Until && TryAdvance(input, from, cancellation) is { } advanced)
            return StepResult.Done(state => state with { Rewrite = advanced });

        // The rewrite is complete, or cannot continue. In both cases the store must be compared with the log again.
        return new StepResult(HasAdvanced: input.State.Phase == BackupPhase.Replacing, state => state.Invalidated());
    }

    /// <summary>True if the copy still has records that the local log has erased, and the local log can replace all its objects.</summary>
    private static bool HasErased(Partition partition, PartitionView view) =>
        PartitionErasure.IsInCopy(view, partition.Erasure.CleanedTo) && view.IsLocal(view.Remote.Listed[0]);

    private RunningRewrite Begin(StepInput input)
    {
        PartitionView view = input.View;
        long cleanedTo = Math.Max(input.Partition.Erasure.CleanedTo.Value, view.Log.Cleaning.CleanedTo.Value);
        KafkaOffset changedTo = view.Log.Cleaning.ChangedTo;
        KafkaOffset remoteOnlyTo = view.Remote.Listed.TakeWhile(range => !view.IsLocal(range)).LastOrDefault().Next;
        KafkaOffset from = remoteOnlyTo > view.LocalStartOffset ? remoteOnlyTo : view.LocalStartOffset;
        // The copy must reach the records that have replaced older ones.
        KafkaOffset until = changedTo > view.Remote.End ? view.LastStableOffset : view.Remote.End;
        return new RunningRewrite(view.Remote.End, from, until, changedTo)
        {
            ErasedTo = new KafkaOffset(view.Config.EraseMs is null ? 0 : cleanedTo),
            ToCompare = [.. FindKeepable(input).Where(range => range.First >= from)],
        };
    }

    /// <summary>The objects that an erasure may keep if they are unchanged.</summary>
    private IEnumerable<RemoteRange> FindKeepable(StepInput input)
    {
        (Partition partition, PartitionView view, CopyState state) = input;
        bool isOnlyErasure =
            HasErased(partition, view) && state.MissingRanges.IsEmpty && !LacksTombstones(view) && !IsTooLarge(view);
        if (!isOnlyErasure) return [];
        long joinedUpToBytes = view.Remote.Listed.Count > ManyRanges ? context.Options.RangeBytes / SmallObjectDivisor : 0;

        // A restore that cuts transactions must see where the rewrite has ended, so the last object is new.
        int rewrittenAtEnd = view.Remote.TransactionsTo > KafkaOffset.Zero ? 1 : 0;
        return view.Remote.Listed.SkipLast(rewrittenAtEnd).Where(range => range.Bytes > joinedUpToBytes).Except(state.LostRanges);
    }

    /// <summary>Compares or writes one object. Null if the rewrite must begin again.</summary>
    private RunningRewrite? TryAdvance(StepInput input, KafkaOffset from, CancellationToken cancellation)
    {
        PartitionView view = input.View;
        RunningRewrite rewrite = input.State.Rewrite!;
        using RangeWriter writer = new(context, buffers, input);
        if (!rewrite.ToCompare.IsEmpty)
        {
            RemoteRange old = rewrite.ToCompare.Peek();
            return rewrite.WithCompared(view.Remote.Lists(old) && writer.IsUnchanged(old, cancellation));
        }

        rewrite = rewrite.KeepingFrom(from);
        if (rewrite.Next > from) return rewrite;
        KafkaOffset until = rewrite.Unchanged.IsEmpty ? rewrite.Until : rewrite.Unchanged.Peek().First;
        if (from < view.LocalStartOffset || writer.Read(from, until) is not { } read) return null;
        // An earlier object may have a value whose tombstone has gone since. Compaction stops at the copy's end, so a later try succeeds.
        if (view.Log.Cleaning.TombstonesTo > rewrite.ChangedTo) return null;
        // While copying is paused, compaction removes records in favour of later ones that this rewrite does not reach.
        KafkaOffset changedTo = view.Log.Cleaning.ChangedTo;
        if (changedTo > rewrite.Until && changedTo > rewrite.ChangedTo) return null;
        RemoteRange range = read with { Number = numbers.Next() };
        // A rewritten object reports transactions only for records that the store did not have before.
        if (range.TransactionsTo <= rewrite.ExpectedEnd) range = range with { TransactionsTo = KafkaOffset.Zero };
        writer.Write(range, cancellation);
        return rewrite.WithWritten(range);
    }

    /// <summary>The status must not call the backup whole once the log may name the new objects, so the phase changes first.</summary>
    private StepResult Propose(StepInput input, CancellationToken cancellation)
    {
        if (input.State.Phase != BackupPhase.Replacing) return StepResult.Done(state => state with { Phase = BackupPhase.Replacing });
        RunningRewrite rewrite = input.State.Rewrite!;
        input.Partition.Erasure.ExpectDeletion(context.Node.Time);
        RemoteLogChange change =
            new() { ExpectedEnd = input.View.Remote.End, End = rewrite.Next, Added = rewrite.Replacements, ErasedTo = rewrite.ErasedTo };
        return new StepResult(
            context.Replicas.ChangeRemoteLog(input.Partition, change, cancellation)
            && context.Replicas.Await(input.Partition, rewrite.IsOverIn, RangeUpload.CommitTimeout, cancellation));
    }
}
