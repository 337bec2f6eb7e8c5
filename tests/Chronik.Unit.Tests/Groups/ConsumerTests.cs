using Chronik.Model;
using Chronik.Protocol.Messages;
using static Chronik.Groups.Tests.Requests;

namespace Chronik.Groups.Tests;

/// <summary>The consumer protocol (KIP-848).</summary>
public class ConsumerTests
{
    private readonly GroupRig _rig = new();

    [Fact]
    public void The_first_member_gets_everything_at_once()
    {
        ConsumerClient one = Client("one");
        Assert.Equal(KafkaError.None, one.Beat());
        Assert.Equal(["orders-0", "orders-1", "orders-2", "orders-3"], one.Owned);
        Assert.Equal((1, 5_000), (one.Epoch, one.Last!.HeartbeatIntervalMs));
        Assert.Equal("Stable", Describe().GroupState);
    }

    [Fact]
    public void A_heartbeat_without_changes_writes_nothing_and_names_no_assignment()
    {
        ConsumerClient one = Client("one");
        one.Beat();
        one.Beat();
        int written = _rig.Log.Count;
        Assert.Equal(KafkaError.None, one.Beat());
        Assert.Null(one.Last!.Assignment);
        Assert.Equal(written, _rig.Log.Count);
    }

    [Fact]
    public void A_partition_moves_only_after_its_owner_gave_it_back()
    {
        ConsumerClient one = Client("one");
        ConsumerClient two = Client("two");
        one.Beat();
        _rig.Pass(1_000);
        two.Beat();
        Assert.Empty(two.Owned);
        Assert.Equal("Reconciling", Describe().GroupState);
        one.Hear(_rig.Get<ConsumerGroupHeartbeatResponse>(one.Beating(), 1));
        Assert.Equal(2, one.Owned.Count);
        two.Beat();
        Assert.Empty(two.Owned); // The coordinator does not know yet that the owner has stopped reading.
        one.Beat();
        two.Beat();
        Assert.Equal(["orders-0", "orders-1", "orders-2", "orders-3"], one.Owned.Concat(two.Owned).Order());
        Assert.Equal(2, two.Owned.Count);
        Assert.Equal((2, 2, "Stable"), (one.Epoch, two.Epoch, Describe().GroupState));
    }

    [Fact]
    public void Assignments_wait_for_their_interval()
    {
        ConsumerClient one = Client("one");
        ConsumerClient two = Client("two");
        one.Beat();
        two.Beat();
        Assert.Equal((1, "Assigning"), (two.Epoch, Describe().GroupState));
        _rig.Pass(1_000);
        two.Beat();
        Assert.Equal(2, two.Epoch);
    }

    [Fact]
    public void A_heartbeat_counts_although_the_end_of_the_session_waits_for_a_write()
    {
        ConsumerClient one = Client("one");
        one.Beat();
        one.Beat();
        _rig.Pass(44_000);
        _rig.HoldWrites = true;
        _rig.Ask(Client("two").Joining(), ConsumerClient.Version);
        _rig.Pass(2_000);
        Assert.Equal(KafkaError.None, one.Beat());
        _rig.HoldWrites = false;
        _rig.Commit();
        Assert.Equal(KafkaError.None, one.Beat());
    }

    [Fact]
    public void A_member_that_does_not_revoke_in_time_is_fenced()
    {
        ConsumerClient one = Client("one");
        ConsumerClient two = Client("two");
        one.Beat();
        _rig.Pass(1_000);
        two.Beat();
        one.Hear(_rig.Get<ConsumerGroupHeartbeatResponse>(one.Beating(), 1));
        for (int i = 0; i < 6; i++)
        {
            _rig.Pass(10_000);
            ConsumerGroupHeartbeatRequest silent = new() { GroupId = "g", MemberId = "one", MemberEpoch = one.Epoch };
            one.Hear(_rig.Get<ConsumerGroupHeartbeatResponse>(silent, 1));
            two.Beat();
        }

        Assert.Equal(KafkaError.UnknownMemberId, (KafkaError)one.Last!.ErrorCode);
        Assert.Equal(4, two.Owned.Count);
    }

    [Fact]
    public void A_silent_member_loses_its_partitions_after_its_session()
    {
        ConsumerClient one = Client("one");
        one.Beat();
        _rig.Pass(44_000);
        Assert.Equal(KafkaError.None, one.Beat());
        _rig.Pass(46_000);
        Assert.Equal("Empty", Describe().GroupState);
        Assert.Equal(KafkaError.UnknownMemberId, one.Beat());
        Assert.Equal(KafkaError.None, one.Beat());
        Assert.Equal(4, one.Owned.Count);
    }

    [Fact]
    public void A_member_that_missed_a_response_may_repeat_its_request()
    {
        ConsumerClient one = Client("one");
        ConsumerClient two = Client("two");
        one.Beat();
        _rig.Pass(1_000);
        two.Beat();
        one.Beat();
        _rig.Get<ConsumerGroupHeartbeatResponse>(one.Beating(), 1); // Gives back, but does not hear of the new epoch.
        Assert.Equal(1, one.Epoch);
        Assert.Equal(KafkaError.None, one.Hear(_rig.Get<ConsumerGroupHeartbeatResponse>(one.Beating(isFull: true), 1)));
        Assert.Equal((2, 2), (one.Epoch, one.Owned.Count));
    }

    /// <summary>librdkafka drops a response that takes longer than the heartbeat interval, and then sends only what has changed.</summary>
    [Theory]
    [InlineData("one", 0)] // Tells the member to give partitions back.
    [InlineData("one", 1)] // Has the member's new epoch.
    [InlineData("two", 1)] // Has new partitions in the same epoch.
    [InlineData("one", 4)] // Has a new epoch for a member that said nothing.
    public void A_lost_response_is_repeated_although_the_client_does_not_ask_for_it(string loser, int lostRound)
    {
        ConsumerClient one = Client("one");
        ConsumerClient two = Client("two");
        one.Beat();
        one.Beat();
        _rig.Pass(1_000);
        two.Beat();
        for (int round = 0; round < 8; round++)
        {
            if (round == 4) _rig.ChangeTopics(new Catalogue(("orders", 6)));
            _rig.Pass(1_000);
            foreach (ConsumerClient client in (ConsumerClient[])[one, two])
            {
                ConsumerGroupHeartbeatResponse response = _rig.Get<ConsumerGroupHeartbeatResponse>(client.Beating(), 1);
                if (client.Id != loser || round != lostRound) Assert.Equal(KafkaError.None, client.Hear(response));
            }

            if (round == 3) Assert.Equal((2, 2), (one.Owned.Count, two.Owned.Count));
        }

        Assert.Equal((3, 3), (one.Owned.Count, two.Owned.Count));
        Assert.Null(one.Last!.Assignment ?? two.Last!.Assignment);
    }

    [Fact]
    public void Other_epochs_are_fenced()
    {
        ConsumerClient one = Client("one");
        one.Beat();
        ConsumerGroupHeartbeatRequest ahead = new() { GroupId = "g", MemberId = "one", MemberEpoch = 7 };
        Assert.Equal(KafkaError.FencedMemberEpoch, (KafkaError)_rig.Get<ConsumerGroupHeartbeatResponse>(ahead, 1).ErrorCode);
    }

    [Fact]
    public void A_member_that_comes_back_with_epoch_0_has_one_place()
    {
        ConsumerClient one = Client("one");
        one.Beat();
        one.Forget();
        Assert.Equal(KafkaError.None, one.Beat());
        Assert.Equal(4, one.Owned.Count);
        Assert.Single(Describe().Members);
    }

    [Fact]
    public void More_partitions_and_new_topics_reach_the_members()
    {
        ConsumerClient one = Client("one");
        one.Topics = ["orders", "later"];
        one.Beat();
        Assert.Equal(4, one.Owned.Count);
        _rig.ChangeTopics(new Catalogue(("orders", 5), ("later", 1)));
        _rig.Pass(1_000);
        one.Beat();
        Assert.Equal(6, one.Owned.Count);
        _rig.ChangeTopics(new Catalogue(("orders", 5)));
        _rig.Pass(1_000);
        one.Beat();
        Assert.Equal(5, one.Owned.Count);
    }

    [Fact]
    public void A_restart_restores_members_targets_and_owners()
    {
        ConsumerClient one = Client("one");
        ConsumerClient two = Client("two");
        one.Beat();
        _rig.Pass(1_000);
        two.Beat();
        one.Beat();
        ConsumerGroupDescribeResponse.DescribedGroup before = Describe();
        _rig.Restart();
        Assert.Equivalent(before, Describe());
        _rig.Compact();
        _rig.Restart();
        Assert.Equivalent(before, Describe());
        one.Beat();
        two.Beat();
        Assert.Equal(2, two.Owned.Count);
    }

    [Fact]
    public void A_failed_write_changes_nothing()
    {
        ConsumerClient one = Client("one");
        _rig.HoldWrites = true;
        int join = _rig.Ask(one.Joining(), 1);
        _rig.Fail(KafkaError.NotEnoughReplicas);
        Assert.Equal(KafkaError.CoordinatorNotAvailable, one.Hear(_rig.Reply<ConsumerGroupHeartbeatResponse>(join)));
        Assert.Equal(0, _rig.Core.GroupCount);
        _rig.HoldWrites = false;
        Assert.Equal(KafkaError.None, one.Beat());
        Assert.Equal(1, one.Epoch);
    }

    [Fact]
    public void A_thousand_members_that_join_at_once_cost_two_writes()
    {
        _rig.HoldWrites = true;
        List<int> joins = [];
        for (int i = 0; i < 1_000; i++) joins.Add(_rig.Ask(Client($"m{i}").Joining(), 1));
        Assert.Single(_rig.Held);
        _rig.CommitSome(1);
        Assert.Single(_rig.Held);
        _rig.CommitSome(1);
        Assert.All(joins, join => Assert.Equal(0, _rig.Reply<ConsumerGroupHeartbeatResponse>(join).ErrorCode));
        Assert.Equal(1_000, Describe().Members.Count);
    }

    [Fact]
    public void Commits_need_the_members_epoch_or_a_partition_that_it_kept()
    {
        ConsumerClient one = Client("one");
        ConsumerClient two = Client("two");
        one.Beat();
        _rig.Pass(1_000);
        two.Beat();
        one.Beat();
        one.Beat();
        Assert.Equal(2, one.Epoch);
        int kept = int.Parse(one.Owned.First()["orders-".Length..]);
        int lost = Enumerable.Range(0, 4).First(number => !one.Owned.Contains($"orders-{number}"));
        Assert.Equal(KafkaError.None, _rig.Commit(CommitOf(5, "one", 2, partition: kept)));
        Assert.Equal(KafkaError.None, _rig.Commit(CommitOf(6, "one", 1, partition: kept)));
        Assert.Equal(KafkaError.StaleMemberEpoch, _rig.Commit(CommitOf(7, "one", 1, partition: lost)));
        Assert.Equal(KafkaError.StaleMemberEpoch, _rig.Commit(CommitOf(7, "one", 3, partition: kept)));
        Assert.Equal(KafkaError.UnknownMemberId, _rig.Commit(CommitOf(7, "three", 2, partition: kept)));
        Assert.Equal(6, _rig.Fetch(partition: kept));
    }

    [Fact]
    public void Reads_need_a_known_member_but_not_its_newest_epoch()
    {
        ConsumerClient one = Client("one");
        one.Beat();
        Assert.Equal(KafkaError.None, Read("one", 0));
        Assert.Equal(KafkaError.StaleMemberEpoch, Read("one", 2));
        Assert.Equal(KafkaError.UnknownMemberId, Read("two", 1));

        KafkaError Read(string memberId, int epoch)
        {
            OffsetFetchRequest request = FetchOf();
            (request.Groups[0].MemberId, request.Groups[0].MemberEpoch) = (memberId, epoch);
            return (KafkaError)_rig.Get<OffsetFetchResponse>(request, 9).Groups[0].ErrorCode;
        }
    }

    [Fact]
    public void Wrong_requests_are_refused_and_leave_no_group()
    {
        Assert.Equal(KafkaError.InvalidRequest, Refused(request => request.MemberId = ""));
        Assert.Equal(KafkaError.InvalidRequest, Refused(request => request.RebalanceTimeoutMs = -1));
        Assert.Equal(KafkaError.InvalidRequest, Refused(request => request.TopicPartitions = null));
        Assert.Equal(KafkaError.InvalidRequest, Refused(request => request.SubscribedTopicNames = null));
        Assert.Equal(KafkaError.InvalidRequest, Refused(request => request.MemberEpoch = -2));
        Assert.Equal(KafkaError.UnsupportedAssignor, Refused(request => request.ServerAssignor = "sticky"));
        Assert.Equal(KafkaError.UnknownMemberId, Refused(request => request.MemberEpoch = 1));
        Assert.Equal(0, _rig.Core.GroupCount);

        KafkaError Refused(Action<ConsumerGroupHeartbeatRequest> change)
        {
            ConsumerGroupHeartbeatRequest request = Client("one").Joining();
            change(request);
            return (KafkaError)_rig.Get<ConsumerGroupHeartbeatResponse>(request, 1).ErrorCode;
        }
    }

    [Fact]
    public void An_empty_group_changes_its_type_and_keeps_its_offsets()
    {
        (string[] ids, int generation) = _rig.Stable(1);
        _rig.Commit(CommitOf(5, ids[0], generation));
        ConsumerClient one = Client("one");
        Assert.Equal(KafkaError.GroupIdNotFound, one.Beat());
        _rig.Get<LeaveGroupResponse>(LeaveOf((ids[0], null)), 5);
        Assert.Equal(KafkaError.None, one.Beat());
        Assert.Equal(5, _rig.Fetch());
        _rig.Restart();
        Assert.Single(Describe().Members);
        Assert.Equal(5, _rig.Fetch());
        Assert.Equal("consumer", Listed().GroupType);
    }

    [Fact]
    public void An_empty_group_can_be_deleted()
    {
        ConsumerClient one = Client("one");
        one.Beat();
        Assert.Equal(KafkaError.NonEmptyGroup, Delete());
        Assert.Equal(KafkaError.None, one.Leave());
        Assert.Equal(KafkaError.None, Delete());
        Assert.Equal(0, _rig.Core.GroupCount);
        _rig.Restart();
        Assert.Equal(0, _rig.Core.GroupCount);

        KafkaError Delete() =>
            (KafkaError)_rig.Get<DeleteGroupsResponse>(new DeleteGroupsRequest { GroupsNames = ["g"] }, 2).Results[0].ErrorCode;
    }

    private ConsumerClient Client(string id) => new(_rig, id);

    private ListGroupsResponse.ListedGroup Listed() => _rig.Get<ListGroupsResponse>(new ListGroupsRequest(), 5).Groups.Single();

    private ConsumerGroupDescribeResponse.DescribedGroup Describe() =>
        _rig.Get<ConsumerGroupDescribeResponse>(new ConsumerGroupDescribeRequest { GroupIds = ["g"] }, 1).Groups.Single();
}
