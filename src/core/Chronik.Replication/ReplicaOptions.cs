using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>The services and settings that are shared by all replicas of a node.</summary>
internal sealed record ReplicaServices(
    NodeStorage Storage, BufferPool Buffers, TimeProvider Time, INodes Nodes, IReplicaMeters Meters, PartitionLimits Limits)
{
    public required TimeSpan TickInterval { get; init; }

    /// <summary>The length of a leader's lease, as a difference of timestamps of <see cref="INodes.Now"/>.</summary>
    public required long LeaseTimestamps { get; init; }

    public required SnapshotTransfers Snapshots { get; init; }

    /// <summary>Finds a partition in the metadata; null if this node has not read them, or if they do not list it.</summary>
    public required Func<PartitionId, RecordedPartition?> Recorded { get; init; }

    /// <summary>Bytes of batches in one message of a snapshot, unless a single batch is larger.</summary>
    public int SnapshotChunkBytes { get; init; } = 256 << 10;

    /// <summary>Bytes of its own log that a replica reads in one step, unless a single batch is larger.</summary>
    public int ScanBytes { get; init; } = 1 << 20;

    public IDeliveryTargets Targets { get; init; } = new NoDeliveryTargets();

    /// <summary>The hash decides how much memory an index needs, so the simulator takes its secret from the seed.</summary>
    public Func<KeyHash> NewKeyHash { get; init; } = KeyHash.New;

    public IndexSaving IndexSaving { get; init; } = IndexSaving.Default;

    public KeyMemory KeyMemory { get; } = new(Limits.KeyIndexMemory > 0 ? Limits.KeyIndexMemory : HeapBytes / 4);

    public RecordPositions.Budget PositionMemory { get; } = new(HeapBytes / 32);

    public ScheduleMemory ScheduleMemory { get; } = new(Limits.ScheduleMemory > 0 ? Limits.ScheduleMemory : HeapBytes / 8);

    /// <summary>A leader refuses new producers when this is nearly full. Followers apply everything, so that all replicas agree.</summary>
    public MemoryAccount ProducerMemory { get; } = new(Limits.ProducerMemory > 0 ? Limits.ProducerMemory : HeapBytes / 8);

    /// <summary>A leader refuses new share groups when this is nearly full.</summary>
    public MemoryAccount ShareMemory { get; } = new(Limits.ShareMemory > 0 ? Limits.ShareMemory : HeapBytes / 16);

    /// <summary>Only for an alert. An abort cannot be refused, and to refuse other producers would free nothing.</summary>
    public MemoryAccount AbortMemory { get; } = new(HeapBytes / 16);

    /// <summary>The metadata may use the whole reserve: without them a node cannot start, and hears of no deleted topic.</summary>
    internal long RoomForSnapshot(PartitionId group) =>
        group == PartitionId.Metadata ? Math.Max(0, Storage.FreeBytes) : Storage.RoomToFollow;

    /// <summary>In milliseconds since 1970.</summary>
    public long NowMs => Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Gives <see cref="ExpiryMs"/>; null if that is always the present time.</summary>
    public Func<long>? ExpiryClock { get; init; }

    /// <summary>The time by which records expire or become due. It is earlier while this node's clock may be ahead.</summary>
    public long ExpiryMs => ExpiryClock?.Invoke() ?? NowMs;

    /// <summary>True while this node's timestamps may be far from those of the other nodes.</summary>
    public Func<bool> IsClockDisputed { get; init; } = () => false;

    /// <summary>True while this node's clock may be far ahead.</summary>
    public bool MayClockBeAhead => NowMs - ExpiryMs > TimeSpan.MillisecondsPerMinute;

    private static long HeapBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
}

/// <summary>The identity and the settings of one replica.</summary>
/// <param name="Voters">The first voters of the group; empty for a replica that learns its members from the leader.</param>
internal sealed record ReplicaOptions(
    TopicPartition Name, PartitionId Group, ImmutableArray<NodeId> Voters, TopicConfig Config, RaftOptions Raft)
{
    public LogOptions Log { get; init; } = LogOptions.Default;

    /// <summary>
    /// The topic's settings before this node's start, if the present ones are not known yet. They only divide the replayed batches into
    /// segments.
    /// </summary>
    public TopicConfig? StoredConfig { get; init; }

    /// <summary>
    /// Set if this node has lost promises that it may have made to the group: a number that no earlier life of the replica had
    /// (<see cref="RaftRestart.Life"/>). The replica has no vote until the leader gives it back.
    /// </summary>
    public long? RecoveringLife { get; init; }

    public ReplicaFault PlantedFault { get; init; }
}
