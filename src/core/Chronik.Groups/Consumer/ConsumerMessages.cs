using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>Sets of partitions in the form of ConsumerGroupHeartbeat and ConsumerGroupDescribe.</summary>
internal static class ConsumerMessages
{
    public static ConsumerGroupHeartbeatResponse.MemberAssignment AssignmentOf(PartitionSet partitions) => new()
    {
        TopicPartitions = partitions.ByTopic((topic, numbers) =>
            new ConsumerGroupHeartbeatResponse.TopicPartitions { TopicId = topic, Partitions = numbers }),
    };

    /// <summary>Null when the client did not say, because nothing has changed.</summary>
    public static PartitionSet? OwnedBy(ConsumerGroupHeartbeatRequest heartbeat) => heartbeat.TopicPartitions is { } owned
        ? PartitionSet.From(
            owned.SelectMany(topic => topic.Partitions.Select(number => new PartitionId(new TopicId(topic.TopicId), number))))
        : null;

    public static ConsumerGroupDescribeResponse.Assignment Describe(PartitionSet partitions, ITopicCatalogue topics) => new()
    {
        TopicPartitions = partitions.ByTopic((topic, numbers) => new ConsumerGroupDescribeResponse.TopicPartitions
        {
            TopicId = topic,
            TopicName = topics.FindTopic(new TopicId(topic))?.Name ?? "",
            Partitions = numbers,
        }),
    };
}
