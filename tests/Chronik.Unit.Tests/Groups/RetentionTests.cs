using Chronik.Model;
using Chronik.Protocol.Messages;
using static Chronik.Groups.Tests.Requests;

namespace Chronik.Groups.Tests;

public class RetentionTests
{
    private const long Day = 86_400_000;
    private const long Hour = 3_600_000;

    private static readonly GroupLimits Hourly =
        new() { OffsetsRetentionMs = Hour, OffsetsRetentionCheckMs = 5_000, InitialRebalanceDelayMs = 0 };

    [Fact]
    public void Offsets_without_members_expire_a_week_after_their_commit()
    {
        GroupRig rig = new();
        rig.Commit(CommitOf(1));
        rig.Pass(4 * Day);
        rig.Commit(CommitOf(2, partition: 1));
        rig.Pass((3 * Day) + 600_000);
        Assert.Equal(-1, rig.Fetch());
        Assert.Equal(2, rig.Fetch(partition: 1));
        rig.Pass(4 * Day);
        Assert.Equal(0, rig.Core.GroupCount);
        rig.Restart();
        Assert.Equal(0, rig.Core.GroupCount);
    }

    [Theory]
    [InlineData("consumer")]
    [InlineData("streams")]
    public void Old_offsets_count_from_the_leaving_of_the_last_member_also_after_a_restart(string type)
    {
        GroupRig rig = new(Hourly);
        rig.Commit(CommitOf(1));
        StayAndLeave(rig, type);
        rig.Pass(Hour / 2);
        rig.Restart();
        rig.Pass((Hour / 2) - 1);
        Assert.Equal(1, rig.Fetch());
        rig.Pass(Hourly.OffsetsRetentionCheckMs + 1);
        Assert.Equal(-1, rig.Fetch());
    }

    [Fact]
    public void Old_offsets_stay_while_the_topics_of_a_new_members_pattern_are_not_known()
    {
        GroupRig rig = new(Hourly);
        rig.Commit(CommitOf(1));
        StayAndLeave(rig, "consumer");
        Assert.Equal(KafkaError.None, new ConsumerClient(rig, "next") { Topics = [], Expression = "ord.*" }.Beat());
        rig.Pass(Hourly.OffsetsRetentionCheckMs);
        Assert.Equal(1, rig.Fetch());
    }

    [Fact]
    public void Old_offsets_stay_while_a_member_of_another_type_begins_to_join()
    {
        GroupRig rig = new(Hourly);
        rig.Commit(CommitOf(1));
        StayAndLeave(rig, "consumer");
        Assert.Equal(KafkaError.MemberIdRequired, rig.Join(out _, JoinOf()));
        rig.Pass(Hour / 2);
        Assert.Equal(1, rig.Fetch());
    }

    [Fact]
    public void An_offset_that_an_operator_sets_in_an_empty_group_gets_the_whole_retention()
    {
        GroupRig rig = new(Hourly);
        (string[] ids, int generation) = rig.Stable(1);
        rig.Commit(CommitOf(1, ids[0], generation));
        rig.Get<LeaveGroupResponse>(LeaveOf((ids[0], null)), 5);
        rig.Pass(Hour - 1);
        rig.Commit(CommitOf(2));
        rig.Pass(Hour - 1);
        Assert.Equal(2, rig.Fetch());
    }

    [Fact]
    public void Offsets_expire_a_week_after_the_last_member_has_left()
    {
        GroupRig rig = new();
        (string[] ids, int generation) = rig.Stable(1);
        rig.Commit(CommitOf(1, ids[0], generation));
        for (int i = 0; i < 9_000; i++)
        {
            rig.Pass(9_000);
            rig.Beat(ids[0], generation);
        }

        rig.Get<LeaveGroupResponse>(LeaveOf((ids[0], null)), 5);
        rig.Pass((7 * Day) - 1);
        Assert.Equal(1, rig.Fetch());
        rig.Pass(600_001);
        Assert.Equal(-1, rig.Fetch());
        Assert.Equal(0, rig.Core.GroupCount);
    }

    [Fact]
    public void A_stable_group_loses_old_offsets_of_topics_that_it_no_longer_reads_only()
    {
        GroupRig rig = new(new GroupLimits { InitialRebalanceDelayMs = 0, OffsetsRetentionMs = 60_000, OffsetsRetentionCheckMs = 10_000 });
        (string[] ids, int generation) = rig.Stable(1);
        rig.Commit(CommitOf(1, ids[0], generation));
        rig.Commit(CommitOf(2, ids[0], generation, topic: "returns"));
        for (int i = 0; i < 20; i++)
        {
            rig.Pass(5_000);
            rig.Beat(ids[0], generation);
        }

        Assert.Equal(1, rig.Fetch());
        Assert.Equal(-1, rig.Fetch(topic: "returns"));
    }

    [Fact]
    public void An_offset_with_its_own_retention_expires_after_it()
    {
        GroupRig rig = new();
        OffsetCommitRequest request = CommitOf(1);
        request.RetentionTimeMs = 1_000_000;
        rig.Commit(request, 4);
        rig.Restart();
        rig.Pass(600_000);
        Assert.Equal(1, rig.Fetch());
        rig.Pass(600_000);
        Assert.Equal(-1, rig.Fetch());
    }

    [Fact]
    public void An_offset_does_not_expire_while_the_clock_may_be_ahead()
    {
        GroupRig rig = new(new GroupLimits { OffsetsRetentionMs = 60_000, OffsetsRetentionCheckMs = 10_000 });
        rig.Commit(CommitOf(1));
        rig.Core.LimitExpiry(() => 0);
        rig.Pass(100_000);
        Assert.Equal(1, rig.Fetch());
        rig.Core.LimitExpiry(() => long.MaxValue);
        rig.Pass(10_000);
        Assert.Equal(-1, rig.Fetch());
    }

    [Fact]
    public void An_offset_with_a_pending_commit_does_not_expire()
    {
        GroupRig rig = new(new GroupLimits { OffsetsRetentionMs = 60_000, OffsetsRetentionCheckMs = 10_000 });
        rig.Commit(CommitOf(1));
        rig.Pass(59_000);
        rig.HoldWrites = true;
        rig.Ask(CommitOf(2), 9);
        rig.Pass(20_000);
        rig.Commit();
        Assert.Equal(2, rig.Fetch());
    }

    [Fact]
    public void An_empty_group_without_offsets_is_deleted_at_the_next_check()
    {
        GroupRig rig = new();
        (string[] ids, _) = rig.Stable(1);
        rig.Get<LeaveGroupResponse>(LeaveOf((ids[0], null)), 5);
        Assert.Equal(1, rig.Core.GroupCount);
        rig.Pass(600_000);
        Assert.Equal(0, rig.Core.GroupCount);
        Assert.Equal(KafkaError.UnknownMemberId, rig.Join(out _, JoinOf(ids[0])));
    }

    /// <summary>A member reads the topic for longer than the retention, and commits nothing.</summary>
    private static void StayAndLeave(GroupRig rig, string type)
    {
        ConsumerClient consumer = new(rig, "one");
        StreamsClient streams = new(rig, "one", "process");
        for (long end = rig.Now + (2 * Hour); rig.Now < end; rig.Pass(20_000))
            Assert.Equal(KafkaError.None, type == "streams" ? streams.Beat() : consumer.Beat());
        Assert.Equal(KafkaError.None, type == "streams" ? streams.Leave() : consumer.Leave());
    }
}
