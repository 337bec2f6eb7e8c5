using System.Runtime.CompilerServices;
using Akka.Actor;
using Chronik.Broker.Controller;
using Chronik.Broker.Coordinators;
using Chronik.Broker.Partitions;
using Chronik.Groups;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;
using Xunit;

namespace Chronik.Broker.Tests;

public class GroupCoordinatorActorTests
{
    private static readonly RequestOrigin Origin = new("c", "/127.0.0.1");

    /// <summary>The first member waits for others for longer than any test takes.</summary>
    private static readonly GroupLimits LongTimeouts = new() { InitialRebalanceDelayMs = 600_000 };

    [Fact]
    public async Task A_request_waits_for_the_coordinator_while_the_offsets_topic_is_created()
    {
        await using NodeFixture node = await NodeFixture.StartAsync();
        Task<(KafkaError Error, NodeId Node)> first = node.Node.FindGroupCoordinatorAsync("first");
        List<Task<(KafkaError Error, NodeId Node)>> others = [];
        await Eventually.TrueAsync(() =>
        {
            others.Add(node.Node.FindGroupCoordinatorAsync($"other-{others.Count}"));
            return first.IsCompleted;
        });

        Assert.All(await Task.WhenAll([first, .. others]), found => Assert.Equal((KafkaError.None, node.Node.Id), found));
    }

    [Fact]
    public async Task A_committed_offset_survives_power_loss()
    {
        NodeFixture node = await StartAsync();
        await node.CreateAsync("orders");
        Assert.Equal(KafkaError.None, await CommitAsync(node, 42));
        Assert.Equal(42, await FetchAsync(node));
        node = await node.CrashAsync();
        await using (node) Assert.Equal(42, await FetchAsync(node));
    }

    [Fact]
    public async Task Members_and_their_generation_survive_a_power_failure()
    {
        NodeFixture node = await StartAsync();
        JoinGroupRequest join = new()
        {
            GroupId = "g",
            SessionTimeoutMs = 60_000,
            RebalanceTimeoutMs = 60_000,
            ProtocolType = "consumer",
            GroupInstanceId = "i",
        };
        join.Protocols.Add(new() { Name = "range" });
        JoinGroupResponse joined = await AskAsync<JoinGroupResponse>(node, join, 9);
        Assert.Equal(KafkaError.None, (KafkaError)joined.ErrorCode);
        SyncGroupRequest sync = new() { GroupId = "g", MemberId = joined.MemberId, GenerationId = joined.GenerationId };
        Assert.Equal(KafkaError.None, (KafkaError)(await AskAsync<SyncGroupResponse>(node, sync, 5)).ErrorCode);
        node = await node.CrashAsync();
        await using (node)
        {
            HeartbeatRequest heartbeat = new() { GroupId = "g", MemberId = joined.MemberId, GenerationId = joined.GenerationId };
            Assert.Equal(KafkaError.None, (KafkaError)(await AskAsync<HeartbeatResponse>(node, heartbeat, 4)).ErrorCode);
        }
    }

    [Fact]
    public async Task A_heartbeat_is_answered_when_its_expression_is_checked()
    {
        await using NodeFixture node = await StartAsync();
        ConsumerGroupHeartbeatRequest join =
            new() { GroupId = "g", MemberId = "m", RebalanceTimeoutMs = 60_000, TopicPartitions = [], SubscribedTopicRegex = "(" };
        ConsumerGroupHeartbeatResponse refused = await AskAsync<ConsumerGroupHeartbeatResponse>(node, join, 1);
        Assert.EndsWith("A ( has no ).", refused.ErrorMessage, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_offsets_of_a_deleted_topic_are_deleted()
    {
        await using NodeFixture node = await StartAsync();
        Partition orders = await node.CreateAsync("orders");
        Assert.Equal(KafkaError.None, await CommitAsync(node, 42, orders.Id.Topic));
        Assert.Equal(42, await FetchAsync(node));
        await node.Node.SubmitAsync(new DeleteTopics([new(null, orders.Id.Topic)]), Eventually.Timeout);
        await Eventually.GetAsync(() => FetchAsync(node), offset => offset == -1);
    }

    [Fact]
    public async Task Offsets_of_a_topic_deleted_without_a_coordinator_are_deleted_later()
    {
        await using NodeFixture node = await StartAsync();
        Partition log = await node.CreateAsync("log");
        Partition orders = await node.CreateAsync("orders");
        IActorRef coordinator = await CoordinatorAsync(node, log, "before");
        GroupRequest commit = new(CommitOf("g", 42, orders.Id.Topic.Value), 9, Origin);
        await coordinator.Ask<IResponseMessage>(commit, Eventually.Timeout);
        await coordinator.GracefulStop(Eventually.Timeout);
        await node.Node.SubmitAsync(new DeleteTopics([new(null, orders.Id.Topic)]), Eventually.Timeout);
        await node.CreateAsync("orders"); // Another topic with the same name.

        IActorRef next = await CoordinatorAsync(node, log, "after", topics: TopicsOf(node));
        await Eventually.GetAsync(() => FetchFromAsync(next, "g"), offset => offset == -1);
    }

    [Fact]
    public async Task A_new_coordinator_assigns_nothing_by_metadata_that_may_be_old()
    {
        await using NodeFixture node = await StartAsync();
        Partition log = await node.CreateAsync("log");
        MetadataImage old = node.Node.Metadata;
        await node.CreateAsync("orders");
        TaskCompletionSource<MetadataImage?> read = new();
        IActorRef coordinator = await CoordinatorAsync(node, log, "moved", topics: TopicsOf(node) with { Read = () => read.Task });
        coordinator.Tell(new TopicsChanged(old, []));
        for (int i = 0; i < 10; i++) Assert.Equal((short)KafkaError.CoordinatorLoadInProgress, (await JoinAsync(coordinator)).ErrorCode);
        read.SetResult(node.Node.Metadata);
        Assert.Single((await JoinAsync(coordinator, until: joined => joined.ErrorCode == 0)).Assignment!.TopicPartitions);
    }

    [Fact]
    public async Task A_new_topic_is_assigned_when_all_nodes_show_it()
    {
        await using NodeFixture node = await StartAsync();
        Task shown = Task.CompletedTask;
        TopicSource topics = TopicsOf(node) with { UntilPropagated = () => shown };
        IActorRef coordinator = await CoordinatorAsync(node, await node.CreateAsync("log"), "early", topics: topics);
        await JoinAsync(coordinator, until: joined => joined.ErrorCode == 0);
        await node.CreateAsync("orders");
        TaskCompletionSource slowNode = new();
        shown = slowNode.Task;
        coordinator.Tell(new TopicsChanged(node.Node.Metadata, []));
        for (int i = 0; i < 10; i++) Assert.Equal(1, (await JoinAsync(coordinator)).MemberEpoch);
        slowNode.SetResult();
        await JoinAsync(coordinator, until: joined => joined.Assignment!.TopicPartitions.Count == 1);
    }

    [Fact]
    public async Task A_waiting_member_gets_an_error_when_its_coordinator_stops()
    {
        await using NodeFixture node = await StartAsync();
        Partition partition = await node.CreateAsync("log");
        IActorRef coordinator = await CoordinatorAsync(node, partition, "waiting", limits: LongTimeouts);
        JoinGroupRequest join = new() { GroupId = "g", SessionTimeoutMs = 600_000, ProtocolType = "consumer", GroupInstanceId = "i" };
        join.Protocols.Add(new() { Name = "range" });
        Task<IResponseMessage> waiting = coordinator.Ask<IResponseMessage>(new GroupRequest(join, 9, Origin), Eventually.Timeout);

        // When this later request is answered, the first one is waiting in the coordinator.
        await coordinator.Ask<IResponseMessage>(new GroupRequest(new ListGroupsRequest(), 5, Origin), Eventually.Timeout);
        Assert.False(waiting.IsCompleted);
        coordinator.Tell(PoisonPill.Instance, ActorRefs.NoSender);
        Assert.Equal(KafkaError.NotCoordinator, (KafkaError)((JoinGroupResponse)await waiting).ErrorCode);
    }

    [Fact]
    public async Task A_long_outdated_log_is_shortened_without_losing_state()
    {
        await using NodeFixture node = await StartAsync();
        Partition partition = await node.CreateAsync("log");
        IActorRef coordinator = await CoordinatorAsync(node, partition, "cutting", cutBytes: 10_000);
        await CommitToAsync(coordinator, "kept", 7);
        long last = 0;
        while (partition.View.LogStartOffset == KafkaOffset.Zero || last % 50 != 0)
        {
            Assert.True(last < 20_000, "the log was not cut");
            await CommitToAsync(coordinator, "moving", ++last);
        }

        await coordinator.GracefulStop(Eventually.Timeout);
        IActorRef next = await CoordinatorAsync(node, partition, "next", cutBytes: 10_000);
        Assert.Equal(7, await FetchFromAsync(next, "kept"));
        Assert.Equal(last, await FetchFromAsync(next, "moving"));
    }

    [Fact]
    public async Task Offsets_of_an_open_transaction_survive_shortening_the_log()
    {
        await using NodeFixture node = await StartAsync();
        Partition partition = await node.CreateAsync("log");
        IActorRef coordinator = await CoordinatorAsync(node, partition, "cutting", cutBytes: 10_000);
        TxnOffsetCommitRequest commit = new()
        {
            TransactionalId = "t",
            GroupId = "pending",
            ProducerId = 5,
            ProducerEpoch = 0,
            Topics = [new() { Name = "orders", Partitions = [new() { CommittedOffset = 42 }] }],
        };
        GroupRequest request = new(commit, 3, Origin, ConfirmedAt: partition.View.LogEndOffset);
        TxnOffsetCommitResponse committed = (TxnOffsetCommitResponse)await coordinator.Ask<IResponseMessage>(request, Eventually.Timeout);
        Assert.Equal(0, committed.Topics[0].Partitions[0].ErrorCode);
        for (int i = 0; partition.View.LogStartOffset == KafkaOffset.Zero; i++)
        {
            Assert.True(i < 20_000, "the log was not cut");
            await CommitToAsync(coordinator, "moving", i);
        }

        await coordinator.GracefulStop(Eventually.Timeout);
        IActorRef next = await CoordinatorAsync(node, partition, "next", cutBytes: 10_000);
        Assert.Equal(-1, await FetchFromAsync(next, "pending"));
        MarkerRequest marker = new("log", 0, ProducerId: 5, ProducerEpoch: 0, IsCommit: true, CoordinatorEpoch: 1);
        Assert.Equal(KafkaError.None, (await next.Ask<MarkerWritten>(new WriteMarker(marker), Eventually.Timeout)).Error);
        Assert.Equal(42, await FetchFromAsync(next, "pending"));
        Assert.Equal(0, partition.View.Transactions.OpenCount);
    }

    [Fact]
    public async Task A_coordinator_without_state_empties_its_log()
    {
        await using NodeFixture node = await StartAsync();
        Partition partition = await node.CreateAsync("log");
        IActorRef coordinator = await CoordinatorAsync(node, partition, "emptying", cutBytes: 10_000);
        for (int i = 0; partition.View.LogStartOffset == KafkaOffset.Zero; i++)
        {
            Assert.True(i < 20_000, "the log was not cut");
            await CommitToAsync(coordinator, "short-lived", i);
            GroupRequest delete = new(new DeleteGroupsRequest { GroupsNames = ["short-lived"] }, 2, Origin);
            await coordinator.Ask<IResponseMessage>(delete, Eventually.Timeout);
        }
    }

    private static async Task<NodeFixture> StartAsync() => await NodeFixture.StartAsync();

    private static async Task<IActorRef> CoordinatorAsync(
        NodeFixture node, Partition partition, string name, long cutBytes = CoordinatorLog.CutBytes, GroupLimits? limits = null,
        TopicSource? topics = null)
    {
        NodeContext context = new(
            node.Node.Id, node.Storage, node.Buffers, TimeProvider.System, null!, new PartitionLimits(), null!, null!);
        GroupConfig config = new() { Consumer = new GroupTimings { AssignmentIntervalMs = 0 } };
        Props props = GroupCoordinatorActor.Props(
            context, partition, topics ?? new TopicSource(() => Task.FromResult<MetadataImage?>(null), () => Task.CompletedTask),
            limits ?? new GroupLimits(), _ => config, (_, _) => Task.FromResult<IReadOnlyList<ShareAnswer>>([]),
            cutBytes);
        return await node.Node.ActorOfAsync(props, name);
    }

    private static TopicSource TopicsOf(NodeFixture node) =>
        new(() => Task.FromResult<MetadataImage?>(node.Node.Metadata), () => Task.CompletedTask);

    /// <summary>Joins a consumer group, again and again until the answer is as wanted.</summary>
    private static Task<ConsumerGroupHeartbeatResponse> JoinAsync(
        IActorRef coordinator, Func<ConsumerGroupHeartbeatResponse, bool>? until = null,
        [CallerArgumentExpression(nameof(until))] string source = "")
    {
        ConsumerGroupHeartbeatRequest join =
            new() { GroupId = "g", MemberId = "m", RebalanceTimeoutMs = 60_000, SubscribedTopicNames = ["orders"], TopicPartitions = [] };
        return Eventually.GetAsync(
            () => coordinator.Ask<ConsumerGroupHeartbeatResponse>(new GroupRequest(join, 1, Origin), Eventually.Timeout),
            until ?? (_ => true), source);
    }

    private static async Task CommitToAsync(IActorRef coordinator, string group, long offset)
    {
        GroupRequest request = new(CommitOf(group, offset, Guid.Empty), 9, Origin);
        OffsetCommitResponse response = (OffsetCommitResponse)await coordinator.Ask<IResponseMessage>(request, Eventually.Timeout);
        Assert.Equal(0, response.Topics[0].Partitions[0].ErrorCode);
    }

    private static async Task<long> FetchFromAsync(IActorRef coordinator, string group)
    {
        GroupRequest request = new(FetchOf(group), 9, Origin);
        return OffsetIn((OffsetFetchResponse)await coordinator.Ask<IResponseMessage>(request, Eventually.Timeout));
    }

    private static async Task<KafkaError> CommitAsync(NodeFixture node, long offset, TopicId topic = default) =>
        (KafkaError)(await AskAsync<OffsetCommitResponse>(node, CommitOf("g", offset, topic.Value), 9)).Topics[0].Partitions[0].ErrorCode;

    private static async Task<long> FetchAsync(NodeFixture node) => OffsetIn(await AskAsync<OffsetFetchResponse>(node, FetchOf("g"), 9));

    private static OffsetCommitRequest CommitOf(string group, long offset, Guid topicId)
    {
        OffsetCommitRequest request = new() { GroupId = group };
        request.Topics.Add(new() { Name = "orders", TopicId = topicId, Partitions = [new() { CommittedOffset = offset }] });
        return request;
    }

    private static OffsetFetchRequest FetchOf(string group)
    {
        OffsetFetchRequest request = new();
        request.Groups.Add(new() { GroupId = group, Topics = [new() { Name = "orders", PartitionIndexes = [0] }] });
        return request;
    }

    private static long OffsetIn(OffsetFetchResponse response) => response.Groups[0].Topics[0].Partitions[0].CommittedOffset;

    private static async Task<T> AskAsync<T>(NodeFixture node, IRequestMessage request, short version)
    {
        (KafkaError error, _) = await Eventually.GetAsync(
            () => node.Node.FindGroupCoordinatorAsync("g"), found => found.Error != KafkaError.CoordinatorNotAvailable);
        Assert.Equal(KafkaError.None, error);
        Task<IResponseMessage?> response = node.Node.AskGroupCoordinatorAsync("g", request, version, Origin);
        return Assert.IsType<T>(await response.WaitAsync(Eventually.Timeout));
    }
}
