using Akka.Actor;
using Chronik.Broker.Coordinators;
using Chronik.Broker.Partitions;
using Chronik.Broker.Tests.Cluster;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Replication;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>A leader's lease may run out for a moment, on a busy node. The replica leads on, and so must its coordinator.</summary>
public sealed class CoordinatorsActorTests : ActorTest
{
    private const string Topic = "offsets";
    private static readonly NodeId One = new(1);

    private readonly PeerHub _hub = new(One, Guid.NewGuid(), TimeProvider.System, new BufferPool(), new PeerOptions());
    private readonly LocalCoordinators _coordinators = new();
    private readonly LeaderLease _lease;
    private readonly LocalPartitions _partitions = new();

    public CoordinatorsActorTests()
    {
        _lease = new LeaderLease(_hub, length: 1);
        PartitionView view = new()
        {
            IsLeader = true,
            Leader = One,
            Epoch = new LeaderEpoch(0),
            LogStartOffset = KafkaOffset.Zero,
            HighWatermark = KafkaOffset.Zero,
            LogEndOffset = KafkaOffset.Zero,
            Log = null!,
            Epochs = EpochHistory.Empty,
            Config = ReplicaCluster.Config(minInsyncReplicas: 1),
            Replicas = [One],
            Isr = [One],
        };
        PartitionId partitionId = new(new TopicId(Guid.NewGuid()), 0);
        _partitions.Add(new Partition(new TopicPartition(Topic, 0), partitionId, ActorRefs.Nobody, view, _lease));
    }

    protected override void AfterAll()
    {
        _hub.Dispose();
        base.AfterAll();
    }

    [Fact]
    public async Task A_coordinator_starts_while_the_lease_has_run_out()
    {
        Start();
        await Eventually.TrueAsync(() => _coordinators.Find(0) is not null);
    }

    [Fact]
    public async Task A_failed_coordinator_is_replaced_while_the_lease_has_run_out()
    {
        _lease.Extend(long.MaxValue);
        Start();
        await Eventually.TrueAsync(() => _coordinators.Find(0) is not null);
        IActorRef first = _coordinators.Find(0)!;

        _lease.End();
        Sys.Stop(first);

        await Eventually.TrueAsync(() => _coordinators.Find(0) is { } next && !next.Equals(first));
    }

    private void Start()
    {
        Func<Partition, Props> coordinator = _ => Props.Empty;
        Sys.ActorOf(Props.Create(() => new CoordinatorsActor(Topic, _coordinators, _partitions, coordinator)));
    }
}
