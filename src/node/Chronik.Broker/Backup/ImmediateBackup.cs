using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>The command 'cluster backup': makes all leaders copy now, and blocks until the store has all that was acknowledged.</summary>
internal sealed class ImmediateBackup(
    PartitionBackups backups, IReplicaCalls replicas, ObjectStoreOptions options, CancellationToken cancellation)
{
    private readonly NodeContext _node = backups.Node;
    private readonly BackupBarrier _barrier = new(backups, replicas, BarrierScope.Everything);
    private readonly PointWait _point = new(backups, replicas, options);
    private volatile BackupAnswer _progress = new() { Waiting = "the store has not answered yet" };

    /// <summary>Thread-safe.</summary>
    public BackupAnswer Progress => _progress;

    public BackupAnswer Run()
    {
        string? fault;
        try
        {
            bool hasNoOwnerYet = StoreKeys.LatestOwner(options.Store, cancellation) == 0;
            if (!hasNoOwnerYet) RequireOwner();
            _barrier.Await(options.CheckInterval, ShowProgress, cancellation);
            _point.Await(ShowProgress, cancellation);
            RequireOwner(); // If another cluster has restored from the store meanwhile, it ignores the objects written since.
            fault = FindFault();
        }
        catch (ObjectStoreException failure)
        {
            fault = failure.Message;
        }

        return Describe() with { Ended = true, Waiting = null, Fault = fault, Uncopied = [.. Uncopied().Order(StringComparer.Ordinal)] };
    }

    private void RequireOwner() => NodeBackup.RequireOwner(options.Store, _node.Metadata.Image.ClusterId, cancellation);

    /// <exception cref="ObjectStoreException">Another cluster has taken the store.</exception>
    private bool ShowProgress()
    {
        _progress = Describe();
        if (_node.ObjectStore is { Status.IsOwner: false }) RequireOwner();
        return true;
    }

    private BackupAnswer Describe() => new()
    {
        Partitions = _barrier.PartitionCount,
        PartitionsDone = _barrier.PartitionCount - _barrier.Pending.Count,
        // The remainder leaves out the jumps of earlier restores, whose offsets have no records.
        RecordsLeft = _barrier.Pending.Sum(mark => mark.OffsetsLeft % RecoveryGaps.Offsets),
        Waiting = _node.ObjectStore?.Status.Problem ?? FindObstacle(),
    };

    private string FindObstacle()
    {
        if (_barrier.AwaitsMetadata) return "no controller answers";
        return _barrier.Slowest is { } slowest ? $"{slowest.Name}: {slowest.Obstacle}" : _point.Obstacle;
    }

    private string? FindFault()
    {
        if (_barrier.LostObjects > 0) return $"objects are damaged or lost ({_barrier.LostObjects}); run chronik cluster verify";
        int topics = _node.Metadata.Image.Topics.Keys.Count(name => !TopicNames.IsInternal(name));
        bool copiesNothing = topics > 0 && Uncopied().Count() == topics;
        return copiesNothing ? "no topic is copied: all are excluded or paused" : null;
    }

    private IEnumerable<string> Uncopied() =>
        RemoteConfigs.Uncopied(_node.Metadata.Image, _node.Self, _node.Settings).Select(topic => topic.Name);
}
