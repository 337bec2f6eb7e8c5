using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

internal enum BackupStep
{
    /// <summary>Compares the store with the log, because the leader does not know what the store has.</summary>
    Reconcile,

    /// <summary>Stores a start of the log that the <see cref="DeletionGate"/> has let through.</summary>
    NoteDeletion,

    Upload,

    /// <summary>Writes a missing object again.</summary>
    Repair,

    Rewrite,

    /// <summary>Deletes objects that are no longer needed.</summary>
    Clean,

    /// <summary>Compares the store with the log again: once an hour, and after a verification has found a fault.</summary>
    Recheck,
}

/// <summary>Decides what a partition's backup needs next, and makes a job of that. Only the scheduler's thread calls it.</summary>
internal sealed class PartitionSteps
{
    private readonly BackupContext _context;
    private readonly DescribedPartitions _described;
    private readonly PositionUpload _positions;
    private readonly RangeCleaner _cleaner;
    private readonly Reconciler _reconciler;
    private readonly RangeUpload _upload;
    private readonly CopyRewrite _rewrite;

    public PartitionSteps(
        BackupContext context, DescribedPartitions described, PositionUpload positions, RangeCleaner cleaner, Reconciler reconciler)
    {
        ObjectBuffers buffers = new(keptBytes: 3L * context.Options.RangeBytes);
        _context = context;
        _described = described;
        _positions = positions;
        _cleaner = cleaner;
        _reconciler = reconciler;
        _upload = new RangeUpload(context, buffers);
        _rewrite = new CopyRewrite(context, buffers);
    }

    /// <summary>Notes the changes of the log. Call it in each scan, also while a job runs.</summary>
    public void Observe(PartitionBackup backup, PartitionView view)
    {
        long now = _context.Node.Time.GetTimestamp();
        backup.MeasureBacklog(view, now);
        _positions.Observe(backup, view);
        // An earlier leader may have left erased records in old objects. Only this leader's first cleaning shows that.
        bool mayHaveOldObjects = !backup.IsStartKnown && PartitionBackup.HasCopy(view) && view.Remote.End > KafkaOffset.Zero;
        if (mayHaveOldObjects && view.Config.EraseMs is not null) backup.Partition.Erasure.ExpectDeletion(_context.Node.Time);
        bool hasPositions = _context.Node.Level < FeatureLevel.Recoverable || backup.Positions.IsKnown;
        if (hasPositions && (_context.Backups.IsWhole(backup, view) || !PartitionBackup.HasCopy(view))) backup.WholeAt = now;
    }

    /// <summary>Null if nothing is due, or if the leadership has ended.</summary>
    public Job? NextJob(PartitionBackup backup)
    {
        PartitionView view = backup.Partition.View;
        if (!PartitionBackups.IsLed(view) || view.Epoch != backup.Epoch || backup.Partition.HasStopped) return null;
        if (view.Config.MayBeOutdated) return null; // The settings decide which objects are deleted.
        Update(backup, view);
        if (_positions.NextWrite(backup) is { } write) return write;
        if (Choose(backup, view) is not { } step) return null;
        bool isChore = step == BackupStep.Recheck || (step == BackupStep.Clean && view.Config.EraseMs is null);
        return new Job(cancellation => Run(step, backup, view, cancellation)) { Bytes = BytesOf(step, backup, view), IsChore = isChore };
    }

    /// <summary>Updates the backup's state, as far as that needs no request to the store.</summary>
    private void Update(PartitionBackup backup, PartitionView view)
    {
        backup.MeasureBacklog(view, _context.Node.Time.GetTimestamp());
        bool hasCopy = PartitionBackup.HasCopy(view);
        if (!hasCopy)
        {
            backup.Invalidate();
            backup.ForgetSettledRanges();
        }

        backup.ForgetLost(range => !hasCopy || !view.Remote.Lists(range));
        bool isStoreEmpty = backup.Phase == BackupPhase.Checked && !backup.HasFoundRanges && !backup.HasWritten;
        // Below level 6 the store deletes at once. In the other cases, a deletion takes nothing away from a restore.
        if (_context.Node.Level < FeatureLevel.Recoverable || !hasCopy || isStoreEmpty) backup.AdvanceStoredStart(view.LogStartOffset);
    }

    /// <summary>
    /// Returns the most urgent step that is due. A running rewrite goes before the cleaning, which would mistake the new objects for those
    /// of a failed rewrite.
    /// </summary>
    private BackupStep? Choose(PartitionBackup backup, PartitionView view)
    {
        if (!PartitionBackup.HasCopy(view)) return CleaningOf(backup, view);
        if (backup.Phase == BackupPhase.Unchecked) return _described.Contains(backup.Partition.Id) ? BackupStep.Reconcile : null;
        if (backup.StoredStart < backup.Settled.Start) return BackupStep.NoteDeletion;
        // In the two remaining phases, Rewriting and Replacing, a rewrite is running.
        if (backup.Phase != BackupPhase.Checked) return BackupStep.Rewrite;
        if (_context.Backups.NeedsRecheck(backup, view) && MayRecheck(backup, view)) return BackupStep.Recheck;
        // On a busy topic, uploads and rewrites could keep erased records in the store for ever.
        bool cleansFirst = view.Config.EraseMs is not null && backup.IsWhole && backup.LastStep != BackupStep.Clean;
        if (cleansFirst && CleaningOf(backup, view) is { } cleaning) return cleaning;
        if (_rewrite.AwaitsUpload(backup, view)) return BackupStep.Upload;
        if (_rewrite.IsDue(backup, view)) return BackupStep.Rewrite;
        if (_upload.IsDue(backup, view)) return BackupStep.Upload;
        if (!backup.MissingRanges.IsEmpty) return BackupStep.Repair;
        return MayRecheck(backup, view) ? BackupStep.Recheck : CleaningOf(backup, view);
    }

    private bool MayRecheck(PartitionBackup backup, PartitionView view) =>
        backup.CheckedAt < _context.CheckedSince && view.Remote.End > KafkaOffset.Zero && _described.Contains(backup.Partition.Id);

    private BackupStep? CleaningOf(PartitionBackup backup, PartitionView view) => _cleaner.IsDue(backup, view) ? BackupStep.Clean : null;

    private long BytesOf(BackupStep step, PartitionBackup backup, PartitionView view) => step switch
    {
        BackupStep.Upload => Math.Min(backup.Backlog.Bytes, _context.Options.RangeBytes),
        BackupStep.Repair or BackupStep.Rewrite => Math.Min(view.Log.SizeBytes, _context.Options.RangeBytes),
        _ => 0,
    };

    /// <summary>On the job's thread. False if the step has to wait.</summary>
    private bool Run(BackupStep step, PartitionBackup backup, PartitionView view, CancellationToken cancellation)
    {
        backup.LastStep = step;
        return step switch
        {
            BackupStep.Reconcile or BackupStep.Recheck => Reconcile(backup, view, cancellation),
            BackupStep.NoteDeletion => NoteDeletion(backup, cancellation),
            BackupStep.Upload => _upload.Upload(backup, view, cancellation),
            BackupStep.Repair => Repair(backup, view, cancellation),
            BackupStep.Rewrite => _rewrite.TryRunNextStep(backup, view, cancellation),
            _ => _cleaner.Clean(backup, view, cancellation),
        };
    }

    private bool Reconcile(PartitionBackup backup, PartitionView view, CancellationToken cancellation)
    {
        _cleaner.Invalidate(backup.Partition.Id);
        return _reconciler.TryReconcile(backup, view, cancellation);
    }

    private bool NoteDeletion(PartitionBackup backup, CancellationToken cancellation)
    {
        KafkaOffset start = backup.Settled.Start;
        DeletionNote.WriteStart(_context.Store, backup.Partition.Id, backup.Epoch, start, cancellation);
        backup.AdvanceStoredStart(start);
        return true;
    }

    private bool Repair(PartitionBackup backup, PartitionView view, CancellationToken cancellation)
    {
        if (_upload.TryRepair(backup, view, cancellation)) return true;
        if (view.Log.LogStartOffset != view.LocalStartOffset) return false; // Records were deleted meanwhile. The next view shows that.
        bool mayRewrite = _context.Node.Level >= FeatureLevel.Recoverable && PartitionBackup.IsLocal(backup.MissingRanges[0], view);
        if (mayRewrite) return _rewrite.TryRunNextStep(backup, view, cancellation);
        backup.GiveUpRepair();
        return true;
    }
}
