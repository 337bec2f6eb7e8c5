using Chronik.Protocol.Messages;
using static Chronik.Groups.Tests.Requests;
using Row = Chronik.Protocol.Messages.DescribeGroupsResponse.DescribedRebalance;

namespace Chronik.Groups.Tests;

/// <summary>What groups remember of their rebalances, and what counts as a storm.</summary>
public class RebalanceHistoryTests
{
    private readonly GroupRig _rig = new(new GroupLimits { InitialRebalanceDelayMs = 0, Memory = new GroupMemory(4 << 20) });
    private readonly RebalanceHistory _history = new("g");
    private long _nowMs;

    [Fact]
    public void A_classic_group_remembers_why_members_came_and_went()
    {
        (string[] ids, _) = _rig.Stable(2, rebalance: 5_000);
        JoinGroupRequest other = JoinOf(ids[1], rebalance: 5_000, protocols: ("range", Subscription("returns")));
        other.Reason = "new topics";
        _rig.Ask(other, JoinV);
        _rig.Pass(5_000);
        LeaveGroupRequest leave = LeaveOf((ids[1], null));
        leave.Members[0].Reason = "closing\n\u001b[2J\u202e";
        _rig.Get<LeaveGroupResponse>(leave, 5);
        Assert.Equal(
            [
                ("left", ids[1], "closing??[2J?"), ("missed the rebalance", ids[0], null), ("subscription changed", ids[1], "new topics"),
                ("joined", ids[1], null), ("joined", ids[0], null),
            ],
            Rows().Select(row => (row.Cause, row.MemberId, row.Reason)));
        Assert.All(Rows(), row => Assert.Equal(("c", "127.0.0.1"), (row.ClientId, row.ClientHost)));
        Assert.Empty(_rig.Describe().Rebalances);
    }

    [Fact]
    public void A_classic_member_that_falls_silent_has_an_expired_session()
    {
        _rig.Stable(1);
        _rig.Pass(10_000);
        Assert.Equal(["session expired", "joined"], Rows().Select(row => row.Cause));
    }

    [Fact]
    public void A_consumer_group_remembers_each_cause()
    {
        ConsumerClient one = new(_rig, "one");
        one.Beat();
        one.Topics = ["returns"];
        one.Hear(_rig.Get<ConsumerGroupHeartbeatResponse>(one.Beating(isFull: true), ConsumerClient.Version));
        _rig.ChangeTopics(new Catalogue(("orders", 4), ("returns", 3)));
        one.Beat();
        one.Leave();
        new ConsumerClient(_rig, "two").Beat();
        _rig.Pass(45_000);
        Assert.Equal(
            ["session expired two", "joined two", "left one", "topics changed ", "subscription changed one", "joined one"],
            Rows().Select(row => $"{row.Cause} {row.MemberId}"));
    }

    [Fact]
    public void Many_groups_with_long_texts_stay_within_their_memory()
    {
        for (int i = 0; i < 2_000; i++)
        {
            JoinGroupRequest join = JoinOf(instance: "i", group: $"g{i}");
            join.Reason = new string('r', 30_000);
            _rig.Ask(join, JoinV);
        }

        Assert.InRange(_rig.Limits.Memory.RebalanceBytes, 1, (4 << 20) / 16);
        Assert.Empty(Rows("g0"));
        Assert.Equal(200, Assert.Single(Rows("g1999")).Reason!.Length);
        _rig.Core.Abandon();
        Assert.Equal(0, _rig.Limits.Memory.RebalanceBytes);
    }

    [Fact]
    public void A_coordinator_keeps_a_few_histories_when_other_coordinators_have_used_up_the_room()
    {
        _rig.Limits.Memory.AddRebalances(4 << 20);
        for (int i = 0; i < 9; i++) _rig.Ask(JoinOf(instance: "i", group: $"g{i}"), JoinV);
        Assert.Equal([0, 1, 1, 1, 1, 1, 1, 1, 1], Enumerable.Range(0, 9).Select(i => Rows($"g{i}").Count));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void A_member_that_comes_back_again_and_again_is_named_within_a_minute(bool changesClient, bool changesHost)
    {
        Add(RebalanceCause.Joined, "calm", "calm", "other");
        for (int i = 0; i < 9; i++)
        {
            (string client, string host) = (changesClient ? $"restless-{i}" : "restless", changesHost ? $"h{i}" : "h");
            Add(RebalanceCause.Joined, $"m{i}", client, host);
            Add(RebalanceCause.Left, $"m{i}", client, host);
        }

        Assert.StartsWith("restless", _history.Storm(_nowMs)!.ClientId);
        Assert.Null(_history.Storm(_nowMs + 60_000));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(10, false)]
    [InlineData(50, false)]
    [InlineData(50, true)]
    public void A_deployment_is_no_storm_even_if_all_members_have_the_same_names(int atOnce, bool startsNewOnesFirst)
    {
        for (int i = 0; i < 50; i++) Add(RebalanceCause.Joined, $"old{i}", pauseMs: 100);
        foreach (int[] batch in Enumerable.Range(0, 50).Chunk(atOnce))
        {
            (string Cause, string Name)[] steps = [(RebalanceCause.Left, "old"), (RebalanceCause.Joined, "new")];
            if (startsNewOnesFirst) Array.Reverse(steps);
            foreach ((string cause, string name) in steps)
                foreach (int i in batch)
                    Assert.InRange(Add(cause, $"{name}{i}", pauseMs: 100).Repeats, 0, 1);

            // The second round of a cooperative rebalance.
            Add(RebalanceCause.JoinedAgain, "leader", pauseMs: 100);
            Assert.Null(_history.Storm(_nowMs));
        }
    }

    [Fact]
    public void A_job_that_runs_each_minute_is_no_storm_and_old_rebalances_are_dropped()
    {
        for (int i = 0; i < 100; i++)
        {
            Add(RebalanceCause.Joined, $"m{i}", pauseMs: 55_000);
            Add(RebalanceCause.Left, $"m{i}", pauseMs: 5_000);
        }

        Assert.Null(_history.Storm(_nowMs));
        Assert.Equal(RebalanceHistory.ShownMax, _history.NewestFirst.Count());
    }

    [Fact]
    public void A_member_that_asks_for_one_rebalance_after_the_other_is_a_storm()
    {
        for (int i = 0; i < 1_000; i++) Add(RebalanceCause.JoinedAgain, "m", pauseMs: 10);
        Assert.Equal(999, _history.Storm(_nowMs)!.Repeats);
        Assert.Equal(RebalanceHistory.KeptMax, _history.NewestFirst.Count());
    }

    [Theory]
    [InlineData(RebalanceCause.SubscriptionChanged)]
    [InlineData(RebalanceCause.JoinedAgain)]
    public void A_member_that_follows_new_topics_is_no_storm(string cause)
    {
        for (_nowMs = 0; _nowMs < 100_000; _nowMs += 3_000)
            _history.Add(new RebalanceEvent(cause, "m", "app", "h"), _nowMs, topicsChangedAtMs: _nowMs - 1_000);
        Assert.Null(_history.Storm(_nowMs));
    }

    [Theory]
    [InlineData(4_000, true)]
    [InlineData(10, false)] // They were started together, and have died together.
    public void A_client_whose_members_die_young_one_after_the_other_is_a_storm(int pauseMs, bool isStorm)
    {
        for (int i = 0; i < 10; i++) Add(RebalanceCause.Joined, $"m{i}", pauseMs: pauseMs);
        for (int i = 0; i < 10; i++) Add(RebalanceCause.SessionExpired, $"m{i}", pauseMs: 100);
        Assert.Equal(isStorm, _history.Storm(_nowMs) is not null);
    }

    private RebalanceEvent Add(string cause, string member, string client = "app", string host = "h", long pauseMs = 3_000)
    {
        _nowMs += pauseMs;
        return _history.Add(new RebalanceEvent(cause, member, client, host), _nowMs);
    }

    private List<Row> Rows(string group = GroupRig.GroupName) =>
        _rig.Get<DescribeGroupsResponse>(new DescribeGroupsRequest { Groups = [group], IncludeRebalances = true }, 5).Groups[0].Rebalances;
}
