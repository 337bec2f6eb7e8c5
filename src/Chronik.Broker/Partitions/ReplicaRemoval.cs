using Akka.Event;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Partitions;

/// <summary>Deletes the files of replicas, or sets them aside if they may have the only copy of committed records.</summary>
internal sealed class ReplicaRemoval(NodeStorage storage, ILoggingAdapter logger)
{
    private readonly Dictionary<PartitionId, string> _kept = []; // With their names for the log.
    private bool _isFirstReview = true;

    /// <summary>
    /// Returns those of the replicas outside the metadata that may not be deleted ones, because the cluster may have lost metadata. The
    /// doubt ends with a start that finds no such replica, so no crash ends it early.
    /// </summary>
    public List<PartitionId> Review(List<PartitionId> unlisted)
    {
        bool isFirst = _isFirstReview;
        _isFirstReview = false;
        if (unlisted.Count > 0) return storage.SetAside.HasMetadataToReview ? unlisted : [];
        if (isFirst) storage.SetAside.EndReview();
        return [];
    }

    /// <summary>Makes the next removal of a replica set its records aside.</summary>
    public void Keep(PartitionId partitionId, TopicPartition? name) => _kept[partitionId] = name?.ToString() ?? partitionId.ToString();

    public void Remove(PartitionId partitionId, Action<Exception?>? done = null)
    {
        if (!_kept.Remove(partitionId, out string? name))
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
