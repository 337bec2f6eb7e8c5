using Akka.Event;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Remote;

/// <summary>In the order of urgency, because a failure of the store ends a round.</summary>
internal enum BackupStep
{
    Check,
    Upload,
    CopyAgain,
    Rewrite,
    Clean,
    CheckAgain,
}

/// <summary>Decides what a partition's copy needs next, and does it.</summary>
internal sealed class PartitionSteps
{
    private readonly NodeContext _node;
    private readonly StoreOwnership _ownership;
    private readonly Reconciler _check;
    private readonly RangeUpload _upload;
    private readonly CopyRewrite _rewrite;
    private readonly RangeCleaner _cleaner;

    public PartitionSteps(
        NodeContext node, IReplicaCalls replicas, IObjectStore store, ObjectStoreOptions options, ObjectStoreStatus status,
        StoreOwnership ownership, RangeCleaner cleaner, ILoggingAdapter logger)
    {
        RangeWriter writer = new(node, options, store, status);
        _node = node;
        _ownership = ownership;
        _check = new Reconciler(node, store, ownership, options, logger);
        _upload = new RangeUpload(node, replicas, options, writer);
        _rewrite = new CopyRewrite(node, replicas, writer);
        _cleaner = cleaner;
        Described = new DescribedPartitions(store, ownership, options.PlantedFault);
    }

    public DescribedPartitions Described { get; }

    /// <summary>Returns the step that is due, and the size of the records that the store lacks.</summary>
    /// <param name="checkSince">A check before this timestamp is out of date.</param>
    public (BackupStep? Step, long PendingBytes) Observe(PartitionBackup copy, PartitionView view, long checkSince)
    {
        long waiting = _upload.MeasureWaiting(copy, view);
        bool hasCopy = view.Remote.Ranges.IsEmpty
            ? view.Config.IsRemote && !view.Remote.IsForgotten(view.LogStartOffset)
            : !view.Config.IsCopyDeleted;
        if (!hasCopy)
        {
            copy.Invalidate();
            copy.Lost.Clear();
            (copy.Rewrite, copy.DoubtfulSince) = (null, null);
            return (CleaningOf(copy, view), waiting);
        }

        copy.Lost.RemoveAll(range => !view.Remote.Lists(range));
        copy.IsWhole = copy.CheckedAt is not null && copy.Missing.Count == 0;
        copy.DoubtfulSince = copy.IsWhole ? null : copy.DoubtfulSince ?? _node.Time.GetTimestamp();
        return (Choose(copy, view, waiting, checkSince), waiting + copy.Missing.Concat(copy.Lost).Sum(range => range.Bytes));
    }

    /// <summary>False if the step has to wait.</summary>
    public bool TryDo(BackupStep step, PartitionBackup copy, PartitionView view, CancellationToken cancellation)
    {
        copy.LastStep = step;
        switch (step)
        {
            case BackupStep.Check or BackupStep.CheckAgain:
                _cleaner.Invalidate(copy.Partition.Id);
                return Described.Contains(copy.Partition.Id, cancellation) && _check.TryCheck(copy, view, cancellation);
            case BackupStep.Upload:
                _upload.Upload(copy, view, cancellation);
                return true;
            case BackupStep.CopyAgain:
                CopyAgain(copy, view, cancellation);
                return true;
            case BackupStep.Rewrite:
                _rewrite.Continue(copy, view, cancellation);
                return true;
            default:
                // Check again, because the earlier work may have taken long, and deleted objects cannot be restored.
                if (!_ownership.Confirm(cancellation)) return false;
                _cleaner.Clean(copy.Partition, view, cancellation);
                return true;
        }
    }

    /// <summary>A rewrite comes first, because the cleaner would take its objects for those of a failed one.</summary>
    private BackupStep? Choose(PartitionBackup copy, PartitionView view, long waiting, long checkSince)
    {
        if (copy.Rewrite is not null) return BackupStep.Rewrite;
        if (copy.CheckedAt is null) return BackupStep.Check;
        // On a busy topic, uploads and rewrites could keep erased records in the store for ever.
        if (view.Config.EraseMs is not null && copy.IsWhole && copy.LastStep != BackupStep.Clean && CleaningOf(copy, view) is { } cleaning)
            return cleaning;
        if (_rewrite.IsDue(copy, view)) return BackupStep.Rewrite;
        if (_upload.IsDue(copy, view, waiting)) return BackupStep.Upload;
        if (copy.Missing.Count > 0) return BackupStep.CopyAgain;
        return copy.CheckedAt < checkSince && view.Remote.End > KafkaOffset.Zero ? BackupStep.CheckAgain : CleaningOf(copy, view);
    }

    private BackupStep? CleaningOf(PartitionBackup copy, PartitionView view) => _cleaner.IsDue(copy.Partition, view) ? BackupStep.Clean : null;

    private void CopyAgain(PartitionBackup copy, PartitionView view, CancellationToken cancellation)
    {
        if (_upload.TryCopyAgain(copy, view, cancellation)) return;
        if (view.Log.LogStartOffset != view.LocalStartOffset) return; // Records were deleted meanwhile. The next view shows that.
        bool mayRewrite = _node.Level >= FeatureLevel.Recoverable && PartitionBackup.IsLocal(copy.Missing.Peek(), view);
        if (mayRewrite) _rewrite.Continue(copy, view, cancellation);
        else copy.Lost.Add(copy.Missing.Dequeue());
    }
}
