using Chronik.Broker.Partitions;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Notices a cluster that was started from an old copy of its folders, by the controller's objects. <see cref="Reconciler"/> cannot see
/// the topics that such a cluster has forgotten.
/// </summary>
internal static class ControllerCheck
{
    /// <summary>True if the store has objects from this controller's future. Call it before the controller writes in its epoch.</summary>
    /// <param name="view">Of the metadata's log, in that epoch.</param>
    public static bool IsOutdated(IObjectStore store, int owner, Partition metadata, PartitionView view, CancellationToken cancellation)
    {
        long epoch = HighestNumber(StoreKeys.HeartbeatsOf(owner));
        long offset = HighestNumber(StoreKeys.ClustersOf(owner));
        // With other voters, a successor may have written them.
        bool isAlone = metadata.View is { IsLeader: true, Replicas.Count: 1 } now && now.Epoch == view.Epoch;
        return epoch == view.Epoch.Value || (isAlone && (epoch > view.Epoch.Value || offset > metadata.View.HighWatermark.Value));

        long HighestNumber(string prefix) =>
            store.List(prefix, cancellation).Select(found => StoreKeys.Number(found.Key[prefix.Length..].Split('-')[0])).Append(-1).Max();
    }
}
