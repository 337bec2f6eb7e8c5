using System.Buffers.Binary;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>Subscriptions and assignments in the form that classic consumers exchange.</summary>
internal static class ClassicMessages
{
    /// <summary>Null when the bytes are not a subscription.</summary>
    public static ConsumerProtocolSubscription? ReadSubscription(ReadOnlyMemory<byte> bytes) => Read<ConsumerProtocolSubscription>(bytes);

    /// <summary>Null when the bytes are not an assignment, or have data for the assignor, which a consumer group would lose.</summary>
    public static PartitionSet? ReadAssignment(ReadOnlyMemory<byte> bytes, int epoch, ITopicCatalogue topics)
    {
        if (bytes.IsEmpty) return PartitionSet.Empty;
        if (Read<ConsumerProtocolAssignment>(bytes) is not { } assignment || assignment.UserData is { Length: > 0 }) return null;
        return PartitionSet.From(assignment.AssignedPartitions.SelectMany(topic => IdsOf(topic.Topic, topic.Partitions, topics)), epoch);
    }

    public static IEnumerable<string> TopicsOf(ReadOnlyMemory<byte> assignment) => assignment.IsEmpty
        ? []
        : Read<ConsumerProtocolAssignment>(assignment)?.AssignedPartitions.Select(topic => topic.Topic) ?? [];

    /// <summary>The partitions that a member had when it joined, without those of unknown topics.</summary>
    public static IEnumerable<PartitionId> OwnedBy(ConsumerProtocolSubscription subscription, ITopicCatalogue topics) =>
        subscription.OwnedPartitions.SelectMany(topic => IdsOf(topic.Topic, topic.Partitions, topics));

    /// <summary>Encodes a member's assignment in the version of its subscription. Both begin with their version.</summary>
    public static byte[] AssignmentOf(ConsumerMember member, ITopicCatalogue topics)
    {
        ConsumerProtocolAssignment assignment = new();
        foreach ((TopicId topic, ArraySegment<GrantedPartition> partitions) in member.Assigned.ByTopic())
        {
            if (topics.FindTopic(topic) is not { } known) continue;
            assignment.AssignedPartitions.Add(new ConsumerProtocolAssignment.TopicPartition
            {
                Topic = known.Name,
                Partitions = [.. partitions.Select(partition => partition.Id.Partition)],
            });
        }

        short subscriptionVersion = BinaryPrimitives.ReadInt16BigEndian(member.Classic!.Protocols[0].Metadata);
        short version = Math.Min(subscriptionVersion, ConsumerProtocolAssignment.MaxVersion);
        using KafkaWriter writer = new();
        writer.WriteInt16(version);
        assignment.Write(writer, version);
        return writer.ToArray();
    }

    private static IEnumerable<PartitionId> IdsOf(string topic, List<int> partitions, ITopicCatalogue topics) =>
        topics.FindTopic(topic) is { } known ? partitions.Select(partition => new PartitionId(known.Id, partition)) : [];

    /// <summary>Newer versions only add fields at the end, so they can be read as the newest known version.</summary>
    private static T? Read<T>(ReadOnlyMemory<byte> bytes)
        where T : class, IMessage<T>
    {
        try
        {
            KafkaReader reader = new(bytes);
            short version = reader.ReadInt16();
            return version < T.MinVersion ? null : T.Read(ref reader, Math.Min(version, T.MaxVersion));
        }
        catch (ProtocolException)
        {
            return null;
        }
    }
}
