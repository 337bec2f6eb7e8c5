using Chronik.Broker.Fitness;
using Chronik.Broker.Liveness;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Threads;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Security;
using Chronik.Storage;

namespace Chronik.Broker.Partitions;

/// <summary>The services that all actors of one node share.</summary>
internal sealed record NodeContext(
    NodeId Self, NodeStorage Storage, BufferPool Buffers, TimeProvider Time, Ticker Ticker, PartitionLimits Limits, PartitionMeters Meters,
    PeerHub Peers)
{
    private ReplicaServices? _replicas;

    /// <summary>
    /// True when the node forms a cluster alone: /partitions then starts the metadata group with this node as its only voter. Otherwise the
    /// node waits until it is told to start the group or to join it.
    /// </summary>
    public bool StandsAlone { get; init; } = true;

    /// <summary>The cluster's level, as far as this node knows; it never decreases. A new format waits for it.</summary>
    public int Level => Storage.Identity.Level;

    /// <summary>Which nodes are fit to lead.</summary>
    public FitnessTable Fitness => Peers.Fitness;

    /// <summary>Evidence for this node's fitness.</summary>
    public RunningSteps Steps { get; } = new();

    public SnapshotTransfers Snapshots { get; init; } = new(Storage.Meters, Limits, Time);

    public CompactionStatus Compaction { get; } = new(Storage.Meters, Time);

    public WorkerThreads Workers { get; } = new();

    /// <summary>The object store for committed records; null when none is configured.</summary>
    public NodeObjectStore? ObjectStore { get; init; }

    /// <summary>The replication limits that Kafka's tools set.</summary>
    public ReplicationThrottle Throttle { get; } = new(Time);

    public ReplicaServices Replicas => _replicas ??= new ReplicaServices(Storage, Buffers, Time, Peers, Meters, Limits)
    {
        TickInterval = Ticker.Options.Tick,
        LeaseTimestamps = (long)(Ticker.Options.Lease.TotalSeconds * Time.TimestampFrequency),
        Snapshots = Snapshots,
        ExpiryClock = () => ExpiryMs,
        IsClockDisputed = () => IsClockDisputed,
        Targets = new NodeDeliveryTargets(this),
        Recorded = partitionId => Metadata.Image.Find(partitionId)?.ToRecorded(),
    };

    /// <summary>The metadata as far as this node has applied them.</summary>
    public PublishedMetadata Metadata { get; init; } = new();

    public BrokerSettings Settings { get; init; } = new();

    /// <inheritdoc cref="ChronikNodeOptions.Authorizer"/>
    public Authorizer? Authorizer { get; init; }

    /// <summary>Brings a batch to the leader of another partition. Set before a replica starts.</summary>
    public Func<Delivery, Task<DeliverySent>>? SendDelivery { get; set; }

    /// <summary>The host sets this, because the search reads the letters as a Kafka client.</summary>
    public LetterSurvey FindNeededByLetters { get; set; } = static (_, _, _, answer) => answer(new([], "the node is starting"));

    /// <summary>Asks a partition's leader whether it knows of no damage in its log. Set before a replica starts.</summary>
    public Func<NodeId, PartitionId, Task<bool>> IsLeaderIntact { get; set; } = static (_, _) => Task.FromResult(true);

    /// <summary>The progress of a standby's replicas; null on other nodes.</summary>
    public StandbyCopy? Standby { get; set; }

    /// <summary>The time since the standby had all committed records. Null while that is unknown.</summary>
    public TimeSpan? StandbyLag => Standby?.CompleteAt is { } complete ? Time.GetUtcNow() - complete : null;

    public long NowMs => Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <inheritdoc cref="ClusterClock.ExpiryMs"/>
    public long ExpiryMs => ClusterClock.ExpiryMsOf(Time);

    public bool IsClockDisputed => Time is ClusterClock { IsDisputed: true };

    /// <summary>In a cluster, false until the node knows the metadata.</summary>
    public bool IsOnlyLiveBroker =>
        StandsAlone
        || (Metadata is { IsLoaded: true, Image.Brokers: { Count: > 0 } brokers }
            && brokers.Values.All(broker => broker.Id == Self || !broker.IsLive));
}
