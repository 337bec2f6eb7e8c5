using Chronik.Model;
using Chronik.Protocol.Messages;
using static Chronik.Groups.Tests.Requests;

namespace Chronik.Groups.Tests;

/// <summary>Static members and transactional offsets in the consumer protocol.</summary>
public class StaticConsumerTests
{
    private readonly GroupRig _rig = new(new GroupLimits { GroupSizeMax = 2, InitialRebalanceDelayMs = 0 });

    [Fact]
    public void A_static_member_finds_its_partitions_again_even_in_a_full_group()
    {
        ConsumerClient one = new(_rig, "one", "i");
        ConsumerClient other = new(_rig, "other");
        Share(one, other);
        string[] before = [.. one.Owned];
        int epoch = one.Epoch;
        Assert.Equal(KafkaError.None, one.Leave(-2));
        _rig.Pass(2_000);
        other.Beat();
        Assert.Equal(2, other.Owned.Count);
        ConsumerClient next = new(_rig, "next", "i");
        Assert.Equal(KafkaError.None, next.Beat());
        Assert.Equal(before, next.Owned);
        Assert.Equal(epoch, next.Epoch);
        Assert.Equal(KafkaError.GroupMaxSizeReached, new ConsumerClient(_rig, "third").Beat());
    }

    [Fact]
    public void A_static_member_that_left_loses_its_partitions_after_its_session()
    {
        ConsumerClient one = new(_rig, "one", "i");
        ConsumerClient other = new(_rig, "other");
        Share(one, other);
        one.Leave(-2);
        for (int i = 0; i < 5; i++)
        {
            _rig.Pass(10_000);
            other.Beat();
        }

        Assert.Equal(4, other.Owned.Count);
    }

    [Fact]
    public void A_late_heartbeat_does_not_bring_back_a_static_member_that_left()
    {
        ConsumerClient one = new(_rig, "one", "i");
        one.Beat();
        one.Beat();
        ConsumerGroupHeartbeatRequest late = one.Beating();
        Share(one, new ConsumerClient(_rig, "other"));
        one.Leave(-2);
        Assert.Equal(KafkaError.FencedMemberEpoch, (KafkaError)_rig.Get<ConsumerGroupHeartbeatResponse>(late, 1).ErrorCode);
        Assert.Equal(KafkaError.None, new ConsumerClient(_rig, "next", "i").Beat());
    }

    [Fact]
    public void An_instance_belongs_to_one_member_at_a_time()
    {
        ConsumerClient one = new(_rig, "one", "i");
        one.Beat();
        Assert.Equal(KafkaError.UnreleasedInstanceId, new ConsumerClient(_rig, "two", "i").Beat());
        ConsumerGroupHeartbeatRequest beat = new() { GroupId = "g", MemberId = "two", InstanceId = "i", MemberEpoch = 1 };
        Assert.Equal(KafkaError.FencedInstanceId, (KafkaError)_rig.Get<ConsumerGroupHeartbeatResponse>(beat, 1).ErrorCode);
        Assert.Equal(KafkaError.None, one.Leave());
        Assert.Equal(KafkaError.None, new ConsumerClient(_rig, "two", "i").Beat());
    }

    [Fact]
    public void Offsets_in_a_transaction_need_the_members_epoch()
    {
        ConsumerClient one = new(_rig, "one");
        one.Beat();
        Assert.Equal(KafkaError.IllegalGeneration, Commit("one", 2));
        Assert.Equal(KafkaError.UnknownMemberId, Commit("two", 1));
        Assert.Equal(KafkaError.None, Commit("one", 1));
        Assert.Equal(-1, _rig.Fetch());
        _rig.End(9, isCommit: true);
        Assert.Equal(7, _rig.Fetch());

        KafkaError Commit(string memberId, int epoch)
        {
            TxnOffsetCommitRequest request = new()
            {
                TransactionalId = "t",
                GroupId = "g",
                ProducerId = 9,
                MemberId = memberId,
                GenerationId = epoch,
                Topics = [new() { Name = "orders", Partitions = [new() { CommittedOffset = 7 }] }],
            };
            return (KafkaError)_rig.Get<TxnOffsetCommitResponse>(request, 3).Topics[0].Partitions[0].ErrorCode;
        }
    }

    [Fact]
    public void An_empty_group_becomes_a_classic_one_and_keeps_its_offsets()
    {
        ConsumerClient one = new(_rig, "one");
        one.Beat();
        _rig.Commit(CommitOf(5, "one", 1));
        one.Leave();
        Assert.Equal(KafkaError.UnknownMemberId, _rig.Join(out _, JoinOf("stranger")));
        _rig.Stable(1);
        _rig.Restart();
        Assert.Equal("Stable", _rig.StateOf());
        Assert.Equal(5, _rig.Fetch());
        Assert.Equal(KafkaError.GroupIdNotFound, one.Beat());
    }

    private void Share(ConsumerClient one, ConsumerClient other)
    {
        one.Beat();
        _rig.Pass(1_000);
        other.Beat();
        one.Beat();
        one.Beat();
        other.Beat();
        Assert.Equal((2, 2), (one.Owned.Count, other.Owned.Count));
    }
}
