using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups.Tests;

public enum GroupKind
{
    Consumer,

    /// <summary>A consumer group whose members are classic, except the first.</summary>
    Mixed,

    Share,

    Streams,
}

/// <summary>Numbered members of one group, which read 20 topics with two partitions for each member. They give work back at once.</summary>
internal sealed class LargeGroup
{
    private readonly GroupKind _kind;
    private readonly List<string> _topics = [.. Enumerable.Range(0, 20).Select(i => $"topic-{(char)('a' + i)}")];
    private readonly Dictionary<int, int> _epochs = [];
    private readonly Dictionary<int, int> _unanswered = []; // Members by the tokens of their requests.

    public LargeGroup(GroupKind kind, int size)
    {
        _kind = kind;

        // Each member of a share group gets all partitions, so more of them would make each member's own answer larger.
        int partitions = kind == GroupKind.Share ? 1 : size / 10;
        Rig.Config = GroupConfig.Default with { StreamsInitialRebalanceDelayMs = 0 };
        Rig.ChangeTopics(new Catalogue([.. _topics.Select(topic => (topic, partitions))]));
    }

    public GroupRig Rig { get; } = new();

    public void Join(int member) => Send(member, epoch: 0);

    /// <summary>A classic member joins again instead, because only that changes it.</summary>
    public void Beat(int member) => Send(member, _epochs[member]);

    public void Leave(int member) => Send(member, epoch: -1);

    /// <summary>Sends the requests of all these members during one write.</summary>
    public void AtOnce(Range members, Action<int> send)
    {
        Rig.HoldWrites = true;
        for (int member = members.Start.Value; member < members.End.Value; member++) send(member);
        Rig.HoldWrites = false;
        Rig.Commit();
        Hear();
        Assert.Empty(Rig.Open);
    }

    /// <summary>Lets the members send heartbeats until each has its target.</summary>
    public void Settle(Range members)
    {
        for (int round = 0; round < 3; round++)
        {
            Rig.Pass(1_000);
            AtOnce(members, Beat);
        }

        Assert.Equal("Stable", Rig.Get<ListGroupsResponse>(new ListGroupsRequest(), 5).Groups.Single().GroupState);
    }

    private void Send(int member, int epoch)
    {
        (IRequestMessage request, short version) = RequestOf(member, epoch);
        _unanswered.Add(Rig.Ask(request, version), member);
        if (!Rig.HoldWrites) Hear();
    }

    private (IRequestMessage, short) RequestOf(int member, int epoch)
    {
        string id = $"member-{member:D5}";
        if (_kind == GroupKind.Mixed && member > 0)
        {
            return epoch < 0
                ? (Requests.LeaveOf((id, null)), 5)
                : (Requests.JoinOf(id, session: 45_000, protocols: ("range", Requests.Subscription([.. _topics]))), Requests.JoinV);
        }

        List<string>? topics = epoch == 0 ? _topics : null;
        if (_kind == GroupKind.Share)
            return (new ShareGroupHeartbeatRequest { GroupId = "g", MemberId = id, MemberEpoch = epoch, SubscribedTopicNames = topics }, 1);
        if (_kind == GroupKind.Streams)
        {
            StreamsGroupHeartbeatRequest heartbeat = StreamsClient.JoinOf(id, process: id, new()
            {
                Subtopologies = [.. _topics.Select(topic => new StreamsGroupHeartbeatRequest.Subtopology
                {
                    SubtopologyId = topic,
                    SourceTopics = [topic],
                })],
            });
            heartbeat.MemberEpoch = epoch;
            if (epoch != 0) heartbeat.Topology = null;
            return (heartbeat, 0);
        }

        return (new ConsumerGroupHeartbeatRequest
        {
            GroupId = "g",
            MemberId = id,
            MemberEpoch = epoch,
            RebalanceTimeoutMs = 60_000,
            SubscribedTopicNames = topics,
            TopicPartitions = [],
        }, 1);
    }

    private void Hear()
    {
        foreach ((int token, int member) in _unanswered)
        {
            (short error, int epoch) = Rig.Answer(token) switch
            {
                ConsumerGroupHeartbeatResponse consumer => (consumer.ErrorCode, consumer.MemberEpoch),
                ShareGroupHeartbeatResponse share => (share.ErrorCode, share.MemberEpoch),
                StreamsGroupHeartbeatResponse streams => (streams.ErrorCode, streams.MemberEpoch),
                JoinGroupResponse join => (join.ErrorCode, join.GenerationId),
                var leave => (((LeaveGroupResponse)leave).Members.Single().ErrorCode, -1),
            };
            Assert.Equal(KafkaError.None, (KafkaError)error);
            _epochs[member] = epoch;
        }

        _unanswered.Clear();
        foreach (ShareOrder order in Rig.Orders.ToList())
            Rig.Step(() => Rig.Core.SharesOrdered(order.Id, [.. order.Partitions.Select(_ => new ShareAnswer())]));
        Rig.Orders.Clear();
    }
}
