using Chronik.Broker;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Gateway.Lookups;

/// <summary>Finds partitions by the names or ids that clients use, and returns Kafka's error when this node cannot serve one.</summary>
internal static class PartitionLookup
{
    public static (Partition? Partition, KafkaError Error) FindLocalPartition(this IBrokerNode node, string topic, int index)
    {
        // This node has the metadata log as a partition, but clients must not see it.
        if (topic == TopicNames.ClusterMetadata) return (null, KafkaError.UnknownTopicOrPartition);
        if (node.Find(new TopicPartition(topic, index)) is { } partition) return Check(node, partition);
        bool exists = Exists(node.Metadata.Topics.GetValueOrDefault(topic), index);
        return (null, exists ? KafkaError.NotLeaderOrFollower : KafkaError.UnknownTopicOrPartition);
    }

    public static (Partition? Partition, KafkaError Error) FindLocalPartition(this IBrokerNode node, TopicId topic, int index)
    {
        if (topic == TopicId.ClusterMetadata || !node.Metadata.TopicsById.TryGetValue(topic, out TopicImage? image))
            return (null, KafkaError.UnknownTopicId);
        if (node.Find(topic, index) is { } partition) return Check(node, partition);
        return (null, Exists(image, index) ? KafkaError.NotLeaderOrFollower : KafkaError.UnknownTopicOrPartition);
    }

    /// <summary>Null when the partition does not exist.</summary>
    public static PartitionLocation? Locate(this IBrokerNode node, string topic, int index) =>
        node.Metadata.Topics.TryGetValue(topic, out TopicImage? image) ? node.Locate(image.Id, index) : null;

    /// <summary>True for errors that come with the current leader (KIP-951), so that the client need not ask for metadata first.</summary>
    public static bool HintsAtLeader(KafkaError error) => error is KafkaError.NotLeaderOrFollower or KafkaError.FencedLeaderEpoch;

    /// <summary>Checks that this node leads, and that the client knows the current epoch.</summary>
    /// <param name="currentLeaderEpoch">The epoch that the client knows; -1 for none.</param>
    public static KafkaError CheckLeader(this PartitionView view, int currentLeaderEpoch)
    {
        KafkaError error = view.CheckEpoch(currentLeaderEpoch);
        return error != KafkaError.None || view.IsLeader ? error : KafkaError.NotLeaderOrFollower;
    }

    /// <summary>Checks that the client knows the current epoch.</summary>
    /// <param name="currentLeaderEpoch">The epoch that the client knows; -1 for none.</param>
    public static KafkaError CheckEpoch(this PartitionView view, int currentLeaderEpoch)
    {
        if (currentLeaderEpoch >= 0 && currentLeaderEpoch < view.Epoch.Value) return KafkaError.FencedLeaderEpoch;
        return currentLeaderEpoch > view.Epoch.Value ? KafkaError.UnknownLeaderEpoch : KafkaError.None;
    }

    private static bool Exists(TopicImage? topic, int index) => topic is not null && (uint)index < (uint)topic.Partitions.Length;

    private static (Partition?, KafkaError) Check(IBrokerNode node, Partition partition)
    {
        // The replica may be blocked, and would refuse the request only when it runs again.
        if (node.Fitness.IsStalled && IsLedElsewhere(node, partition.Id)) return (null, KafkaError.NotLeaderOrFollower);
        return partition.View.Failure is null ? (partition, KafkaError.None) : (null, KafkaError.KafkaStorageError);
    }

    private static bool IsLedElsewhere(IBrokerNode node, PartitionId id) =>
        node.Locate(id.Topic, id.Partition) is { Leader: { IsSome: true } leader } && leader != node.Id;
}
