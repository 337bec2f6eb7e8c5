using System.Collections.Concurrent;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Configuration;
using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Broker.Tests.Cluster;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>A controller with a log that the test plays.</summary>
public sealed class ControllerTests : IAsyncLifetime
{
    private static readonly AppendResult Done = new(KafkaError.None, KafkaOffset.Zero, -1, KafkaOffset.Zero, null);
    private static readonly Submit Allocate = new(new AllocateProducerIds(1), TimeSpan.Zero);

    private readonly ActorSystem _system = ActorSystem.Create("controller", ConfigurationFactory.ParseString("akka.loglevel = ERROR"));
    private readonly BootstrapNode _node = new(new MemoryDisk(), new NodeId(1), BootstrapWorld.AddressOf(7001), alone: true);
    private readonly LocalPartitions _partitions = new();
    private readonly Channel<AppendRequest> _appends = Channel.CreateUnbounded<AppendRequest>();
    private readonly ConcurrentQueue<Exception> _failures = new();
    private readonly Channel<ReportDamage> _damage = Channel.CreateUnbounded<ReportDamage>();
    private readonly PartitionLog _log;
    private KafkaOffset _committed = KafkaOffset.Zero;

    public ControllerTests() => _log = _node.Storage.OpenLog(PartitionId.Metadata, LogOptions.Default);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _system.Terminate().WaitAsync(Eventually.Timeout);
        _node.Dispose();
    }

    [Fact]
    public async Task A_replaced_metadata_log_is_followed()
    {
        RecordLevel();
        IActorRef controller = await StartAsync(TimeSpan.FromHours(1));
        Host(View() with { Failure = "damaged" });
        CommandRefused refused = Assert.IsType<CommandRefused>(await controller.Ask<object>(Allocate, Eventually.Timeout));
        Assert.Equal(KafkaError.KafkaStorageError, refused.Error);
        Partition anew = Host(View());
        anew.Publish(View(epoch: 2) with { IsLeader = true });
        (await NextAsync()).Answer(Done);
        Task<object> answer = controller.Ask<object>(Allocate, Eventually.Timeout);
        (await NextAsync()).Answer(Done);
        Assert.IsType<CommandDone>(await answer);
    }

    [Fact]
    public async Task A_lost_metadata_replica_does_not_stop_the_node()
    {
        IActorRef controller = await StartAsync(TimeSpan.FromHours(1));
        Host(View() with { HighWatermark = new KafkaOffset(1), LogEndOffset = new KafkaOffset(1), Failure = "damaged" });
        CommandRefused refused = Assert.IsType<CommandRefused>(await controller.Ask<object>(Allocate, Eventually.Timeout));
        Assert.Equal(KafkaError.KafkaStorageError, refused.Error);
        Assert.Empty(_failures);
    }

    [Fact]
    public async Task A_damaged_metadata_batch_is_reported_and_not_applied()
    {
        byte[] batch = new RecordBatchBuilder().Add(0, null, MetadataRecordCodec.ToBytes(new ClusterFormed("c"))).Build();
        batch[^1] ^= 1;
        _log.Append([new BufferPool().Copy(batch)]);
        await StartAsync(TimeSpan.FromHours(1));
        Host(View() with
        {
            HighWatermark = new KafkaOffset(1),
            LogEndOffset = new KafkaOffset(1),
            Replicas = [new NodeId(1), new NodeId(2)],
        });
        ReportDamage damaged = await _damage.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Timeout);
        Assert.Contains("offset 0", damaged.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_controller_without_a_lease_decides_nothing()
    {
        IActorRef controller = await StartAsync(TimeSpan.FromMilliseconds(20));
        LeaderLease lease = new(_node.Hub, length: 0);
        Host(View() with { IsLeader = true }, lease);
        CommandRefused refused = Assert.IsType<CommandRefused>(await controller.Ask<object>(Allocate, Eventually.Timeout));
        Assert.Equal(KafkaError.NotController, refused.Error);
        Assert.False(_appends.Reader.TryRead(out _));
        lease.Extend(long.MaxValue);
        (await NextAsync()).Answer(Done);
    }

    [Fact]
    public async Task An_answer_to_an_earlier_append_is_ignored()
    {
        RecordLevel();
        IActorRef controller = await StartAsync(TimeSpan.FromHours(1));
        Host(View() with { IsLeader = true });
        AppendRequest first = await NextAsync();
        first.Answer(Done);
        Task<object> answer = controller.Ask<object>(Allocate, Eventually.Timeout);
        AppendRequest second = await NextAsync();
        first.Answer(Done);
        second.Answer(Done with { Error = KafkaError.KafkaStorageError });
        Assert.IsType<CommandRefused>(await answer);
    }

    [Fact]
    public async Task A_controllers_first_records_wait_for_earlier_ones()
    {
        await StartAsync(TimeSpan.FromHours(1));
        Partition log = Host(View() with { IsLeader = true });
        AppendRequest first = await NextAsync();
        log.Publish(View(epoch: 2));
        log.Publish(View(epoch: 3) with { IsLeader = true });
        Assert.False(_appends.Reader.TryRead(out _));
        first.Answer(Done with { Error = KafkaError.NotLeaderOrFollower });
        (await NextAsync()).Answer(Done);
    }

    /// <summary>A controller decides nothing until its log has a level.</summary>
    private void RecordLevel()
    {
        byte[] batch = new RecordBatchBuilder().Add(0, null, MetadataRecordCodec.ToBytes(new LevelChanged(FeatureLevel.Oldest))).Build();
        _log.Append([new BufferPool().Copy(batch)]);
        _committed = new KafkaOffset(1);
    }

    private async Task<IActorRef> StartAsync(TimeSpan lookInterval)
    {
        NodeContext context = new(
            new NodeId(1), _node.Storage, new BufferPool(), TimeProvider.System, _node.Ticker, new PartitionLimits(), _node.Meters,
            _node.Hub);
        PublishedMetadata published = new();
        ControllerSetup setup = new(
            context, _partitions, new RegisterBroker(new NodeId(1), [new BrokerEndpoint("PLAINTEXT", "localhost", 9092)], null),
            new BrokerSettings(), 10_000, _node.Others, published, _failures.Enqueue)
        {
            CheckInterval = lookInterval,
        };
        CommandRouter router = new(
            new NodeId(1), _partitions, new PartitionLocator(NodeId.None, new LocalPartitions(), _node.Hub.Leaders),
            new NodeRpcClient(_node.Hub, _node.Others), published, Task.FromResult<IActorRef>(ActorRefs.Nobody));
        IActorRef controller = _system.ActorOf(
            Props.Create(() => new ControllerActor(setup, router, ActorRefs.Nobody, ActorRefs.Nobody)));
        Assert.IsType<CommandRefused>(await controller.Ask<object>(Allocate, Eventually.Timeout)); // Its actor now waits for the log.
        return controller;
    }

    private Partition Host(PartitionView view, LeaderLease? lease = null)
    {
        IActorRef replica = _system.ActorOf(Props.Create(() => new Replica(_appends.Writer, _damage.Writer)));
        Partition partition = new(new TopicPartition(TopicNames.ClusterMetadata, 0), PartitionId.Metadata, replica, view, lease);
        _partitions.Add(partition);
        return partition;
    }

    private PartitionView View(int epoch = 1) => new()
    {
        IsLeader = false,
        Leader = NodeId.None,
        Epoch = new LeaderEpoch(epoch),
        LogStartOffset = KafkaOffset.Zero,
        HighWatermark = _committed,
        LogEndOffset = _committed,
        Log = _log,
        Epochs = EpochHistory.Empty,
        Config = ReplicaCluster.Config(minInsyncReplicas: 1),
        Replicas = [new NodeId(1)],
        Isr = [new NodeId(1)],
    };

    private async Task<AppendRequest> NextAsync() => await _appends.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Timeout);

    private sealed class Replica : ReceiveActor
    {
        public Replica(ChannelWriter<AppendRequest> appends, ChannelWriter<ReportDamage> damage)
        {
            Receive<ReportDamage>(damaged => damage.TryWrite(damaged));
            Receive<AppendRequest>(append => appends.TryWrite(append));
            ReceiveAny(_ => { });
        }
    }
}
