using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups.Tests;

/// <summary>Share groups (KIP-932), as their coordinator sees them. The test plays the leaders of partitions.</summary>
public class ShareGroupTests
{
    private readonly GroupRig _rig = new();

    [Fact]
    public void Members_get_partitions_once_the_leaders_have_begun()
    {
        Beat("one", 0, out ShareGroupHeartbeatResponse joined);
        Assert.Empty(joined.Assignment!.TopicPartitions);
        ShareOrder order = Answer();
        Assert.Equal((ShareOrderKind.Begin, 4, SharePlace.Latest), (order.Kind, order.Partitions.Count, order.Partitions[0].SinceMs));
        Beat("one", joined.MemberEpoch, out ShareGroupHeartbeatResponse next);
        Assert.Equal([0, 1, 2, 3], Assert.Single(next.Assignment!.TopicPartitions).Partitions);
        Beat("one", next.MemberEpoch, out ShareGroupHeartbeatResponse later);
        Assert.Null(later.Assignment);
        Assert.True(joined.HeartbeatIntervalMs < later.HeartbeatIntervalMs);
    }

    [Fact]
    public void Members_hear_that_a_partition_has_too_many_groups_and_go_on_once_it_has_room()
    {
        Beat("one", 0, out ShareGroupHeartbeatResponse joined);
        Answer(order => order.Partitions.Select((_, i) => new ShareAnswer(i == 2 ? KafkaError.GroupMaxSizeReached : KafkaError.None)));
        Assert.Equal(KafkaError.GroupMaxSizeReached, Beat("one", joined.MemberEpoch, out ShareGroupHeartbeatResponse refused));
        Assert.StartsWith("orders-2 has 1000 share groups", refused.ErrorMessage);
        Assert.Equal(KafkaError.None, Beat("one", -1, out _));

        _rig.Pass(1_000);
        Answer();
        Join("two");
        _rig.Pass(1_000);
        Assert.Equal([0, 1, 2, 3], Assignment("two"));
    }

    [Fact]
    public void A_new_group_hears_of_a_leaders_lack_of_memory_until_another_leader_has_taken_it()
    {
        Beat("one", 0, out ShareGroupHeartbeatResponse joined);
        Assert.True(Answer(order => order.Partitions.Select(_ => new ShareAnswer(KafkaError.PolicyViolation))).IsNewGroup);
        Assert.Equal(KafkaError.GroupMaxSizeReached, Beat("one", joined.MemberEpoch, out ShareGroupHeartbeatResponse refused));
        Assert.Contains("80 % of chronik.limits.share-memory on the leader of orders-0", refused.ErrorMessage);

        _rig.Pass(1_000);
        Answer(order => order.Partitions.Select((_, i) => new ShareAnswer(i == 0 ? KafkaError.None : KafkaError.PolicyViolation)));
        Assert.Equal(KafkaError.None, Beat("one", joined.MemberEpoch, out _));
        _rig.Pass(1_000);
        Assert.False(Answer().IsNewGroup);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_group_that_all_leaders_refuse_ends_with_its_members(bool changesCoordinator)
    {
        Beat("one", 0, out _);
        Answer(Refuse);
        Beat("one", -1, out _);
        if (changesCoordinator) _rig.Restart();
        _rig.Pass(1_000);
        Answer(Refuse);
        _rig.Pass(TimeSpan.MillisecondsPerHour);
        Assert.Empty(_rig.Orders);
        Assert.Equal(KafkaError.GroupIdNotFound, (KafkaError)Describe().ErrorCode);

        static IEnumerable<ShareAnswer> Refuse(ShareOrder order) =>
            order.Partitions.Select(_ => new ShareAnswer(KafkaError.PolicyViolation));
    }

    [Fact]
    public void A_group_whose_members_come_back_is_not_new()
    {
        Beat("one", 0, out _);
        Answer();
        Beat("one", -1, out _);
        Beat("two", 0, out _);
        Assert.False(Answer().IsNewGroup);
    }

    [Fact]
    public void A_further_member_gets_all_partitions_with_its_first_heartbeat()
    {
        Join("one");
        Assert.Equal([0, 1, 2, 3], Assignment("two"));
        Assert.Equal([0, 1, 2, 3], Assignment("one"));
    }

    [Fact]
    public void Leaders_that_do_not_answer_are_asked_again()
    {
        Beat("one", 0, out _);
        Answer(order => order.Partitions.Select((_, i) => new ShareAnswer(i == 0 ? KafkaError.LeaderNotAvailable : KafkaError.None)));
        Assert.Equal([1, 2, 3], Assignment("one"));
        _rig.Pass(1_000);
        Assert.Equal(0, Assert.Single(Answer().Partitions).Partition.Partition);
        _rig.Pass(1_000);
        Assert.Equal([0, 1, 2, 3], Assignment("one"));
    }

    [Fact]
    public void A_group_misses_no_record_of_partitions_that_are_added_to_its_topic()
    {
        Join("one");
        _rig.ChangeTopics(new Catalogue(("orders", 5), ("returns", 2)));
        Assignment("one");
        SharePlace added = Assert.Single(Answer().Partitions);
        Assert.Equal((4, SharePlace.Earliest), (added.Partition.Partition, added.SinceMs));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_group_without_heartbeats_keeps_the_jobs_of_added_partitions(bool hasLeft)
    {
        Join("one");
        if (hasLeft) Beat("one", -1, out _);
        _rig.ChangeTopics(new Catalogue(("orders", 5), ("returns", 3)));
        _rig.Pass(1);
        SharePlace added = Assert.Single(Answer().Partitions);
        Assert.Equal((4, SharePlace.Earliest), (added.Partition.Partition, added.SinceMs));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Partitions_that_are_added_during_an_admin_request_are_adopted_unless_it_deletes_their_topic(bool deletes)
    {
        Join("one");
        Beat("one", -1, out _);
        _rig.Ask(
            deletes
                ? new DeleteShareGroupOffsetsRequest { GroupId = "g", Topics = [new() { TopicName = "orders" }] }
                : new AlterShareGroupOffsetsRequest { GroupId = "g", Topics = [new() { TopicName = "orders", Partitions = [new()] }] },
            0);
        _rig.ChangeTopics(new Catalogue(("orders", 5), ("returns", 3)));
        Assert.Equal(deletes ? ShareOrderKind.Delete : ShareOrderKind.Reset, Answer().Kind);
        _rig.Pass(1);
        Assert.Equal(deletes ? [] : [4], _rig.Orders.SelectMany(order => order.Partitions).Select(place => place.Partition.Partition));
    }

    [Fact]
    public void Added_partitions_begin_at_their_start_also_when_their_leaders_answer_late()
    {
        Join("one");
        _rig.ChangeTopics(new Catalogue(("orders", 40), ("returns", 2)));
        Assignment("one");
        Answer(order => order.Partitions.Select(_ => new ShareAnswer(KafkaError.LeaderNotAvailable)));
        Beat("one", -1, out _);
        Beat("one", 0, out _);
        ShareOrder order = Answer();
        Assert.Equal(40, order.Partitions.Count);
        Assert.Equal(36, order.Partitions.Count(one => one.SinceMs == SharePlace.Earliest));
    }

    [Fact]
    public void A_group_goes_on_after_a_restart_of_its_coordinator()
    {
        Join("one");
        Join("two");
        _rig.Pass(1_000);
        int[] before = Assignment("one");
        _rig.Compact();
        _rig.Restart();
        Assert.Equal(before, Assignment("one"));
        Assert.Equal(2, Describe().Members.Count);
    }

    /// <summary>A cluster that is restored from the object store has the group, but its partitions do not.</summary>
    [Fact]
    public void A_new_coordinator_asks_the_leaders_again_while_the_members_read()
    {
        Join("one");
        _rig.Restart();
        int written = _rig.Log.Count;
        Answer(order => order.Partitions.Select((_, i) => new ShareAnswer(i == 2 ? KafkaError.LeaderNotAvailable : KafkaError.None)));
        _rig.Pass(1_000);
        ShareOrder again = Answer();
        Assert.Equal((ShareOrderKind.Begin, 2), (again.Kind, again.Partitions.Single().Partition.Partition));
        _rig.Pass(20_000);
        Assert.Empty(_rig.Orders);
        Assert.Equal(written, _rig.Log.Count);
    }

    [Fact]
    public void A_new_coordinator_knows_that_a_late_partition_of_a_new_topic_was_not_added()
    {
        Beat("one", 0, out _);
        Answer(order => order.Partitions.Select((_, i) => new ShareAnswer(i == 0 ? KafkaError.LeaderNotAvailable : KafkaError.None)));
        _rig.Restart();
        Assert.Equal(SharePlace.Latest, Answer().Partitions.Single(one => one.Partition.Partition == 0).SinceMs);
    }

    [Fact]
    public void A_new_coordinator_knows_which_partitions_were_added()
    {
        Join("one");
        Beat("one", -1, out _);
        _rig.ChangeTopics(new Catalogue(("orders", 5), ("returns", 2)));
        Beat("one", 0, out _);
        _rig.Orders.Clear();
        _rig.Restart();
        Assert.Equal([4], Answer().Partitions.Where(one => one.SinceMs == SharePlace.Earliest).Select(one => one.Partition.Partition));
    }

    [Fact]
    public void Answers_of_leaders_count_although_a_write_is_on_its_way()
    {
        Beat("one", 0, out _);
        _rig.HoldWrites = true;
        _rig.Ask(new ShareGroupHeartbeatRequest { GroupId = "g", MemberId = "two", SubscribedTopicNames = ["orders"] }, 1);
        Answer();
        _rig.HoldWrites = false;
        _rig.Commit();
        Assert.Equal(4, Assignment("one").Length);
    }

    [Theory]
    [InlineData(ApiKey.DeleteGroups)]
    [InlineData(ApiKey.DeleteShareGroupOffsets)]
    [InlineData(ApiKey.AlterShareGroupOffsets)]
    internal void A_member_joins_only_after_the_leaders_have_carried_out_an_admin_request(ApiKey api)
    {
        Join("one");
        Beat("one", -1, out _);
        int token = _rig.Ask(
            api switch
            {
                ApiKey.DeleteGroups => new DeleteGroupsRequest { GroupsNames = ["g"] },
                ApiKey.DeleteShareGroupOffsets =>
                    new DeleteShareGroupOffsetsRequest { GroupId = "g", Topics = [new() { TopicName = "orders" }] },
                _ => new AlterShareGroupOffsetsRequest { GroupId = "g", Topics = [new() { TopicName = "orders", Partitions = [new()] }] },
            },
            0);
        Assert.Equal(KafkaError.CoordinatorLoadInProgress, Beat("two", 0, out _));
        Assert.Equal(KafkaError.CoordinatorLoadInProgress, Delete());
        Answer();
        Assert.True(_rig.IsAnswered(token));
        if (_rig.Answer(token) is DeleteGroupsResponse deleted) Assert.Equal(0, deleted.Results[0].ErrorCode);
        Assert.Equal(KafkaError.None, Beat("two", 0, out _));
    }

    [Fact]
    public void No_leader_is_told_to_begin_while_the_group_is_being_deleted()
    {
        Beat("one", 0, out _);
        _rig.Orders.Clear();
        Beat("one", -1, out _);
        _rig.Ask(new DeleteGroupsRequest { GroupsNames = ["g"] }, 2);
        _rig.Pass(20_000);
        Assert.Equal(ShareOrderKind.Delete, Answer().Kind);
    }

    [Fact]
    public void A_coordinator_without_the_topics_does_not_deny_a_group()
    {
        Join("one");
        Beat("one", -1, out _);
        _rig.Restart(knowsTopics: false);
        DeleteShareGroupOffsetsRequest delete = new() { GroupId = "g" };
        Assert.Equal((short)KafkaError.CoordinatorLoadInProgress, _rig.Get<DeleteShareGroupOffsetsResponse>(delete, 0).ErrorCode);
        Assert.Equal((short)KafkaError.CoordinatorLoadInProgress, Describe().ErrorCode);
        Assert.Equal(KafkaError.CoordinatorLoadInProgress, Delete());
    }

    [Fact]
    public void A_lost_response_does_no_harm_and_an_old_epoch_is_fenced()
    {
        Join("one");
        int epoch = Describe().Members[0].MemberEpoch;
        Join("two");
        _rig.Pass(1_000);
        Assert.Equal(KafkaError.None, Beat("one", epoch, out ShareGroupHeartbeatResponse lost));
        Assert.Equal(KafkaError.None, Beat("one", epoch, out ShareGroupHeartbeatResponse again));
        Assert.Equal(lost.MemberEpoch, again.MemberEpoch);
        Assert.Equal(lost.Assignment!.TopicPartitions[0].Partitions, again.Assignment!.TopicPartitions[0].Partitions);
        Assert.Equal(KafkaError.FencedMemberEpoch, Beat("one", epoch + 7, out _));
        Assert.Equal(KafkaError.UnknownMemberId, Beat("nobody", 3, out _));
    }

    [Fact]
    public void Silent_members_lose_their_partitions()
    {
        Join("one");
        Join("two");
        for (int i = 0; i < 6; i++)
        {
            _rig.Pass(10_000);
            Assignment("one");
        }

        Assert.Equal([0, 1, 2, 3], Assignment("one"));
        Assert.Equal("one", Assert.Single(Describe().Members).MemberId);
    }

    [Fact]
    public void A_deleted_group_is_forgotten_by_the_leaders_first()
    {
        Join("one");
        Assert.Equal(KafkaError.NonEmptyGroup, Delete());
        Beat("one", -1, out _);
        int token = _rig.Ask(new DeleteGroupsRequest { GroupsNames = ["g"] }, 2);
        Answer(order => order.Partitions.Select((_, i) => new ShareAnswer(i == 0 ? KafkaError.LeaderNotAvailable : KafkaError.None)));
        Assert.Equal((short)KafkaError.LeaderNotAvailable, _rig.Reply<DeleteGroupsResponse>(token).Results[0].ErrorCode);
        Assert.Equal("Empty", Describe().GroupState);
        token = _rig.Ask(new DeleteGroupsRequest { GroupsNames = ["g"] }, 2);
        Assert.Equal(ShareOrderKind.Delete, Answer().Kind);
        Assert.Equal(0, _rig.Reply<DeleteGroupsResponse>(token).Results[0].ErrorCode);
        _rig.Restart();
        Assert.Equal((short)KafkaError.GroupIdNotFound, Describe().ErrorCode);
    }

    /// <summary>A leader may have forgotten the group, when its deletion did not succeed everywhere.</summary>
    [Fact]
    public void An_empty_group_stays_and_asks_the_leaders_again_when_it_is_used()
    {
        Join("one");
        Beat("one", -1, out _);
        _rig.Pass(30L * 86_400_000);
        Assert.Equal("Empty", Describe().GroupState);
        Beat("one", 0, out _);
        Assert.Equal((ShareOrderKind.Begin, 4), Answer() is var order ? (order.Kind, order.Partitions.Count) : default);
    }

    [Fact]
    public void An_empty_group_ends_with_its_topics()
    {
        Join("one");
        Beat("one", -1, out _);
        _rig.ChangeTopics(new Catalogue(("returns", 2)));
        _rig.Pass(86_400_000);
        Assert.Equal((short)KafkaError.GroupIdNotFound, Describe().ErrorCode);
    }

    [Fact]
    public void Administrators_change_where_an_empty_group_begins()
    {
        Join("one");
        AlterShareGroupOffsetsRequest alter = new()
        {
            GroupId = "g",
            Topics = [new() { TopicName = "returns", Partitions = [new() { PartitionIndex = 1, StartOffset = 7 }] }],
        };
        Assert.Equal((short)KafkaError.NonEmptyGroup, _rig.Get<AlterShareGroupOffsetsResponse>(alter, 0).ErrorCode);
        Beat("one", -1, out _);
        int token = _rig.Ask(alter, 0);
        ShareOrder reset = Answer();
        Assert.Equal((ShareOrderKind.Reset, 7), (reset.Kind, reset.Partitions[0].Offset));
        Assert.Equal(0, _rig.Reply<AlterShareGroupOffsetsResponse>(token).Responses[0].Partitions[0].ErrorCode);
        token = _rig.Ask(new DescribeShareGroupOffsetsRequest { Groups = [new() { GroupId = "g", Topics = null }] }, 1);
        Answer(order => order.Partitions.Select(one => new ShareAnswer(KafkaError.None, one.Partition.Partition, Epoch: 3, Open: 9)));
        DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup described =
            _rig.Reply<DescribeShareGroupOffsetsResponse>(token).Groups[0];
        Assert.Equal(["orders", "returns"], described.Topics.Select(topic => topic.TopicName).Order());
        DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponsePartition returned =
            Assert.Single(described.Topics.Find(topic => topic.TopicName == "returns")!.Partitions);
        Assert.Equal((1, 1, 9), (returned.PartitionIndex, returned.StartOffset, returned.Lag));

        token = _rig.Ask(new DeleteShareGroupOffsetsRequest { GroupId = "g", Topics = [new() { TopicName = "orders" }] }, 0);
        Assert.Equal((ShareOrderKind.Delete, 4), Answer() is var gone ? (gone.Kind, gone.Partitions.Count) : default);
        Assert.Equal(0, _rig.Reply<DeleteShareGroupOffsetsResponse>(token).Responses[0].ErrorCode);
    }

    [Fact]
    public void Administrators_say_where_a_new_group_begins()
    {
        DescribeShareGroupOffsetsRequest describe = new() { Groups = [new() { GroupId = "g", Topics = null }] };
        Assert.Equal(0, _rig.Get<DescribeShareGroupOffsetsResponse>(describe, 1).Groups[0].ErrorCode);
        int token = _rig.Ask(
            new AlterShareGroupOffsetsRequest { GroupId = "g", Topics = [new() { TopicName = "orders", Partitions = [new()] }] }, 0);
        Assert.Equal(ShareOrderKind.Reset, Answer().Kind);
        Assert.Equal(0, _rig.Reply<AlterShareGroupOffsetsResponse>(token).ErrorCode);
        _rig.Restart();
        Assert.Equal("Empty", Describe().GroupState);
        DeleteShareGroupOffsetsRequest unread = new() { GroupId = "g", Topics = [new() { TopicName = "returns" }] };
        Assert.Equal(
            (short)KafkaError.UnknownTopicOrPartition, _rig.Get<DeleteShareGroupOffsetsResponse>(unread, 0).Responses[0].ErrorCode);
    }

    [Fact]
    public void While_a_group_without_members_writes_administrators_are_asked_to_retry()
    {
        AlterShareGroupOffsetsRequest alter = new() { GroupId = "g", Topics = [new() { TopicName = "orders", Partitions = [new()] }] };
        DeleteShareGroupOffsetsRequest forget = new() { GroupId = "g", Topics = [new() { TopicName = "orders" }] };
        _rig.Ask(alter, 0);
        _rig.HoldWrites = true;
        Answer();
        Assert.NotEmpty(_rig.Held);

        Assert.Equal(KafkaError.CoordinatorLoadInProgress, (KafkaError)_rig.Get<AlterShareGroupOffsetsResponse>(alter, 0).ErrorCode);
        Assert.Equal(KafkaError.CoordinatorLoadInProgress, (KafkaError)_rig.Get<DeleteShareGroupOffsetsResponse>(forget, 0).ErrorCode);
        Assert.Equal(KafkaError.CoordinatorLoadInProgress, Delete());
    }

    private KafkaError Beat(string member, int epoch, out ShareGroupHeartbeatResponse response)
    {
        ShareGroupHeartbeatRequest request = new() { GroupId = "g", MemberId = member, MemberEpoch = epoch };
        if (epoch == 0) request.SubscribedTopicNames = ["orders"];
        response = _rig.Get<ShareGroupHeartbeatResponse>(request, 1);
        return (KafkaError)response.ErrorCode;
    }

    private void Join(string member)
    {
        Beat(member, 0, out _);
        if (_rig.Orders.Count > 0) Answer();
    }

    /// <summary>What a member reads, after a heartbeat that asks for it.</summary>
    private int[] Assignment(string member)
    {
        Beat(member, 0, out ShareGroupHeartbeatResponse response);
        return [.. response.Assignment!.TopicPartitions.SelectMany(topic => topic.Partitions)];
    }

    private KafkaError Delete() =>
        (KafkaError)_rig.Get<DeleteGroupsResponse>(new DeleteGroupsRequest { GroupsNames = ["g"] }, 2).Results[0].ErrorCode;

    private ShareGroupDescribeResponse.DescribedGroup Describe() =>
        _rig.Get<ShareGroupDescribeResponse>(new ShareGroupDescribeRequest { GroupIds = ["g"] }, 1).Groups[0];

    /// <summary>Answers the only order to the leaders.</summary>
    private ShareOrder Answer(Func<ShareOrder, IEnumerable<ShareAnswer>>? answers = null)
    {
        ShareOrder order = Assert.Single(_rig.Orders);
        _rig.Orders.Clear();
        _rig.Step(() => _rig.Core.SharesOrdered(order.Id, [.. answers?.Invoke(order) ?? order.Partitions.Select(_ => new ShareAnswer())]));
        return order;
    }
}
