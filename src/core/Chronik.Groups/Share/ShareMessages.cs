using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>Partitions of which leaders have begun or ended to deliver records to a share group.</summary>
internal sealed record SharesChanged(PartitionSet Initialized, PartitionSet Ended);

/// <summary>Partitions were added to the topics of a share group.</summary>
internal sealed record PartitionsAdded;

/// <summary>Sets of partitions in the form of ShareGroupHeartbeat and ShareGroupDescribe.</summary>
internal static class ShareMessages
{
    public static ShareGroupHeartbeatResponse.MemberAssignment AssignmentOf(PartitionSet partitions) => new()
    {
        TopicPartitions = partitions.ByTopic((topic, numbers) =>
            new ShareGroupHeartbeatResponse.TopicPartitions { TopicId = topic, Partitions = numbers }),
    };

    public static ShareGroupDescribeResponse.Assignment Describe(PartitionSet partitions, Model.ITopicCatalogue topics) => new()
    {
        TopicPartitions = partitions.ByTopic((topic, numbers) => new ShareGroupDescribeResponse.TopicPartitions
        {
            TopicId = topic,
            TopicName = topics.FindTopic(new Model.TopicId(topic))?.Name ?? "",
            Partitions = numbers,
        }),
    };
}
