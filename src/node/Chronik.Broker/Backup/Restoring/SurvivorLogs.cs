using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>Tells the plan of a take-over which objects the logs of the surviving node name. Thread-safe.</summary>
internal sealed class SurvivorLogs(NodeContext node, LocalPartitions partitions)
{
    /// <summary>False while a log may not show its last ranges yet. The plan is written only once, so it waits for them.</summary>
    public bool AreLoaded => node.Metadata.IsLoaded && StartingTopic is null;

    /// <summary>A topic that the plan waits for; null if there is none.</summary>
    public string? StartingTopic => node.Metadata.Image.Topics.Values.Where(HasCopy).FirstOrDefault(HasStartingReplica)?.Name;

    /// <summary>None if this node has no replica.</summary>
    public IEnumerable<RemoteRange> RangesOf(PartitionId id) => (partitions.Find(id)?.PublishedView.Remote ?? RemoteLog.Empty).Listed;

    private bool HasCopy(TopicImage topic) => RemoteConfigs.IsRemote(node.Metadata.Image, topic, node.Self, node.Settings);

    private bool HasStartingReplica(TopicImage topic) => topic.Partitions.Index().Any(
        partition => partition.Item.Replicas.Contains(node.Self) && IsStarting(new PartitionId(topic.Id, partition.Index)));

    /// <summary>A replica that has failed, or needs other nodes, may never be ready. It must not hold up the whole backup.</summary>
    private bool IsStarting(PartitionId id)
    {
        if (partitions.HasFailed(id)) return false;
        if (partitions.Find(id)?.PublishedView is not { } view) return true;
        return view is { IsLeader: false, Failure: null, Replicas: [var only] } && only == node.Self;
    }
}
