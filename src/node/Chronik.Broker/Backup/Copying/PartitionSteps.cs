using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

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
    private readonly RangeJoin _join;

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
        ObjectNumbers numbers = new();
        _rewrite = new CopyRewrite(context, buffers, numbers);
        _join = new RangeJoin(context, numbers);
    }

    /// <summary>Notes the changes of the log. Call it in each scan, also while a job runs.</summary>
    public void Observe(PartitionBackup backup, PartitionView view)
    {
        long now = _context.Node.Time.GetTimestamp();
        backup.MeasureBacklog(view, now);
        _positions.Observe(backup, view);
        // An earlier leader may have left erased records in old objects. Only this leader's first cleaning shows that.
        bool mayHaveOldObjects = !backup.State.IsStartKnown && view.HasCopy() && view.Remote.End > KafkaOffset.Zero;
        if (mayHaveOldObjects && view.Config.EraseMs is not null) backup.Partition.Erasure.ExpectDeletion(_context.Node.Time);
        if (backup.Positions.IsKnown && (_context.Backups.IsWhole(backup.State, view) || !view.HasCopy())) backup.NoteWhole(now);
    }

    /// <summary>Null if nothing is due, or if the leadership has ended.</summary>
    public Job? NextJob(PartitionBackup backup)
    {
        PartitionView view = backup.Partition.View;
        if (!PartitionBackups.IsLed(view) || view.Epoch != backup.Epoch || backup.Partition.HasStopped) return null;
        if (view.Config.MayBeOutdated) return null; // The settings decide which objects are deleted.
        Update(backup, view);
        if (_positions.NextWrite(backup) is { } write) return write;
        return Choose(backup, view) is { } step ? JobOf(step, backup, view) : null;
    }

    /// <summary>Updates the backup's state, as far as that needs no request to the store.</summary>
    private void Update(PartitionBackup backup, PartitionView view)
    {
        backup.MeasureBacklog(view, _context.Node.Time.GetTimestamp());
        CopyState state = backup.State;
        bool hasCopy = view.HasCopy();
        if (!hasCopy && state.IsStartKnown) state = state.WithoutCopy();
        state = state.WithoutLostBefore(view.LogStartOffset);
        bool isStoreEmpty = state is { Phase: BackupPhase.Checked, HasFoundRanges: false, HasWritten: false };
        // In these cases, a deletion takes nothing away from a restore.
        if (!hasCopy || isStoreEmpty) state = state.WithStoredStart(view.LogStartOffset);
        state = _join.WithPlan(backup.Partition, view, state);
        if (!ReferenceEquals(state, backup.State)) backup.Apply(_ => state);
    }

    /// <summary>
    /// Returns the most urgent step that is due. A running rewrite or join goes before the cleaning, which would mistake the new objects
    /// for those of a failed one.
    /// </summary>
    private BackupStep? Choose(PartitionBackup backup, PartitionView view)
    {
        CopyState state = backup.State;
        if (!view.HasCopy()) return CleaningOf(state, backup, view);
        if (state.Phase == BackupPhase.Unchecked) return _described.Contains(backup.Partition.Id) ? BackupStep.Reconcile : null;
        if (state.StoredStart < state.Settled.Start) return BackupStep.NoteDeletion;
        // In the two remaining phases, Rewriting and Replacing, a rewrite is running.
        if (state.Phase != BackupPhase.Checked) return BackupStep.Rewrite;
        if (RangeJoin.AwaitsConfirmation(state) || RangeUpload.AwaitsConfirmation(state, view)) return BackupStep.Confirm;
        if (_context.Backups.NeedsRecheck(state, view) && MayRecheck(backup, view)) return BackupStep.Recheck;
        // On a busy topic, uploads and rewrites could keep erased records in the store for ever.
        bool cleansFirst = view.Config.EraseMs is not null && state.IsWhole && state.LastStep != BackupStep.Clean;
        if (cleansFirst && CleaningOf(state, backup, view) is { } cleaning) return cleaning;
        if (_rewrite.AwaitsUpload(backup.Partition, view, state)) return BackupStep.Upload;
        if (_rewrite.IsDue(backup, view)) return BackupStep.Rewrite;
        if (_upload.IsDue(backup, view)) return BackupStep.Upload;
        if (!state.MissingRanges.IsEmpty) return BackupStep.Repair;
        if (MayRecheck(backup, view)) return BackupStep.Recheck;
        bool joins = state.PlannedJoin is not null && view.Config.IsCopied && _described.AllowsJoins();
        return joins ? BackupStep.Join : CleaningOf(state, backup, view);
    }

    private bool MayRecheck(PartitionBackup backup, PartitionView view) =>
        backup.State.CheckedAt < _context.CheckedSince && view.Remote.End > KafkaOffset.Zero && _described.Contains(backup.Partition.Id);

    private BackupStep? CleaningOf(CopyState state, PartitionBackup backup, PartitionView view) =>
        _cleaner.IsDue(backup.Partition.Id, view, state) ? BackupStep.Clean : null;

    private Job JobOf(BackupStep step, PartitionBackup backup, PartitionView view)
    {
        StepInput input = new(backup.Partition, view, backup.State);
        bool writes = step is BackupStep.Upload or BackupStep.Repair or BackupStep.Rewrite or BackupStep.Join;
        return new Job(cancellation => ResultOf(Run(step, input, backup.Requests, cancellation)))
        {
            Bytes = BytesOf(step, backup, view),
            IsChore = step is BackupStep.Recheck or BackupStep.Join || (step == BackupStep.Clean && view.Config.EraseMs is null),
            Starting = () => backup.Apply(state => state with
            {
                LastStep = step,
                HasWritten = state.HasWritten || writes, // The store may get an object although its job fails.
                PlannedJoin = step == BackupStep.Join ? null : state.PlannedJoin, // A join that fails must not keep the cleaning waiting.
            }),
        };

        JobResult ResultOf(StepResult result) => new(result.HasAdvanced, result.Change is { } change ? () => backup.Apply(change) : null);
    }

    private long BytesOf(BackupStep step, PartitionBackup backup, PartitionView view) => step switch
    {
        BackupStep.Upload => Math.Min(backup.Backlog.Bytes, _context.Options.RangeBytes),
        BackupStep.Repair or BackupStep.Rewrite => Math.Min(view.Log.SizeBytes, _context.Options.RangeBytes),
        BackupStep.Join => RangeJoin.MemoryFor(backup.State.PlannedJoin!),
        BackupStep.Clean => CleaningRun.MemoryFor(view, backup.State),
        _ => 0,
    };

    /// <summary>On the job's thread.</summary>
    private StepResult Run(BackupStep step, StepInput input, BackupRequests requests, CancellationToken cancellation) => step switch
    {
        BackupStep.Reconcile or BackupStep.Recheck => _reconciler.Reconcile(input, requests.DamagedKeys, cancellation),
        BackupStep.NoteDeletion => NoteDeletion(input, cancellation),
        BackupStep.Upload => _upload.Upload(input, cancellation),
        BackupStep.Confirm when RangeJoin.AwaitsConfirmation(input.State) => _join.Confirm(input, cancellation),
        BackupStep.Confirm => _upload.Confirm(input, cancellation),
        BackupStep.Repair => Repair(input, cancellation),
        BackupStep.Rewrite => _rewrite.RunNextStep(input, cancellation),
        BackupStep.Join => _join.Join(input, cancellation),
        _ => _cleaner.Clean(input, cancellation),
    };

    private StepResult NoteDeletion(StepInput input, CancellationToken cancellation)
    {
        KafkaOffset start = input.State.Settled.Start;
        DeletionNote.WriteStart(_context.Store, input.Id, input.View.Epoch, start, cancellation);
        return StepResult.Done(state => state.WithStoredStart(start));
    }

    private StepResult Repair(StepInput input, CancellationToken cancellation)
    {
        PartitionView view = input.View;
        RemoteRange range = input.State.MissingRanges[0];
        JoinRepair? joins = input.State.Listing is { } listing ? new(view, listing) : null;
        if (joins?.Plan(input.State.MissingRanges) is var (parts, sources)) return _join.Write(input, parts, sources, cancellation);
        if (_upload.TryRepair(input, range, cancellation)) return StepResult.Done(NoLongerMissing);
        if (view.Log.LogStartOffset != view.LocalStartOffset) return StepResult.Waits; // The next view shows the new deletion.
        if (view.IsLocal(range)) return _rewrite.RunNextStep(input, cancellation);
        return StepResult.Done(state => NoLongerMissing(state) with { LostRanges = state.LostRanges.Add(range) });

        CopyState NoLongerMissing(CopyState state) => state with { MissingRanges = state.MissingRanges.Remove(range) };
    }
}
