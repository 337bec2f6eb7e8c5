using Chronik.Broker.Partitions;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Detects a cluster that was started from outdated data directories: the store then has newer heartbeats or descriptions than the
/// controller. <see cref="Reconciler"/> does the same for partitions, but cannot see the topics that such a cluster has forgotten.
/// </summary>
internal static class ControllerCheck
{
    /// <summary>True if the store is ahead of this controller. Call it before the controller writes in its epoch.</summary>
    /// <param name="view">The view of the metadata's log in that epoch.</param>
    public static bool IsOutdated(IObjectStore store, int owner, Partition metadata, PartitionView view, CancellationToken cancellation)
    {
        long epoch = HighestNumber(StoreKeys.HeartbeatsOf(owner));
        long offset = HighestNumber(StoreKeys.ClustersOf(owner));
        if (epoch == view.Epoch.Value) return true; // This controller has written nothing yet, so its epoch was used before.

        // With other voters, newer objects prove nothing: a successor may have written them.
        bool isOnlyVoter = metadata.View is { IsLeader: true, Replicas.Count: 1 } now && now.Epoch == view.Epoch;
        return isOnlyVoter && (epoch > view.Epoch.Value || offset > metadata.View.HighWatermark.Value);

        // After the prefix, a heartbeat's name begins with an epoch, and a description's with an offset. Returns -1 without objects.
        long HighestNumber(string prefix) =>
            store.List(prefix, cancellation).Select(found => StoreKeys.ParseNumber(found.Key[prefix.Length..].Split('-')[0]))
                .Append(-1).Max();
    }
}
