using Akka.Event;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Remote;

/// <summary>In the order of urgency, because a failure of the store ends a round.</summary>
internal enum CopyStep
{
    Check,
    Upload,
    CopyAgain,
    Rewrite,
    Clean,
    CheckAgain,
}

/// <summary>Decides what a partition's copy needs next, and does it.</summary>
internal sealed class CopySteps
{
    private readonly NodeContext _node;
    private readonly StoreOwnership _ownership;
    private readonly CopyCheck _check;
    private readonly RangeUpload _upload;
    private readonly CopyRewrite _rewrite;
    private readonly RangeCleaner _cleaner;

    public CopySteps(
        NodeContext node, IReplicaCalls replicas, IObjectStore store, ObjectStoreOptions options, ObjectStoreStatus status,
        StoreOwnership ownership, RangeCleaner cleaner, ILoggingAdapter logger)
    {
        RangeWriter writer = new(node, options, store, status);
        _node = node;
        _ownership = ownership;
        _check = new CopyCheck(node, store, ownership, options, logger);
        _upload = new RangeUpload(node, replicas, options, writer);
        _rewrite = new CopyRewrite(node, replicas, writer);
        _cleaner = cleaner;
        Described = new DescribedPartitions(store, ownership, options.PlantedFault);
    }

    public DescribedPartitions Described { get; }

    /// <summary>Returns the step that is due, and the size of the records that the store lacks.</summary>
    /// <param name="checkSince">A check before this timestamp is out of date.</param>
    public (CopyStep? Step, long PendingBytes) Observe(PartitionCopy copy, PartitionView view, long checkSince)
    {
        long waiting = _upload.MeasureWaiting(copy, view);
        bool hasCopy = view.Remote.Ranges.IsEmpty
            ? view.Config.IsRemote && !view.Remote.IsForgotten(view.LogStartOffset)
            : !view.Config.IsCopyDeleted;
        if (!hasCopy)
        {
            copy.Doubt();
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
    public bool TryDo(CopyStep step, PartitionCopy copy, PartitionView view, CancellationToken cancellation)
    {
        copy.LastStep = step;
        switch (step)
        {
            case CopyStep.Check or CopyStep.CheckAgain:
                _cleaner.Doubt(copy.Partition.Id);
                return Described.Contains(copy.Partition.Id, cancellation) && _check.TryCheck(copy, view, cancellation);
            case CopyStep.Upload:
                _upload.Upload(copy, view, cancellation);
                return true;
            case CopyStep.CopyAgain:
                CopyAgain(copy, view, cancellation);
                return true;
            case CopyStep.Rewrite:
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
    private CopyStep? Choose(PartitionCopy copy, PartitionView view, long waiting, long checkSince)
    {
        if (copy.Rewrite is not null) return CopyStep.Rewrite;
        if (copy.CheckedAt is null) return CopyStep.Check;
        // On a busy topic, uploads and rewrites could keep erased records in the store for ever.
        if (view.Config.EraseMs is not null && copy.IsWhole && copy.LastStep != CopyStep.Clean && CleaningOf(copy, view) is { } cleaning)
            return cleaning;
        if (_rewrite.IsDue(copy, view)) return CopyStep.Rewrite;
        if (_upload.IsDue(copy, view, waiting)) return CopyStep.Upload;
        if (copy.Missing.Count > 0) return CopyStep.CopyAgain;
        return copy.CheckedAt < checkSince && view.Remote.End > KafkaOffset.Zero ? CopyStep.CheckAgain : CleaningOf(copy, view);
    }

    private CopyStep? CleaningOf(PartitionCopy copy, PartitionView view) => _cleaner.IsDue(copy.Partition, view) ? CopyStep.Clean : null;

    private void CopyAgain(PartitionCopy copy, PartitionView view, CancellationToken cancellation)
    {
        if (_upload.TryCopyAgain(copy, view, cancellation)) return;
        if (view.Log.LogStartOffset != view.LocalStartOffset) return; // Records were deleted meanwhile. The next view shows that.
        bool mayRewrite = _node.Level >= FeatureLevel.Recoverable && PartitionCopy.IsLocal(copy.Missing.Peek(), view);
        if (mayRewrite) _rewrite.Continue(copy, view, cancellation);
        else copy.Lost.Add(copy.Missing.Dequeue());
    }
}
