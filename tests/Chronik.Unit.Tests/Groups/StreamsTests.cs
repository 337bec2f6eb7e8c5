using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using static Chronik.Groups.Tests.Requests;

namespace Chronik.Groups.Tests;

/// <summary>Streams groups (KIP-1071).</summary>
public sealed class StreamsTests
{
    private static readonly Catalogue Complete = new(("orders", 4), ("returns", 2), ("store", 4));
    private readonly GroupRig _rig = new();

    [Fact]
    public void Tasks_are_assigned_when_all_topics_exist_and_the_first_delay_is_over()
    {
        StreamsClient one = new(_rig, "one", "p1");
        Assert.Equal(KafkaError.None, one.Beat());
        Assert.Equal([StreamsStatus.MissingInternalTopics, StreamsStatus.AssignmentDelayed], one.Status);
        Assert.Equal((1, 5_000, 0), (one.Epoch, one.Last!.HeartbeatIntervalMs, one.Active.Count));
        StreamsGroupDescribeResponse.TopicInfo missing = Describe().Topology!.Subtopologies![0].StateChangelogTopics.Single();
        Assert.Equal(("store", 4), (missing.Name, missing.Partitions));
        Assert.Equal("NotReady", Describe().GroupState);
        _rig.ChangeTopics(Complete);
        one.Beat();
        Assert.Equal([StreamsStatus.AssignmentDelayed], one.Status);
        Assert.Equal("Assigning", Describe().GroupState);
        _rig.Pass(3_000);
        one.Beat();
        Assert.Empty(one.Status);
        Assert.Equal(["0_0", "0_1", "0_2", "0_3"], one.Active);
        one.Beat();
        int written = _rig.Log.Count;
        one.Beat();
        Assert.Null(one.Last.ActiveTasks);
        Assert.Equal((written, "Stable"), (_rig.Log.Count, Describe().GroupState));
    }

    [Fact]
    public void A_task_moves_only_after_its_owner_gave_it_back()
    {
        StreamsClient one = Start("one", "p1");
        StreamsClient two = new(_rig, "two", "p2");
        two.Beat();
        Assert.Empty(two.Active);
        one.Beat(); // Hears what it must give back.
        two.Beat();
        Assert.Empty(two.Active);
        one.Beat();
        two.Beat();
        Assert.Equal((2, 2), (one.Active.Count, two.Active.Count));
        Assert.Equal(["0_0", "0_1", "0_2", "0_3"], one.Active.Concat(two.Active).Order());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_member_that_misses_an_answer_gets_its_tasks(bool restarts)
    {
        _rig.ChangeTopics(Complete);
        StreamsClient one = new(_rig, "one", "p1");
        one.Beat();
        _rig.Pass(3_000);
        Assert.NotEmpty(MissAnswer(one, "one").ActiveTasks!);
        if (restarts) _rig.Restart();

        // After a failure, Kafka's client repeats its tasks, and nothing else.
        one.Adds = request => (request.ActiveTasks, request.StandbyTasks, request.WarmupTasks) = ([], [], []);
        Assert.Equal((KafkaError.None, 4), (one.Beat(), one.Active.Count));
    }

    [Fact]
    public void Tasks_are_repeated_until_the_member_acknowledges_them()
    {
        StreamsClient one = Start("one", "p1");
        one.Beat();
        new StreamsClient(_rig, "two", "p2").Beat();
        MissAnswer(one, "one");
        MissAnswer(one, "one");
        one.Beat();
        Assert.Equal(2, one.Active.Count);
        MissAnswer(one, "one");
        one.Beat();
        one.Beat();
        Assert.Null(one.Last!.ActiveTasks);
    }

    [Fact]
    public void A_member_has_the_whole_interval_while_a_source_topic_is_missing()
    {
        StreamsClient one = Start("one", "p1");
        _rig.ChangeTopics(new Catalogue(("store", 4)));
        one.Beat();
        Assert.Contains(StreamsStatus.MissingSourceTopics, one.Status);
        Assert.Equal(5_000, one.Last!.HeartbeatIntervalMs);
    }

    [Fact]
    public void Tasks_of_a_lost_member_go_to_the_others()
    {
        StreamsClient one = Start("one", "p1");
        StreamsClient two = new(_rig, "two", "p2");
        for (int i = 0; i < 4; i++)
        {
            two.Beat();
            one.Beat();
        }

        for (int i = 0; i < 5; i++)
        {
            _rig.Pass(10_000);
            one.Beat();
        }

        Assert.Equal(4, one.Active.Count);
        Assert.Equal(KafkaError.UnknownMemberId, two.Beat());
        Assert.Equal(KafkaError.None, one.Leave());
        Assert.Equal("Empty", Describe().GroupState);
    }

    [Fact]
    public void A_restart_restores_the_group()
    {
        StreamsClient one = Start("one", "p1");
        one.Beat();
        string before = Show(Describe());
        _rig.Restart();
        Assert.Equal(before, Show(Describe()));
        _rig.Compact();
        _rig.Restart();
        Assert.Equal(before, Show(Describe()));
        Assert.Equal(KafkaError.None, one.Beat());
        Assert.Null(one.Last!.ActiveTasks);
    }

    [Fact]
    public void The_first_topology_is_the_groups_until_the_group_is_empty()
    {
        StreamsClient one = Start("one", "p1");
        StreamsClient other = new(_rig, "two", "p2") { Topology = StreamsClient.TopologyOf("returns", "store") };
        Assert.Equal(KafkaError.InvalidRequest, other.Beat());
        other.Topology.Epoch = 1;
        Assert.Equal(KafkaError.InvalidRequest, other.Beat());
        other.Topology.Epoch = -1;
        Assert.Equal(KafkaError.None, other.Beat());
        Assert.Contains(StreamsStatus.StaleTopology, other.Status);
        other.Leave();
        one.Leave();
        StreamsClient next = new(_rig, "three", "p3") { Topology = StreamsClient.TopologyOf("returns", "store", epoch: 1) };
        Assert.Equal(KafkaError.None, next.Beat());
        next.Leave();
        StreamsClient older = new(_rig, "four", "p4"); // The application is taken back to its version before.
        Assert.Equal(KafkaError.None, older.Beat());
        Assert.DoesNotContain(StreamsStatus.StaleTopology, older.Status);
    }

    [Fact]
    public void Members_commit_with_their_epoch_or_the_one_before()
    {
        StreamsClient one = Start("one", "p1");
        Assert.Equal(KafkaError.None, _rig.Commit(CommitOf(5, "one", one.Epoch)));
        Assert.Equal(KafkaError.None, _rig.Commit(CommitOf(6, "one", one.Epoch - 1)));
        Assert.Equal(KafkaError.StaleMemberEpoch, _rig.Commit(CommitOf(7, "one", one.Epoch + 1)));
        Assert.Equal(KafkaError.UnknownMemberId, _rig.Commit(CommitOf(7, "two", one.Epoch)));
        Assert.Equal(6, _rig.Fetch());
    }

    [Fact]
    public void A_late_commit_does_not_touch_a_task_that_has_moved()
    {
        StreamsClient one = Start("one", "p1");
        int before = one.Epoch;
        new StreamsClient(_rig, "two", "p2").Beat();
        one.Beat();
        one.Beat();
        Assert.Equal(["0_0", "0_1"], one.Active);
        Assert.Equal(KafkaError.None, _rig.Commit(CommitOf(5, "one", before, partition: 1)));
        Assert.Equal(KafkaError.StaleMemberEpoch, _rig.Commit(CommitOf(5, "one", before, partition: 2)));
    }

    [Fact]
    public void An_empty_group_without_offsets_ends()
    {
        Start("one", "p1").Leave();
        _rig.Pass(_rig.Limits.OffsetsRetentionCheckMs);
        Assert.Equal((0, 0), (_rig.Core.GroupCount, _rig.Limits.Memory.Bytes));
    }

    [Fact]
    public void An_empty_group_becomes_classic_and_keeps_its_offsets()
    {
        StreamsClient one = Start("one", "p1");
        _rig.Commit(CommitOf(5, "one", one.Epoch));
        one.Leave();
        _rig.Stable(1);
        _rig.Restart();
        Assert.Equal(("Stable", 5), (_rig.StateOf(), _rig.Fetch()));
    }

    [Fact]
    public void A_member_can_stop_the_application_when_it_leaves()
    {
        StreamsClient one = Start("one", "p1");
        new StreamsClient(_rig, "two", "p2").Beat();
        _rig.Ask(new StreamsGroupHeartbeatRequest { GroupId = "g", MemberId = "two", MemberEpoch = -1, ShutdownApplication = true }, 0);
        one.Beat();
        Assert.Contains(StreamsStatus.ShutdownApplication, one.Status);
    }

    [Fact]
    public void All_members_hear_that_one_stops_the_application_even_during_a_write()
    {
        StreamsClient one = Start("one", "p1");
        StreamsClient two = new(_rig, "two", "p2");
        for (int i = 0; i < 4; i++)
        {
            two.Beat();
            one.Beat();
        }

        _rig.HoldWrites = true;
        int join = _rig.Ask(StreamsClient.JoinOf("three", "p3"), 0);
        int stop = _rig.Ask(
            new StreamsGroupHeartbeatRequest { GroupId = "g", MemberId = "one", MemberEpoch = one.Epoch, ShutdownApplication = true }, 0);
        _rig.HoldWrites = false;
        _rig.Commit();
        Assert.True(_rig.IsAnswered(join) && _rig.IsAnswered(stop));
        two.Beat();
        Assert.Contains(StreamsStatus.ShutdownApplication, two.Status);
    }

    [Fact]
    public void Metadata_from_later_heartbeats_also_needs_memory()
    {
        _rig.Limits = new GroupLimits { Memory = new GroupMemory(40_000) };
        _rig.Restart();
        StreamsClient one = Start("one", "p1");
        one.Adds = request => request.ClientTags = [new() { Key = "zone", Value = new string('a', 10_000) }];
        Assert.Equal(KafkaError.GroupMaxSizeReached, one.Beat());
        Assert.Contains("chronik.groups.max-member-memory = 40000", one.Last!.ErrorMessage);
        one.Adds = request => request.ClientTags = [new() { Key = "zone", Value = "a" }];
        Assert.Equal(KafkaError.None, one.Beat());
        Assert.Equal(KafkaError.None, one.Leave());
    }

    [Fact]
    public void An_endless_topology_is_refused()
    {
        StreamsClient one = new(_rig, "one", "p1");
        one.Topology.Subtopologies = [.. Enumerable.Range(0, 1_001).Select(
            i => new StreamsGroupHeartbeatRequest.Subtopology { SubtopologyId = $"{i}", SourceTopics = ["orders"] })];
        Assert.Equal(KafkaError.StreamsInvalidTopology, one.Beat());
        Assert.Contains("1001 subtopologies, at most 1000", one.Last!.ErrorMessage);
        one.Topology.Subtopologies.RemoveAt(0);
        Assert.Equal(KafkaError.None, one.Beat());
    }

    [Fact]
    public void What_Kafka_does_not_support_is_refused()
    {
        StreamsGroupHeartbeatRequest join = StreamsClient.JoinOf("m", "p");
        join.InstanceId = " ";
        Assert.Equal((short)KafkaError.InvalidRequest, _rig.Get<StreamsGroupHeartbeatResponse>(join, 0).ErrorCode);
        join.InstanceId = null;
        join.Topology!.Subtopologies[0].CopartitionGroups = [new() { SourceTopics = [1] }];
        Assert.Equal((short)KafkaError.StreamsInvalidTopology, _rig.Get<StreamsGroupHeartbeatResponse>(join, 0).ErrorCode);
        join.Topology = null;
        Assert.Equal((short)KafkaError.InvalidRequest, _rig.Get<StreamsGroupHeartbeatResponse>(join, 0).ErrorCode);
        foreach (StreamsGroupHeartbeatRequest wrong in (StreamsGroupHeartbeatRequest[])
            [
                new() { GroupId = " ", MemberId = "m", MemberEpoch = 1 },
                new() { GroupId = "g", MemberId = "m", MemberEpoch = 1, RackId = "" },
                new() { GroupId = "g", MemberId = "m", MemberEpoch = 1, ActiveTasks = [] },
                new() { GroupId = "g", MemberId = "m", MemberEpoch = 1, Topology = new() },
            ])
            Assert.Equal((short)KafkaError.InvalidRequest, _rig.Get<StreamsGroupHeartbeatResponse>(wrong, 0).ErrorCode);
        Assert.Empty(_rig.Log);
    }

    private StreamsClient Start(string id, string process)
    {
        _rig.ChangeTopics(Complete);
        StreamsClient client = new(_rig, id, process);
        client.Beat();
        _rig.Pass(3_000);
        client.Beat();
        Assert.Equal(4, client.Active.Count);
        _rig.Pass(1_000);
        return client;
    }

    private StreamsGroupHeartbeatResponse MissAnswer(StreamsClient client, string id) => _rig.Get<StreamsGroupHeartbeatResponse>(
        new StreamsGroupHeartbeatRequest { GroupId = GroupRig.GroupName, MemberId = id, MemberEpoch = client.Epoch }, 0);

    private StreamsGroupDescribeResponse.DescribedGroup Describe() =>
        _rig.Get<StreamsGroupDescribeResponse>(new StreamsGroupDescribeRequest { GroupIds = [GroupRig.GroupName] }, 0).Groups.Single();

    private static string Show(StreamsGroupDescribeResponse.DescribedGroup group)
    {
        using KafkaWriter writer = new();
        new StreamsGroupDescribeResponse { Groups = [group] }.Write(writer, 0);
        return Convert.ToHexString(writer.ToArray());
    }
}
