using Chronik.Broker.Partitions;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>After a take-over, makes this cluster the store's owner once the old cluster has written no heartbeat for a while.</summary>
/// <remarks>
/// A new heartbeat shows that the old cluster still runs, so the take-over may be only a trial. This class then gives up, and only 'chronik
/// cluster restore' takes the store. The node's identity keeps that verdict. Without one, a restart begins the watch again.
/// </remarks>
internal sealed class StoreSuccession(NodeContext node, LocalPartitions partitions, IObjectStore store, ObjectStoreOptions options)
{
    private readonly SurvivorLogs _logs = new(node, partitions);
    private Watch? _watch;
    private volatile bool _hasGivenUp = !node.Storage.Identity.MayTakeStore;

    public bool IsPossible => !_hasGivenUp;

    /// <summary>Call it regularly. True when it has taken the store.</summary>
    public bool TryTake(CancellationToken cancellation)
    {
        if (!IsPossible) return false;
        // A failed request begins the watch again, because the old cluster may not reach the store either.
        Watch? watch = _watch;
        _watch = null;
        LastOwner last = watch?.Last ?? LastOwner.ReadFrom(store, cancellation);
        HashSet<string> heartbeats = [.. store.List(StoreKeys.HeartbeatsOf(last.Number), cancellation).Select(found => found.Key)];
        watch ??= new Watch(last, heartbeats, node.Time.GetTimestamp());

        bool isOtherCluster = last.Owner.ClusterId != node.Storage.Identity.Predecessor;
        bool hasNewHeartbeat = !watch.Heartbeats.IsSupersetOf(heartbeats);
        // Below level 6, a running cluster writes no heartbeats.
        bool mayStillRun = watch.Heartbeats.Count == 0 || hasNewHeartbeat;
        _hasGivenUp = isOtherCluster || mayStillRun || store.Exists(StoreKeys.Owner(last.Next), cancellation);
        if (hasNewHeartbeat) node.Storage.Owner.LeaveStoreToPredecessor();
        _watch = watch;
        if (_hasGivenUp) return false;
        if (node.Time.GetElapsedTime(watch.Since) < StoreHeartbeat.WatchedIntervals * options.HeartbeatInterval) return false;
        if (!_logs.AreLoaded) return false;
        last.ReplaceAfterTakeOver(node.Storage.Identity.ClusterId, _logs, options.Transfers, cancellation);
        return true;
    }

    /// <summary>The store's owner and the keys of its heartbeats, at the timestamp when the watch began.</summary>
    private sealed record Watch(LastOwner Last, HashSet<string> Heartbeats, long Since);
}
