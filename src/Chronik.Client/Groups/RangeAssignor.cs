using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>
/// Distributes the partitions of each topic over the members that read it, like Kafka's "range" assignor. So a group can contain any Kafka
/// client.
/// </summary>
internal static class RangeAssignor
{
    /// <summary>The assignor's name in Kafka's protocol.</summary>
    public const string Name = "range";

    public static readonly byte[] Mark = [.. "chronik"u8];
    private const short Version = 0;

    /// <summary>The metadata that a member sends when it joins. The mark shows that it skips records that were resent for others.</summary>
    public static byte[] Subscribe(string topic) => Write(new ConsumerProtocolSubscription { Topics = [topic], UserData = Mark });

    public static IReadOnlyList<string> TopicsOf(IEnumerable<JoinGroupResponse.JoinGroupResponseMember> members) =>
        [.. members.SelectMany(member => SubscriptionOf(member.Metadata).Topics).Distinct()];

    /// <param name="members">All members, with the topics that they read.</param>
    /// <param name="partitions">The number of partitions of each existing topic.</param>
    public static List<SyncGroupRequest.SyncGroupRequestAssignment> Assign(
        IReadOnlyList<JoinGroupResponse.JoinGroupResponseMember> members, IReadOnlyDictionary<string, int> partitions)
    {
        Dictionary<string, List<ConsumerProtocolAssignment.TopicPartition>> shares = members.ToDictionary(
            member => member.MemberId, _ => new List<ConsumerProtocolAssignment.TopicPartition>());
        foreach ((string topic, int count) in partitions)
        {
            List<string> readers =
            [
                .. members.Where(member => SubscriptionOf(member.Metadata).Topics.Contains(topic))
                    .OrderBy(member => member.GroupInstanceId ?? member.MemberId, StringComparer.Ordinal).Select(member => member.MemberId),
            ];
            // Each reader gets equally many consecutive partitions, and the first readers get one more each for the remainder. For example,
            // 7 partitions and 3 readers give 0-2, 3-4 and 5-6.
            for (int i = 0; i < readers.Count; i++)
            {
                int first = i * (count / readers.Count) + Math.Min(i, count % readers.Count);
                int share = count / readers.Count + (i < count % readers.Count ? 1 : 0);
                if (share > 0) shares[readers[i]].Add(new() { Topic = topic, Partitions = [.. Enumerable.Range(first, share)] });
            }
        }

        return [.. shares.Select(share => new SyncGroupRequest.SyncGroupRequestAssignment
        {
            MemberId = share.Key,
            Assignment = Write(new ConsumerProtocolAssignment { AssignedPartitions = share.Value }),
        })];
    }

    public static IReadOnlyList<TopicPartition> PartitionsOf(ReadOnlyMemory<byte> assignment)
    {
        if (assignment.IsEmpty) return [];
        KafkaReader reader = new(assignment);
        return
        [
            .. ConsumerProtocolAssignment.Read(ref reader, VersionOf(ref reader, ConsumerProtocolAssignment.MaxVersion))
                .AssignedPartitions.SelectMany(share => share.Partitions.Select(partition => new TopicPartition(share.Topic, partition))),
        ];
    }

    public static ConsumerProtocolSubscription SubscriptionOf(ReadOnlyMemory<byte> metadata)
    {
        KafkaReader reader = new(metadata);
        return ConsumerProtocolSubscription.Read(ref reader, VersionOf(ref reader, ConsumerProtocolSubscription.MaxVersion));
    }

    // Newer versions only add fields at the end, so they can be read as the newest known version.
    private static short VersionOf(ref KafkaReader reader, short known) => Math.Min(reader.ReadInt16(), known);

    private static byte[] Write(IMessage message)
    {
        using KafkaWriter writer = new();
        writer.WriteInt16(Version);
        message.Write(writer, Version);
        return writer.ToArray();
    }
}
