using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups.Tests;

/// <summary>A client of the consumer protocol (KIP-848) that gives back what it must, at once.</summary>
internal sealed class ConsumerClient(GroupRig rig, string id, string? instance = null, string group = GroupRig.GroupName)
{
    public const short Version = 1;

    private bool _mustAcknowledge; // The coordinator does not know yet what the client owns.

    public string Id { get; } = id;

    public int Epoch { get; private set; }

    /// <summary>What the client reads.</summary>
    public SortedSet<string> Owned { get; private set; } = [];

    public string[] Topics { get; set; } = ["orders"];

    public string? Expression { get; set; }

    public string? Assignor { get; set; }

    public ConsumerGroupHeartbeatResponse? Last { get; private set; }

    /// <summary>Joins, or sends the next heartbeat.</summary>
    public KafkaError Beat() => Hear(rig.Get<ConsumerGroupHeartbeatResponse>(Epoch == 0 ? Joining() : Beating(), Version));

    public KafkaError Leave(int epoch = -1)
    {
        ConsumerGroupHeartbeatRequest request = Request(epoch);
        KafkaError error = (KafkaError)rig.Get<ConsumerGroupHeartbeatResponse>(request, Version).ErrorCode;
        Forget();
        return error;
    }

    /// <summary>The client has lost everything that it knew.</summary>
    public void Forget()
    {
        Epoch = 0;
        Owned = [];
        _mustAcknowledge = false;
    }

    public ConsumerGroupHeartbeatRequest Joining()
    {
        ConsumerGroupHeartbeatRequest request = Request(0);
        request.RebalanceTimeoutMs = 60_000;
        request.SubscribedTopicNames = [.. Topics];
        request.SubscribedTopicRegex = Expression;
        request.ServerAssignor = Assignor;
        request.TopicPartitions = [];
        return request;
    }

    /// <summary>Says what has changed since the last heartbeat, or everything.</summary>
    public ConsumerGroupHeartbeatRequest Beating(bool isFull = false)
    {
        ConsumerGroupHeartbeatRequest request = Request(Epoch);
        if (isFull)
        {
            request.RebalanceTimeoutMs = 60_000;
            request.SubscribedTopicNames = [.. Topics];
            request.SubscribedTopicRegex = Expression;
        }

        if (_mustAcknowledge || isFull) request.TopicPartitions = Partitions(Owned);
        return request;
    }

    public KafkaError Hear(ConsumerGroupHeartbeatResponse response)
    {
        Last = response;
        if (response.ErrorCode != 0)
        {
            if ((KafkaError)response.ErrorCode is KafkaError.FencedMemberEpoch or KafkaError.UnknownMemberId) Forget();
            return (KafkaError)response.ErrorCode;
        }

        Epoch = response.MemberEpoch;
        _mustAcknowledge = false;
        if (response.Assignment is null) return KafkaError.None;
        SortedSet<string> assigned =
            [.. response.Assignment.TopicPartitions.SelectMany(topic => topic.Partitions.Select(number => Name(topic.TopicId, number)))];
        _mustAcknowledge = !assigned.SetEquals(Owned);
        Owned = assigned;
        return KafkaError.None;
    }

    private ConsumerGroupHeartbeatRequest Request(int epoch) =>
        new() { GroupId = group, MemberId = Id, MemberEpoch = epoch, InstanceId = instance };

    private string Name(Guid topic, int partition) => $"{Catalogue.NameOf(new TopicId(topic))}-{partition}";

    private static List<ConsumerGroupHeartbeatRequest.TopicPartitionList> Partitions(IEnumerable<string> names) =>
    [
        .. names.GroupBy(name => name[..name.LastIndexOf('-')]).Select(topic => new ConsumerGroupHeartbeatRequest.TopicPartitionList
        {
            TopicId = Catalogue.IdOf(topic.Key).Value,
            Partitions = [.. topic.Select(name => int.Parse(name[(name.LastIndexOf('-') + 1)..]))],
        }),
    ];
}
