using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Backup;

/// <summary>
/// Decides what this node does with its object store: it copies, deletes and restores objects for the partitions that it leads. The
/// scheduler itself never waits for the store or for a replica. It starts jobs, and applies their results.
/// </summary>
/// <remarks>
/// A lane runs its jobs one after the other. A scan visits all partitions, and asks each lane for the job that is due.
/// <code>
///   each partition has a lane:  reconcile, upload, confirm, repair, rewrite, join, note a deletion, write positions, clean;
///                               or restore
///   the node has lanes for:     the ownership, the controller's objects, the description, positions, barriers, points, old objects
/// </code>
/// </remarks>
internal sealed class BackupScheduler
{
    private static readonly TimeSpan SilenceBeforeWarning = TimeSpan.FromSeconds(20);

    private readonly BackupContext _context;
    private readonly NodeContext _node;
    private readonly JobQueue _jobs;
    private readonly OwnershipWatch _ownership;
    private readonly ControllerBackup _controller;
    private readonly StoreWarnings _warnings;
    private readonly DeletionGate _gate;
    private readonly DescribedPartitions _described;
    private readonly PositionUpload _positions;
    private readonly PartitionSteps _steps;
    private readonly RestoreJobs _restores;
    private readonly JobLane[] _storeLanes; // They use the store, so this cluster must own it.
    private readonly JobLane[] _barrierLanes; // They ask peers, and confirm the ownership themselves before they write.
    private long? _scannedAt;
    private volatile bool _isScanWanted;

    public BackupScheduler(BackupContext context, IJobThreads threads, Random random)
    {
        _context = context;
        _node = context.Node;
        _jobs = new JobQueue(threads, context.Options.Limits, _node.Time, random, HandleFailure);
        _ownership = new OwnershipWatch(context);
        _warnings = new StoreWarnings(context);
        _gate = new DeletionGate(context);
        StoreHeartbeat heartbeat = new(context.Store, context.Ownership, _node.Time, context.Options.HeartbeatInterval);
        StoreDeletions deletions = new(_node.Time, context.Options.PauseAfterFailure, context.Logger);
        DeletionDelay delay = new(_node, context.Replicas, heartbeat, context.Options);
        _described = new DescribedPartitions(context);
        _controller = new ControllerBackup(context, heartbeat, deletions, delay);
        _positions = new PositionUpload(context, deletions);
        _steps = new PartitionSteps(
            context, _described, _positions, new RangeCleaner(context, deletions, delay), new Reconciler(context, deletions));
        _restores = new RestoreJobs(_node, context.Replicas, context.Status, context.Logger)
        {
            OwnBackup = context,
            RequestsOfJob = context.Options.RequestsOfJob,
        };
        _storeLanes =
        [
            new(_controller.NextWrite), new(_described.NextRead), new(_positions.NextListing), new(_controller.NextCleaning),
            new(_positions.NextCleaning), new(_warnings.NextProbe),
        ];
        _barrierLanes = [new(_positions.NextPoll), new(() => _controller.Points?.NextPoll()), new(() => _controller.Points?.NextPoint())];
        context.Backups.WorkBecameDue += () =>
        {
            _isScanWanted = true;
            threads.Wake();
        };
    }

    /// <summary>Starts the work that is due. Call it again after the returned pause, or when a thread wakes the scheduler.</summary>
    public TimeSpan Run()
    {
        TimeSpan interval = _context.Options.CheckInterval;
        if (_node.Storage.Identity is { IsFormed: false } or { NeedsMigration: true }) return interval;
        bool hasNodeJobAdvanced = _jobs.CollectResults();
        bool isScanDue = _scannedAt is not { } at || _node.Time.GetElapsedTime(at) >= interval;
        if (hasNodeJobAdvanced || isScanDue || _isScanWanted) Scan();
        if (_ownership.IsConfirmed) _jobs.Dispatch();
        ShowProblem();
        TimeSpan pause = interval - _node.Time.GetElapsedTime(_scannedAt!.Value);
        return pause > TimeSpan.Zero ? pause : TimeSpan.Zero;
    }

    /// <summary>
    /// Visits all partitions. Between two scans, a partition is asked for its next job only when its last job has advanced.
    /// </summary>
    private void Scan()
    {
        _isScanWanted = false;
        _ownership.ExpireIfOld();
        List<PartitionBackup> led = [];
        List<Partition> restoring = [];
        PublishedPoint point = _context.Backups.Points.Published;
        _gate.BeginScan(point);
        _described.BeginScan();
        _positions.BeginScan();
        foreach (Partition partition in _context.Partitions.All)
        {
            PartitionView view = partition.View;
            if (view.IsRestoring && !RestoreJobs.IsTrial(_node, partition)) restoring.Add(partition);
            if (!PartitionBackups.IsLed(view) || partition.Id == PartitionId.Metadata) continue;
            PartitionBackup backup = _context.Backups.GetOrCreate(partition, view);
            _steps.Observe(backup, view);
            _gate.Observe(backup, view);
            led.Add(backup);
        }

        _controller.Observe(_gate);
        _gate.EndScan();
        point.MarkOutdatedIfDue(led.Select(backup => backup.Partition), _gate, _context.Options);
        _warnings.Observe();

        // A restore point fails if its records are deleted before their upload, so the partitions at risk go first.
        IEnumerable<JobLane> copying = led.OrderBy(backup => !backup.Partition.IsTrimmed).Select(backup => backup.LaneFor(_steps));
        foreach (JobLane lane in _restores.LanesOf(restoring).Concat(copying)) _jobs.Offer(lane);
        _jobs.ForgetIdleProblems();
        StartNodeJobs(isRestoring: restoring.Count > 0);
        _scannedAt = _node.Time.GetTimestamp(); // Last, so that a long scan leaves time for the jobs.
    }

    private void StartNodeJobs(bool isRestoring)
    {
        // A reported problem counts as a need: without other work, only the ownership's request shows that the store is back.
        bool isStoreNeeded = _jobs.HasTransfers || _context.Status.Problem is not null
            || Array.Exists(_storeLanes, lane => lane.State == LaneState.Running || lane.NextJob() is not null);
        _ownership.Observe(isStoreNeeded, isRestoring);
        _jobs.StartAtOnce(_ownership.Lane);
        JobLane[] lanes = _ownership.IsConfirmed ? [.. _storeLanes, .. _barrierLanes] : _barrierLanes;
        foreach (JobLane lane in lanes) _jobs.StartAtOnce(lane);
    }

    private void HandleFailure(JobLane lane, Exception failure)
    {
        if (failure is ObjectStoreException)
        {
            // Jobs now wait for a new confirmation of the ownership. So one request tests the store, not one for each partition. A lane
            // that fails again says nothing new about the store.
            if (lane.Failures == 1 || lane == _ownership.Lane) _ownership.Invalidate();
        }
        else if (lane.Partition is not { } partition) _context.Logger.Error(failure, "object store: {0}", failure.Message);
        else if (failure is StorageException { IsConfirmedDamage: true }) _context.Replicas.ReportDamage(partition, failure.Message);
        else if (failure is InvalidDataException) _context.Logger.Error("{0}", failure.Message);
        else if (partition.HasStopped) return;
        else if (IsExpected(failure)) _context.Logger.Warning("{0}: {1}", partition.Name, failure.Message);
        else _context.Logger.Error(failure, "{0}: {1}", partition.Name, failure.Message);
    }

    private static bool IsExpected(Exception failure) =>
        failure is OperationInterruptedException or StorageException or IOException or TimeoutException or AskTimeoutException;

    private void ShowProblem()
    {
        string? failure = _jobs.Problem is { } message ? $"the object store cannot be used, retrying: {message}" : null;
        string? problem = failure ?? _ownership.Problem ?? FindSilence();
        if (problem == _context.Status.Problem) return;
        if (problem is null) _context.Logger.Info("the object store can be used again");
        else _context.Logger.Warning("{0}", problem);
        _context.Status.Problem = problem;
    }

    /// <summary>
    /// Returns a warning if the store hangs. The requests that confirm the ownership are small, and begin in each check interval while
    /// there is work. So if one takes long, the store is the cause.
    /// </summary>
    private string? FindSilence()
    {
        JobLane lane = _ownership.Lane;
        bool isSilent = lane.State == LaneState.Running && _node.Time.GetElapsedTime(lane.Since) >= SilenceBeforeWarning;
        return isSilent ? $"{_context.Store.Name} has not answered for more than {SilenceBeforeWarning.TotalSeconds} s" : null;
    }
}
