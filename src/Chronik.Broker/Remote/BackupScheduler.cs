using Akka.Event;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Remote;

/// <summary>Copies, deletes and restores objects for the partitions that this node leads, one at a time.</summary>
internal sealed class BackupScheduler : IDisposable
{
    private const int ChoresInRound = 50; // Cleanings and repeated checks. Thousands of them must not hold up the next uploads.

    // Restored partitions do not serve clients until they are complete, so do not wait for long.
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ForeignPause = TimeSpan.FromMinutes(1);

    private readonly NodeContext _node;
    private readonly LocalPartitions _partitions;
    private readonly ObjectStoreOptions _options;
    private readonly ObjectStoreStatus _status;
    private readonly IReplicaCalls _replicas;
    private readonly ILoggingAdapter _logger;
    private readonly Random _random;
    private readonly MeteredStore _store;
    private readonly StoreOwnership _ownership;
    private readonly StoreHeartbeat _signs;
    private readonly StoreSuccession _succession;
    private readonly PartitionBackups _copies;
    private readonly PartitionSteps _steps;
    private readonly PositionUpload _positions;
    private readonly ClusterDescription _description;
    private readonly StoreDeletions _deletions;
    private readonly RestoreJobs _restores;
    private readonly Dictionary<PartitionId, long> _failedAt = [];
    private long? _foreignSince; // When this node last saw that the store belongs to another cluster.
    private long _checkedAt; // Checks of the store before this timestamp are out of date.
    private LeaderEpoch? _controlledIn; // The last epoch in which this node has begun to write as the controller.
    private int _failures; // In a row.

    public BackupScheduler(
        NodeContext node, LocalPartitions partitions, PartitionBackups copies, ObjectStoreOptions options, IReplicaCalls replicas,
        ILoggingAdapter logger, Random random, ObjectStoreStatus? status = null)
    {
        _node = node;
        _partitions = partitions;
        _copies = copies;
        _options = options;
        _replicas = replicas;
        _logger = logger;
        _random = random;
        _status = status ?? new ObjectStoreStatus(node.Storage.Meters);
        MeteredStore store = _store = new(options.Store, _status);
        _ownership = new StoreOwnership(store, () => node.Storage.Identity.ClusterId, () => node.Level);
        _succession = new StoreSuccession(node, store, options);
        _deletions = new StoreDeletions(node.Time, options.PauseAfterFailure, logger);
        _signs = new StoreHeartbeat(store, _ownership, node.Time, options.HeartbeatInterval);
        DeletionDelay delay = new(node, replicas, _signs, options);
        RangeCleaner cleaner = new(replicas, store, _ownership, _deletions, delay, node.Time, options);
        _steps = new PartitionSteps(node, replicas, store, options, _status, _ownership, cleaner, logger);
        _positions = new PositionUpload(node, replicas, store, _ownership, _deletions, options);
        _description = new ClusterDescription(node, store, delay, options.CleaningDelay);
        _restores = new RestoreJobs(node, replicas, _status, logger) { OwnStore = store };
        _checkedAt = node.Time.GetTimestamp();
    }

    /// <summary>True when <see cref="Run"/> would find no work.</summary>
    public bool IsIdle => FindWork().IsEmpty && !Describes && !IsCheckDue;

    private bool IsReady => _node.Level >= FeatureLevel.Compacting && _node.Storage.Identity.IsFormed;

    private bool Describes => IsReady && (IsSignDue || _description.IsDue || MayCleanDescriptions) && Controller is not null;

    /// <summary>The view of the metadata's log; null unless this node leads it.</summary>
    private PartitionView? Controller => _partitions.Find(PartitionId.Metadata)?.View is { IsLeader: true } view ? view : null;

    private bool IsSignDue => _node.Level >= FeatureLevel.Recoverable && _signs.IsDue;

    private bool IsCheckDue =>
        IsReady && (_checkedAt < _copies.CheckWantedAt || _node.Time.GetElapsedTime(_checkedAt) >= _options.ComparisonInterval);

    private bool MayCleanDescriptions => _description.IsCleaningDue && _deletions.MayTry;

    public void Dispose() => _status.Dispose();

    /// <summary>Does all work that is due. Returns the pause before the next round, which grows after failures.</summary>
    public TimeSpan Run(CancellationToken cancellation)
    {
        try
        {
            bool mayBeMore = RunOnce(cancellation);
            _failures = 0;
            return mayBeMore ? TimeSpan.Zero : _options.CheckInterval;
        }
        catch (Exception) when (cancellation.IsCancellationRequested)
        {
            return TimeSpan.Zero; // The thread ends, so there is no next round.
        }
        catch (Exception failure)
        {
            _failures++;
            if (failure is ObjectStoreException) Report($"the object store cannot be used, retrying: {failure.Message}");
            else _logger.Error(failure, "object store: {0}", failure.Message);
            double longest = Math.Min(LongestPause.TotalSeconds, _options.CheckInterval.TotalSeconds * Math.Pow(2, _failures));
            return TimeSpan.FromSeconds(longest * (0.5 + (_random.NextDouble() / 2)));
        }
    }

    /// <summary>True when more work may be due.</summary>
    private bool RunOnce(CancellationToken cancellation)
    {
        Work work = FindWork();
        if (IsCheckDue)
        {
            BeginCheck(work, cancellation);
            return true;
        }

        bool describes = Describes;
        bool mayHaveHealed = IsReady && _status.Problem is not null; // Without work, only a request shows that the store is back.
        if (work.IsEmpty && !describes && !mayHaveHealed) return false;
        if (!IsOwner(isRestoring: work.Restores.Count > 0, cancellation)) return false;
        Control(cancellation);
        _steps.Described.NextRound();
        bool didSomething = false;
        foreach (Partition partition in work.Restores)
            didSomething |= TryDo(partition, () => _restores.TryContinue(partition, _ownership.Plan, cancellation), cancellation);
        foreach ((PartitionBackup copy, PartitionView view, BackupStep step) in work.Steps.OrderBy(one => one.Step))
            didSomething |= TryDo(copy.Partition, () => _steps.TryDo(step, copy, view, cancellation), cancellation);
        if (!_ownership.IsOwner) return true; // The next round says why.
        didSomething |= _positions.Continue(work.Positions, () => ShowLife(cancellation), cancellation);

        if (describes && MayCleanDescriptions && _ownership.Confirm(cancellation))
            _deletions.Try(() => _description.Clean(_ownership.Number, cancellation));
        if (_signs.IsCleaningDue && _ownership.IsOwner) _deletions.Try(() => _signs.Clean(cancellation));
        if (_status.Problem is not null) _logger.Info("the object store can be used again");
        _status.Problem = null;
        return didSomething;
    }

    private bool IsOwner(bool isRestoring, CancellationToken cancellation)
    {
        // A restore or a take-over makes this cluster the owner, so these do not wait.
        bool isForeign = _foreignSince is { } since && _node.Time.GetElapsedTime(since) < ForeignPause;
        if (isForeign && !isRestoring && !_succession.IsPossible) return false;
        bool isOwner = _ownership.Confirm(cancellation) || (_succession.TryTake(cancellation) && _ownership.Confirm(cancellation));
        _status.Owned(isOwner);
        _foreignSince = isOwner ? null : _node.Time.GetTimestamp();
        if (isOwner) return true;
        Report(_succession.IsPossible ? $"watching whether the old cluster still uses {_options.Store.Name}" : _ownership.Refusal);
        return false;
    }

    /// <summary>Objects may have been deleted by hand, or the store may be another one.</summary>
    private void BeginCheck(Work work, CancellationToken cancellation)
    {
        long now = _node.Time.GetTimestamp();
        _ownership.Check(cancellation);
        _description.Invalidate();
        _steps.Described.Forget();
        foreach (PartitionBackup copy in work.Led) copy.Positions.StoredChecksum = null;
        _copies.Prune();
        (_checkedAt, _foreignSince) = (now, null);
    }

    private void ShowLife(CancellationToken cancellation)
    {
        if (IsSignDue && Controller is { } view && view.Epoch == _controlledIn) _signs.Write(view.Epoch, cancellation);
    }

    /// <summary>Writes the controller's objects.</summary>
    private void Control(CancellationToken cancellation)
    {
        if (_partitions.Find(PartitionId.Metadata) is not { View: { IsLeader: true } view } log) return;
        if (_controlledIn != view.Epoch)
        {
            if (_node.Level >= FeatureLevel.Recoverable && ControllerCheck.IsOutdated(_store, _ownership.Number, log, view, cancellation))
            {
                _ownership.Close("it has a newer state of the cluster than the brokers", cancellation);
                return;
            }

            _description.Invalidate(); // Another controller may have written one meanwhile.
            _controlledIn = view.Epoch;
        }

        ShowLife(cancellation);
        if (_description.IsDue) _description.Write(_ownership.Number, _ownership.Plan, cancellation);
    }

    /// <summary>Also updates the metrics.</summary>
    private Work FindWork()
    {
        Work work = new();
        if (!IsReady) return work;
        long bytes = 0;
        int chores = 0;
        foreach (Partition partition in _partitions.All)
        {
            bool rests = _failedAt.TryGetValue(partition.Id, out long at) && _node.Time.GetElapsedTime(at) < _options.PauseAfterFailure;
            PartitionView view = partition.View;
            if (view.IsRestoring && !rests && !TrialScheduler.Restores(_node, partition)) work.Restores.Add(partition);
            if (!view.IsLeader || view.Failure is not null || partition.Id == PartitionId.Metadata) continue;
            PartitionBackup copy = _copies.Of(partition, view);
            (BackupStep? step, long pending) = _steps.Observe(copy, view, _checkedAt);
            bool waits = rests || (step >= BackupStep.Clean && ++chores > ChoresInRound);
            if (step is not null && !waits) work.Steps.Add((copy, view, step.Value));
            if (_positions.Observe(copy, view)) work.Positions.Add(copy);
            copy.Publish();
            work.Led.Add(copy);
            // Positions and an unchecked copy count as one byte, so that 0 means that the store has everything.
            bytes += Math.Max(pending, copy.BehindSince is null ? 0 : 1);
        }

        if (work.Restores.Count == 0) _restores.Forget();
        TimeSpan age = work.Led.Min(copy => copy.BehindSince) is { } since ? _node.Time.GetElapsedTime(since) : TimeSpan.Zero;
        _status.Pending(bytes, age, work.Led.Sum(copy => copy.Lost.Count));
        return work;
    }

    /// <summary>A failure in one partition does not stop the others, unless the store itself fails.</summary>
    private bool TryDo(Partition partition, Func<bool> step, CancellationToken cancellation)
    {
        if (!_ownership.IsOwner) return false;
        ShowLife(cancellation); // A round can take minutes.
        try
        {
            _failedAt.Remove(partition.Id);
            if (!step()) return false;
            _failures = 0; // The store works, so a later failure counts as the first one.
            return true;
        }
        catch (Exception failure) when (failure is not ObjectStoreException && !cancellation.IsCancellationRequested)
        {
            _failedAt[partition.Id] = _node.Time.GetTimestamp();
            if (failure is StorageException { IsDamage: true }) _replicas.ReportDamage(partition, failure.Message);
            else if (failure is InvalidDataException) _logger.Error("{0}", failure.Message);
            else if (!partition.HasStopped) _logger.Warning("{0}: {1}", partition.Name, failure.Message);
            return false;
        }
    }

    private void Report(string problem)
    {
        if (problem == _status.Problem) return;
        _logger.Warning("{0}", problem);
        _status.Problem = problem;
    }

    private sealed class Work
    {
        public List<PartitionBackup> Led { get; } = [];

        public List<Partition> Restores { get; } = [];

        public List<(PartitionBackup Copy, PartitionView View, BackupStep Step)> Steps { get; } = [];

        public List<PartitionBackup> Positions { get; } = [];

        public bool IsEmpty => Restores.Count == 0 && Steps.Count == 0 && Positions.Count == 0;
    }
}
