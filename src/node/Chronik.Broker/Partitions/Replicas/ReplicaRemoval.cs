using Akka.Event;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Partitions;

/// <summary>Deletes the files of replicas, or sets them aside if all other nodes may lack their committed records.</summary>
internal sealed class ReplicaRemoval(NodeStorage storage, ILoggingAdapter logger)
{
    private readonly Dictionary<PartitionId, string> _toSetAside = []; // With their names for the log.
    private bool _isFirstReview = true;

    /// <summary>
    /// Takes the replicas that the metadata do not list, and returns those to set aside: all of them if the cluster may have lost metadata,
    /// otherwise the forgotten ones.
    /// </summary>
    /// <remarks>
    /// The storage remembers such a possible loss as a pending review. This method ends the review if its first call after the node's start
    /// finds no unlisted replica. A later call must not end it, because a crash could still interrupt the setting aside.
    /// </remarks>
    public List<PartitionId> FindReplicasToSetAside(List<PartitionId> unlisted, Func<PartitionId, bool> isForgotten)
    {
        bool isFirst = _isFirstReview;
        _isFirstReview = false;
        if (unlisted.Count > 0) return storage.SetAside.HasMetadataToReview ? unlisted : [.. unlisted.Where(isForgotten)];
        if (isFirst) storage.SetAside.EndReview();
        return [];
    }

    /// <summary>Makes the next removal of a replica set its records aside.</summary>
    public void SetAsideOnRemoval(PartitionId partitionId, TopicPartition? name) =>
        _toSetAside[partitionId] = name?.ToString() ?? partitionId.ToString();

    public void Remove(PartitionId partitionId, Action<Exception?>? done = null)
    {
        if (!_toSetAside.Remove(partitionId, out string? name))
        {
            storage.DeleteGroup(partitionId, done);
            return;
        }

        storage.SetGroupAside(
            partitionId,
            folder => logger.Error("{0} may have committed records that the cluster has lost: its log is set aside in {1}", name, folder),
            failure =>
            {
                if (failure is not null) logger.Error("{0} could not be set aside, so its files stay: {1}", name, failure.Message);
                done?.Invoke(failure);
            });
    }

    public void Log(RecordsReplaced replaced) => logger.Warning(
        "{0}: the leader lacks this replica's last records: {1}. They were never committed, unless a node was started from an old folder",
        replaced.Name, replaced.Outcome);
}
