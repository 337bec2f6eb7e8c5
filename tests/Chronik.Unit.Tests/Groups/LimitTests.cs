using System.Globalization;
using Chronik.Model;
using Chronik.Protocol.Messages;
using static Chronik.Groups.Tests.Requests;

namespace Chronik.Groups.Tests;

public class LimitTests
{
    private static readonly GroupLimits NoDelay = new() { InitialRebalanceDelayMs = 0 };

    [Fact]
    public void A_full_group_refuses_new_members()
    {
        GroupRig rig = new(NoDelay with { GroupSizeMax = 2 });
        (string[] ids, _) = rig.Stable(2);
        int token = rig.Ask(JoinOf(), JoinV);
        Assert.Equal(KafkaError.GroupMaxSizeReached, (KafkaError)rig.Reply<JoinGroupResponse>(token).ErrorCode);
        Assert.Contains("group.max.size = 2", rig.Refusal(token));
        Assert.Equal(KafkaError.None, rig.Join(out _, JoinOf(ids[1])));
    }

    [Fact]
    public void Near_the_limit_of_the_memory_new_groups_are_refused_and_at_the_limit_further_offsets()
    {
        MemoryAccount memory = new(100_000);
        GroupRig rig = new(NoDelay with { OffsetMemory = memory });
        rig.Commit(CommitOf(1));
        int groups = 0;
        while (rig.Commit(CommitOf(1, group: $"job {groups}")) == KafkaError.None) Assert.InRange(++groups, 0, 100);
        Assert.InRange(memory.Used, 80_000, 82_000);
        Assert.Contains("of 100000 bytes (chronik.limits.offset-memory)", rig.Refusal(rig.Ask(JoinOf(group: "job 1000"), JoinV)));

        int partitions = 1;
        while (rig.Commit(CommitOf(1, partition: partitions)) == KafkaError.None) Assert.InRange(++partitions, 0, 1_000);
        Assert.InRange(memory.Used, 99_000, 100_000);
        Assert.Equal(KafkaError.None, rig.Commit(CommitOf(2, metadata: "a short text")));
        Assert.Equal(KafkaError.CoordinatorNotAvailable, rig.Commit(CommitOf(3, metadata: new string('x', 4_000))));
    }

    [Theory]
    [InlineData("report-job-{0}")]
    [InlineData("report-job-c{0:x}7f-b1")]
    [InlineData("e{0:x}0a3c-77d1")]
    [InlineData("job{0}")]
    public void An_application_that_abandons_its_groups_locks_out_only_itself(string pattern)
    {
        GroupRig rig = new(NoDelay with { OffsetMemory = new MemoryAccount(1_000_000) });
        int groups = 0;
        while (rig.Commit(CommitOf(7, group: Name(groups))) == KafkaError.None) Assert.InRange(++groups, 0, 600);
        rig.Core.Abandon();
        rig.Restart();
        Assert.Contains("; those of the prefix '", rig.Refusal(rig.Ask(CommitOf(1, group: Name(groups)), 9)));
        Assert.Equal(KafkaError.None, rig.Commit(CommitOf(1, group: "report-daily-1")));
        Assert.Equal(KafkaError.None, rig.Commit(CommitOf(1, group: "s3-sink")));
        Assert.Equal(KafkaError.MemberIdRequired, rig.Join(out _, JoinOf(group: "billing")));
        Assert.Equal(KafkaError.None, new ConsumerClient(rig, "member", group: "shipping").Beat());
        Assert.Equal(7, rig.Fetch(Name(0)));

        string Name(int job) => string.Format(CultureInfo.InvariantCulture, pattern, job);
    }

    [Fact]
    public void A_user_who_abandons_groups_of_any_names_locks_out_no_other_user()
    {
        GroupRig rig = new(NoDelay with { OffsetMemory = new MemoryAccount(1_000_000) }) { User = "alice" };
        int groups = 0;
        while (rig.Commit(CommitOf(1, group: $"job-{groups}")) == KafkaError.None) Assert.InRange(++groups, 0, 600);
        Assert.Contains("; those of the user alice use ", rig.Refusal(rig.Ask(CommitOf(1, group: "another name"), 9)));
        rig.User = "bob";
        Assert.Equal(KafkaError.None, rig.Commit(CommitOf(1, group: $"job-{groups}")));

        // The log has no users, so the next coordinator knows the groups by their prefix.
        rig.Core.Abandon();
        rig.Restart();
        rig.User = "alice";
        Assert.Equal(KafkaError.CoordinatorNotAvailable, rig.Commit(CommitOf(1, group: $"job-{groups + 1}")));
    }

    [Fact]
    public void Offsets_beyond_the_limit_are_loaded_and_give_their_memory_back_when_they_expire()
    {
        MemoryAccount large = new(1 << 20);
        GroupRig rig = new(NoDelay with { OffsetMemory = large });
        for (int i = 0; i < 20; i++) rig.Commit(CommitOf(i, group: $"job {i}", metadata: "text"));
        long used = large.Used;
        rig.Core.Abandon();
        Assert.Equal(0, large.Used);

        MemoryAccount small = new(1_000);
        rig.Limits = NoDelay with { OffsetMemory = small };
        rig.Restart();
        Assert.Equal((used, 19), (small.Used, rig.Fetch("job 19")));
        Assert.Equal(KafkaError.None, rig.Commit(CommitOf(20, group: "job 19")));
        rig.Pass(rig.Limits.OffsetsRetentionMs + rig.Limits.OffsetsRetentionCheckMs);
        Assert.Equal((0, 0), (small.Used, rig.Core.OffsetCount));
    }

    [Fact]
    public void The_number_of_unused_member_ids_is_limited()
    {
        GroupRig rig = new(NoDelay with { PendingMembersMax = 1 });
        Assert.Equal(KafkaError.MemberIdRequired, rig.Join(out _, JoinOf()));
        int token = rig.Ask(JoinOf(), JoinV);
        Assert.Equal(KafkaError.CoordinatorNotAvailable, (KafkaError)rig.Reply<JoinGroupResponse>(token).ErrorCode);
        Assert.Contains("groups.max-pending-members = 1", rig.Refusal(token));
    }

    [Fact]
    public void The_number_of_groups_is_limited()
    {
        GroupRig rig = new(NoDelay with { GroupsMax = 1 });
        rig.Commit(CommitOf(1));
        int join = rig.Ask(JoinOf(group: "other"), JoinV);
        Assert.Equal(KafkaError.CoordinatorNotAvailable, (KafkaError)rig.Reply<JoinGroupResponse>(join).ErrorCode);
        Assert.Contains("groups.max-groups = 1", rig.Refusal(join));
        Assert.Equal(KafkaError.CoordinatorNotAvailable, rig.Commit(CommitOf(1, group: "other")));
        Assert.Equal(KafkaError.None, rig.Commit(CommitOf(2)));
    }

    [Fact]
    public void The_number_of_offsets_is_limited_but_existing_ones_can_change()
    {
        GroupRig rig = new(NoDelay with { OffsetsMax = 1 });
        Assert.Equal(KafkaError.None, rig.Commit(CommitOf(1)));
        int token = rig.Ask(CommitOf(1, partition: 1), 9);
        Assert.Equal(KafkaError.CoordinatorNotAvailable, rig.Reply<OffsetCommitResponse>(token).Code());
        Assert.Contains("groups.max-offsets = 1", rig.Refusal(token));
        Assert.Equal(KafkaError.None, rig.Commit(CommitOf(2)));
    }

    [Fact]
    public void The_number_of_uncommitted_writes_is_limited()
    {
        GroupRig rig = new(NoDelay with { WritesInFlightMax = 1 }) { HoldWrites = true };
        int first = rig.Ask(CommitOf(1), 9);
        int second = rig.Ask(CommitOf(2), 9);
        Assert.Equal(KafkaError.CoordinatorNotAvailable, rig.Reply<OffsetCommitResponse>(second).Code());
        Assert.Contains("groups.max-writes-in-flight = 1", rig.Refusal(second));
        rig.Commit();
        Assert.Equal(KafkaError.None, rig.Reply<OffsetCommitResponse>(first).Code());
    }

    [Fact]
    public void A_rebalance_timeout_beyond_the_limit_is_cut()
    {
        GroupRig rig = new(NoDelay with { RebalanceTimeoutMaxMs = 20_000 });
        (string[] ids, _) = rig.Stable(2, rebalance: int.MaxValue);
        int token = rig.Ask(JoinOf(ids[0], rebalance: int.MaxValue), JoinV);
        rig.Pass(20_000);
        Assert.True(rig.IsAnswered(token));
    }

    [Fact]
    public void A_rebalance_timeout_of_zero_or_less_does_no_harm()
    {
        GroupRig rig = new();
        rig.Join(out JoinGroupResponse only, JoinOf(instance: "i1", rebalance: 0));
        rig.Ask(SyncOf(only.MemberId, 1), SyncV);
        (string other, _) = rig.Enter(rebalance: 0);
        rig.Get<LeaveGroupResponse>(LeaveOf((other, null)), 5);
        rig.Pass(120_000);
        Assert.Equal("Empty", rig.StateOf());
    }

    [Fact]
    public void Member_metadata_is_limited_and_one_group_may_use_a_quarter()
    {
        GroupMemory memory = new(1 << 20);
        GroupRig rig = new(NoDelay with { Memory = memory });
        Assert.Equal(KafkaError.MemberIdRequired, rig.Join(out JoinGroupResponse first, Large()));
        Assert.Equal(KafkaError.None, rig.Join(out _, Large(first.MemberId)));
        Assert.InRange(memory.Bytes, 100_000, 110_000);
        rig.Ask(SyncOf(first.MemberId, 1), SyncV);
        Assert.Equal(KafkaError.MemberIdRequired, rig.Join(out JoinGroupResponse second, Large()));
        rig.Ask(Large(second.MemberId), JoinV);
        int token = rig.Ask(Large(), JoinV);
        Assert.Equal(KafkaError.GroupMaxSizeReached, (KafkaError)rig.Reply<JoinGroupResponse>(token).ErrorCode);
        Assert.Contains("chronik.groups.max-member-memory = 1048576", rig.Refusal(token));
        rig.Get<LeaveGroupResponse>(LeaveOf((first.MemberId, null), (second.MemberId, null)), 5);
        Assert.Equal(0, memory.Bytes);
    }

    [Fact]
    public void Growing_member_metadata_is_counted()
    {
        GroupMemory memory = new(1 << 20);
        GroupRig rig = new(NoDelay with { Memory = memory });
        (string[] ids, _) = rig.Stable(1);
        int token = rig.Ask(Large(ids[0], bytes: 300_000), JoinV);
        Assert.Equal(KafkaError.GroupMaxSizeReached, (KafkaError)rig.Reply<JoinGroupResponse>(token).ErrorCode);
        Assert.Equal(KafkaError.None, rig.Join(out _, JoinOf(ids[0])));
    }

    [Fact]
    public void Coordinators_share_and_release_the_memory_limit()
    {
        GroupMemory memory = new(400_000);
        GroupRig[] rigs = [.. Enumerable.Range(0, 5).Select(_ => new GroupRig(NoDelay with { Memory = memory }))];
        for (int i = 0; i < 4; i++)
        {
            rigs[i].Join(out JoinGroupResponse given, Large(bytes: 90_000));
            Assert.Equal(KafkaError.None, rigs[i].Join(out _, Large(given.MemberId, bytes: 90_000)));
        }

        int token = rigs[4].Ask(Large(bytes: 90_000), JoinV);
        Assert.Equal(KafkaError.CoordinatorNotAvailable, (KafkaError)rigs[4].Reply<JoinGroupResponse>(token).ErrorCode);
        Assert.Contains("chronik.groups.max-member-memory = 400000", rigs[4].Refusal(token));
        rigs[0].Core.Abandon();
        Assert.Equal(KafkaError.MemberIdRequired, rigs[4].Join(out _, Large(bytes: 90_000)));
        for (int i = 1; i < 4; i++) rigs[i].Core.Abandon();
        rigs[4].Core.Abandon();
        Assert.Equal(0, memory.Bytes);
    }

    [Fact]
    public void Too_large_assignments_are_refused()
    {
        GroupMemory memory = new(1 << 20);
        GroupRig rig = new(NoDelay with { Memory = memory });
        rig.Join(out JoinGroupResponse given, JoinOf());
        rig.Join(out JoinGroupResponse joined, JoinOf(given.MemberId));
        int token = rig.Ask(SyncOf(joined.MemberId, joined.GenerationId, (joined.MemberId, new byte[300_000])), SyncV);
        Assert.Equal(KafkaError.UnknownServerError, (KafkaError)rig.Reply<SyncGroupResponse>(token).ErrorCode);
        Assert.Contains("chronik.groups.max-member-memory = 1048576", rig.Refusal(token));
    }

    [Fact]
    public void A_restart_counts_what_the_log_holds()
    {
        GroupMemory memory = new(1 << 20);
        GroupRig rig = new(NoDelay with { Memory = memory });
        rig.Join(out JoinGroupResponse given, Large());
        rig.Join(out JoinGroupResponse joined, Large(given.MemberId));
        rig.Get<SyncGroupResponse>(SyncOf(joined.MemberId, joined.GenerationId), SyncV);
        long before = memory.Bytes;
        rig.Core.Abandon();
        Assert.Equal(0, memory.Bytes);
        rig.Restart();
        Assert.InRange(memory.Bytes, before - 200, before);
        rig.Core.Abandon();
        Assert.Equal(0, memory.Bytes);
    }

    private static JoinGroupRequest Large(string memberId = "", int bytes = 100_000) =>
        JoinOf(memberId, protocols: ("range", new byte[bytes]));
}
