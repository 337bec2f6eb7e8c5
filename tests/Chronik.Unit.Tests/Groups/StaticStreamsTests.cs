using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups.Tests;

/// <summary>Static members of streams groups. Each test begins with two of them, which have two tasks each.</summary>
public sealed class StaticStreamsTests
{
    private readonly GroupRig _rig = new();
    private readonly StreamsClient _one;
    private readonly StreamsClient _two;

    public StaticStreamsTests()
    {
        _rig.ChangeTopics(new Catalogue(("orders", 4), ("store", 4), ("other", 4)));
        (_one, _two) = (Member("one", "a"), Member("two", "b"));
        Run(2, _one, _two);
    }

    [Fact]
    public void A_successor_gets_the_tasks_without_a_rebalance_also_from_another_coordinator()
    {
        StreamsClient next = Member("next", "a");
        Assert.Equal(KafkaError.UnreleasedInstanceId, next.Beat());
        GoAway("one");
        Assert.Equal(KafkaError.FencedMemberEpoch, _one.Beat());
        _rig.Restart();
        Run(2, _two, next);
        Assert.Equal(_one.Active, next.Active);
        Assert.Equal((_one.Epoch, _one.Epoch, 2), (next.Epoch, _two.Epoch, _two.Active.Count));
        Assert.Equal(KafkaError.FencedInstanceId, _one.Beat());
    }

    [Fact]
    public void Without_a_successor_the_tasks_move_when_the_session_ends()
    {
        GoAway("one");
        Run(8, _two);
        Assert.Equal(2, _two.Active.Count);
        Run(3, _two);
        Assert.Equal(4, _two.Active.Count);
    }

    [Theory]
    [InlineData("other", false)]
    [InlineData("store", true)]
    public void A_stopped_application_starts_anew_after_a_change_or_a_shutdown(string store, bool shutsDown)
    {
        GoAway("one", shutsDown);
        GoAway("two");
        StreamsClient next = Member("next", "a");
        next.Topology = StreamsClient.TopologyOf("orders", store);
        Run(2, next);
        Assert.Empty(next.Status);
        Assert.Equal(4, next.Active.Count);
    }

    private StreamsClient Member(string id, string instance) => new(_rig, id, instance) { Adds = beat => beat.InstanceId = instance };

    private void GoAway(string id, bool shutsDown = false) => Assert.Equal(-2, _rig.Get<StreamsGroupHeartbeatResponse>(
        new StreamsGroupHeartbeatRequest { GroupId = GroupRig.GroupName, MemberId = id, MemberEpoch = -2, ShutdownApplication = shutsDown },
        0).MemberEpoch);

    private void Run(int heartbeats, params StreamsClient[] members)
    {
        for (int i = 0; i < heartbeats; i++)
        {
            _rig.Pass(5_000);
            foreach (StreamsClient member in members) Assert.Equal(KafkaError.None, member.Beat());
        }
    }
}
