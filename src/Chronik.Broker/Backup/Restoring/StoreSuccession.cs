using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>
/// After a take-over, takes the store from the old cluster once that writes no heartbeats. If it does write one, the take-over may be
/// a trial with a copy of a folder. Then only 'chronik cluster restore' takes the store. So it is after a restart, which would forget that
/// heartbeat.
/// </summary>
internal sealed class StoreSuccession(NodeContext node, IObjectStore store, ObjectStoreOptions options)
{
    private (LastOwner Last, HashSet<string> Heartbeats, long Since)? _watched;
    private volatile bool _hasGivenUp = !node.Storage.Identity.IsTakingOver;

    public bool IsPossible => !_hasGivenUp && node.Level >= FeatureLevel.Recoverable;

    /// <summary>Call it regularly. True when it has taken the store.</summary>
    public bool TryTake(CancellationToken cancellation)
    {
        if (!IsPossible) return false;
        // A failed request begins the watch again, because the old cluster may not reach the store either.
        (LastOwner Last, HashSet<string> Heartbeats, long Since)? watched = _watched;
        _watched = null;
        LastOwner last = watched?.Last ?? LastOwner.Of(store, cancellation);
        HashSet<string> heartbeats = [.. store.List(StoreKeys.HeartbeatsOf(last.Number), cancellation).Select(found => found.Key)];
        (_, HashSet<string> known, long since) = watched ??= (last, heartbeats, node.Time.GetTimestamp());
        // Below level 6, a running cluster writes no heartbeats.
        _hasGivenUp = last.Owner.ClusterId != node.Storage.Identity.Predecessor || known.Count == 0 || !known.IsSupersetOf(heartbeats)
            || store.Exists(StoreKeys.Owner(last.Next), cancellation);
        _watched = watched;
        if (_hasGivenUp || node.Time.GetElapsedTime(since) < StoreHeartbeat.WatchedIntervals * options.HeartbeatInterval) return false;
        last.ReplaceAfterTakeOver(node.Storage.Identity.ClusterId, node.Level, options.Transfers, cancellation);
        return true;
    }
}
