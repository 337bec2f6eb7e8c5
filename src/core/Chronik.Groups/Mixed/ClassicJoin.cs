using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>The JoinGroup of a classic member, as a consumer group takes it: a full heartbeat.</summary>
internal sealed record ClassicJoin(ConsumerGroupHeartbeatRequest Heartbeat, ClassicClient Client)
{
    /// <summary>
    /// JoinGroup has no epoch, so the heartbeat gets one: 0 may add a new member, while this positive epoch requires that the group knows
    /// the member already.
    /// </summary>
    private const int KnownEpoch = 1;

    /// <summary>Null when the client is not a consumer, or its subscription cannot be read.</summary>
    public static ClassicJoin? From(JoinAttempt join, ITopicCatalogue topics)
    {
        JoinGroupRequest request = join.Request;
        if (request.ProtocolType != ConsumerSubscription.ProtocolType || join.Protocols.Count == 0) return null;
        if (ClassicMessages.ReadSubscription(join.Protocols[0].Metadata) is not { } subscription) return null;
        ConsumerGroupHeartbeatRequest heartbeat = new()
        {
            GroupId = request.GroupId,
            MemberId = request.MemberId,
            MemberEpoch = request.GroupInstanceId is not null && request.MemberId.Length > 0 ? KnownEpoch : 0,
            InstanceId = request.GroupInstanceId,
            RackId = subscription.RackId,
            RebalanceTimeoutMs = join.RebalanceTimeoutMs,
            SubscribedTopicNames = subscription.Topics,
            SubscribedTopicRegex = "",
            TopicPartitions = PartitionSet.From(ClassicMessages.OwnedBy(subscription, topics)).ByTopic((topic, numbers) =>
                new ConsumerGroupHeartbeatRequest.TopicPartitionList { TopicId = topic, Partitions = numbers }),
        };
        return new ClassicJoin(heartbeat, new ClassicClient(request.SessionTimeoutMs, join.Protocols));
    }
}
