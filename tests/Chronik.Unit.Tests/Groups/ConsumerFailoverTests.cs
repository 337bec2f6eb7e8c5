using Chronik.Model;
using Chronik.Protocol.Messages;
using static Chronik.Groups.Tests.Requests;

namespace Chronik.Groups.Tests;

/// <summary>Consumer groups whose coordinator moves, or whose log fails.</summary>
public sealed class ConsumerFailoverTests
{
    private readonly GroupRig _rig = new();

    [Fact]
    public void Sessions_begin_when_a_new_coordinator_knows_the_topics()
    {
        ConsumerClient one = new(_rig, "one");
        one.Beat();
        _rig.Restart(knowsTopics: false);
        _rig.Pass(60_000);
        Assert.Equal(KafkaError.CoordinatorLoadInProgress, one.Beat());
        _rig.ChangeTopics(_rig.Topics);
        _rig.Pass(5_000);
        Assert.Equal((KafkaError.None, 4), (one.Beat(), one.Owned.Count));
    }

    [Fact]
    public void A_commit_with_an_older_epoch_is_repeated_until_the_coordinator_knows_the_topics()
    {
        ConsumerClient one = new(_rig, "one");
        one.Beat();
        _rig.Pass(1_000);
        new ConsumerClient(_rig, "two") { Topics = ["returns"] }.Beat();
        one.Beat();
        _rig.Restart(knowsTopics: false);
        Assert.Equal(KafkaError.CoordinatorLoadInProgress, _rig.Commit(CommitOf(1, "one", one.Epoch - 1)));
        _rig.ChangeTopics(_rig.Topics);
        Assert.Equal(KafkaError.None, _rig.Commit(CommitOf(1, "one", one.Epoch - 1)));
    }

    [Fact]
    public void A_coordinator_whose_clock_is_behind_assigns_partitions()
    {
        new ConsumerClient(_rig, "one").Beat();
        _rig.SetClockBack(600_000);
        _rig.Restart();
        ConsumerClient two = new(_rig, "two") { Topics = ["returns"] };
        two.Beat();
        Assert.Equal(2, two.Owned.Count);
    }

    [Fact]
    public void A_write_that_is_in_the_log_counts_although_too_few_replicas_are_in_sync()
    {
        _rig.HoldWrites = true;
        _rig.Ask(new ConsumerClient(_rig, "one").Joining(), 1);
        _rig.Fail(KafkaError.NotEnoughReplicasAfterAppend);
        _rig.HoldWrites = false;
        new ConsumerClient(_rig, "two").Beat();
        _rig.Restart();
        ConsumerGroupDescribeResponse.DescribedGroup group =
            _rig.Get<ConsumerGroupDescribeResponse>(new ConsumerGroupDescribeRequest { GroupIds = ["g"] }, 1).Groups[0];
        Assert.Equal(4, group.Members.SelectMany(member => member.Assignment.TopicPartitions).Sum(topic => topic.Partitions.Count));
    }

    [Fact]
    public void A_member_that_misses_several_responses_keeps_its_partitions()
    {
        ConsumerClient one = new(_rig, "one");
        one.Beat();
        for (int i = 0; i < 3; i++)
        {
            _rig.Pass(1_000);
            new ConsumerClient(_rig, $"other{i}") { Topics = ["returns"] }.Beat();
            ConsumerGroupHeartbeatResponse lost = _rig.Get<ConsumerGroupHeartbeatResponse>(one.Beating(isFull: true), 1);
            Assert.Equal((0, one.Epoch + i + 1), (lost.ErrorCode, lost.MemberEpoch));
        }
    }

    [Fact]
    public void A_repeated_heartbeat_does_not_overtake_the_first_one()
    {
        ConsumerClient one = new(_rig, "one");
        ConsumerClient two = new(_rig, "two");
        _rig.Ask(one.Joining(), 1); // The answer with all partitions is lost.
        _rig.HoldWrites = true;
        foreach (string rack in (string[])["a", "b"]) // The second change waits for the next write.
        {
            ConsumerGroupHeartbeatRequest moved = one.Joining();
            moved.RackId = rack;
            _rig.Ask(moved, 1);
        }

        int join = _rig.Ask(two.Joining(), 1);
        _rig.Pass(1_000);
        _rig.CommitSome(1);
        int repeated = _rig.Ask(one.Joining(), 1);
        Assert.False(_rig.IsAnswered(repeated));
        _rig.Commit();
        one.Hear(_rig.Reply<ConsumerGroupHeartbeatResponse>(repeated));
        two.Hear(_rig.Reply<ConsumerGroupHeartbeatResponse>(join));
        Assert.Equal((2, 2), (one.Owned.Count, two.Owned.Count));
    }

    [Fact]
    public void A_classic_group_changes_its_kind_only_when_the_coordinator_knows_its_topics()
    {
        ClassicConsumer classic = new(_rig);
        for (int i = 0; i < 4; i++) classic.Turn();
        Catalogue all = _rig.Topics;
        _rig.ChangeTopics(new Catalogue(("returns", 2)));
        ConsumerClient consumer = new(_rig, "consumer");
        Assert.Equal(KafkaError.CoordinatorLoadInProgress, consumer.Beat());
        _rig.ChangeTopics(all);
        Assert.Equal((KafkaError.None, 0, 4), (consumer.Beat(), consumer.Owned.Count, classic.Owned.Count));
    }

    [Fact]
    public void A_member_that_waits_for_partitions_asks_soon_and_then_less_often()
    {
        ConsumerClient one = new(_rig, "one");
        ConsumerClient two = new(_rig, "two");
        one.Beat();
        Assert.Equal(5_000, one.Last!.HeartbeatIntervalMs);
        _rig.Pass(1_000);
        two.Beat();
        Assert.Equal(500, two.Last!.HeartbeatIntervalMs);
        _rig.Pass(16_000);
        two.Beat();
        Assert.Equal(2_000, two.Last.HeartbeatIntervalMs);
        one.Beat();
        one.Beat();
        two.Beat();
        Assert.Equal((2, 5_000), (two.Owned.Count, two.Last.HeartbeatIntervalMs));
    }
}
