using Akka.Event;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Remote;

/// <summary>Copies, deletes and restores objects for the partitions that this node leads, one at a time.</summary>
internal sealed class ObjectStoreRounds : IDisposable
{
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
    private readonly StoreOwnership _ownership;
    private readonly SignsOfLife _signs;
    private readonly RangeUpload _upload;
    private readonly RangeCleaner _cleaning;
    private readonly ClusterDescription _description;
    private readonly StoreDeletions _deletions;
    private readonly PartitionRestore _restore;
    private readonly Dictionary<PartitionId, long> _failedAt = [];
    private long? _foreignSince; // When this node last saw that the store belongs to another cluster.
    private string? _problem; // The logged problem, until it is solved.
    private int _failures; // In a row.

    public ObjectStoreRounds(
        NodeContext node, LocalPartitions partitions, ObjectStoreOptions options, IReplicaCalls replicas, ILoggingAdapter logger,
        Random random, ObjectStoreStatus? status = null)
    {
        _node = node;
        _partitions = partitions;
        _options = options;
        _replicas = replicas;
        _logger = logger;
        _random = random;
        _status = status ?? new ObjectStoreStatus(node.Storage.Meters);
        MeteredStore store = new(options.Store, _status);
        _ownership = new StoreOwnership(store, () => node.Storage.Identity.ClusterId);
        _upload = new RangeUpload(node, replicas, options, store, _status);
        _deletions = new StoreDeletions(node.Time, options.PauseAfterFailure, logger);
        _signs = new SignsOfLife(store, _ownership, node.Time, options.SignInterval);
        DeletionDelay delay = new(node, _signs, options);
        _cleaning = new RangeCleaner(replicas, store, _deletions, delay, node.Time, options);
        _description = new ClusterDescription(node, store, delay, options.CleaningDelay);
        _restore = new PartitionRestore(node, replicas, store, _status, logger) { IsOwnStore = true };
    }

    /// <summary>True when <see cref="Run"/> would find no work.</summary>
    public bool IsIdle => FindWork().Count == 0 && !Describes;

    private bool IsReady => _node.Level >= FeatureLevel.Compacting && _node.Storage.Identity.IsFormed;

    private bool Describes => IsReady && (IsSignDue || _description.IsDue || MayCleanDescriptions) && Controller is not null;

    /// <summary>The view of the metadata's log; null unless this node leads it.</summary>
    private PartitionView? Controller => _partitions.Find(PartitionId.Metadata)?.View is { IsLeader: true } view ? view : null;

    private bool IsSignDue => _node.Level >= FeatureLevel.Recoverable && _signs.IsDue;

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
        List<Work> due = FindWork();
        bool describes = Describes;
        if (due.Count == 0 && !describes) return false;
        // Continue only for a restore, which makes this cluster the owner.
        bool isForeign = _foreignSince is { } since && _node.Time.GetElapsedTime(since) < ForeignPause;
        if (isForeign && due.TrueForAll(work => work.Kind != WorkKind.Restore)) return false;
        bool isOwner = _ownership.Confirm(cancellation);
        _status.Owned(isOwner);
        _foreignSince = isOwner ? null : _node.Time.GetTimestamp();
        if (!isOwner)
        {
            Report(
                $"{_options.Store.Name} belongs to cluster {_ownership.OwnerId}, so this cluster copies nothing there. If that "
                + "cluster is lost, run 'chronik cluster restore'. Otherwise set chronik.remote.store to another store.");
            return false;
        }

        ShowLife(cancellation);
        if (describes && _description.IsDue) _description.Write(_ownership.Number, _ownership.Plan, cancellation);
        bool didSomething = false;
        foreach (Work work in due.OrderBy(work => work.Kind))
        {
            ShowLife(cancellation); // A round can take minutes.
            if (!TryDo(work, cancellation)) continue;
            didSomething = true;
            _failures = 0; // The store works, so a later failure counts as the first one.
        }

        if (describes && MayCleanDescriptions && _ownership.Confirm(cancellation))
            _deletions.Try(() => _description.Clean(_ownership.Number, cancellation));
        if (_signs.IsCleaningDue) _deletions.Try(() => _signs.Clean(cancellation));
        if (_problem is not null) _logger.Info("the object store can be used again");
        _problem = null;
        return didSomething;
    }

    private void ShowLife(CancellationToken cancellation)
    {
        if (IsSignDue && Controller is { } view) _signs.Write(view.Epoch, cancellation);
    }

    private List<Work> FindWork()
    {
        List<Work> due = [];
        if (!IsReady) return due;
        long bytes = 0;
        TimeSpan age = TimeSpan.Zero;
        foreach (Partition partition in _partitions.All)
        {
            if (_failedAt.TryGetValue(partition.Id, out long at) && _node.Time.GetElapsedTime(at) < _options.PauseAfterFailure) continue;
            PartitionView view = partition.View;
            if (view.IsRestoring && TrialRounds.SourceOf(_node, partition) is null) due.Add(new Work(partition, view, WorkKind.Restore));
            if (!view.IsLeader || view.Failure is not null) continue;
            RangeUpload.Waiting waiting = _upload.FindWaiting(partition, view);
            bytes += waiting.Bytes;
            TimeSpan waited = waiting.Bytes > 0 ? _node.Time.GetElapsedTime(waiting.Since) : TimeSpan.Zero;
            if (waited > age) age = waited;
            if (waiting.Bytes > 0 && _upload.IsDue(waiting, view)) due.Add(new Work(partition, view, WorkKind.Upload));
            else if (_cleaning.IsDue(partition, view)) due.Add(new Work(partition, view, WorkKind.Clean));
        }

        _status.Pending(bytes, age);
        return due;
    }

    /// <summary>A failure in one partition does not stop the others, unless the store itself fails.</summary>
    private bool TryDo(Work work, CancellationToken cancellation)
    {
        (Partition partition, PartitionView view, WorkKind kind) = work;
        try
        {
            _failedAt.Remove(partition.Id);
            switch (kind)
            {
                case WorkKind.Upload:
                    _upload.Upload(partition, view, cancellation);
                    return true;
                case WorkKind.Clean:
                    // Check again, because the earlier work may have taken long, and deleted objects cannot be restored.
                    if (!_ownership.Confirm(cancellation)) return false;
                    _cleaning.Clean(partition, view, cancellation);
                    return true;
                default:
                    return _ownership.Plan is { } plan
                        && _restore.TryContinue(partition, plan.Find(partition.Id), plan.EndOf, cancellation);
            }
        }
        catch (Exception failure) when (failure is not ObjectStoreException && !cancellation.IsCancellationRequested)
        {
            _failedAt[partition.Id] = _node.Time.GetTimestamp();
            if (failure is StorageException { IsDamage: true }) _replicas.ReportDamage(partition, failure.Message);
            else if (failure is InvalidDataException) _logger.Error("{0}", failure.Message);
            else _logger.Warning("{0}: {1}", partition.Name, failure.Message);
            return false;
        }
    }

    private void Report(string problem)
    {
        if (problem == _problem) return;
        _logger.Warning("{0}", problem);
        _problem = problem;
    }

    /// <summary>In the order of urgency, because a failure of the store ends the round.</summary>
    private enum WorkKind
    {
        Restore,
        Upload,
        Clean,
    }

    private sealed record Work(Partition Partition, PartitionView View, WorkKind Kind);
}
