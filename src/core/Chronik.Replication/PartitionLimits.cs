using Chronik.Model;

namespace Chronik.Replication;

/// <summary>The limits of a node's partitions, each with its default and its effect.</summary>
public sealed record PartitionLimits
{
    internal const string ProducerMemoryKey = "chronik.limits.producer-memory";

    /// <summary>
    /// Bytes of uncommitted appends per partition. Further appends are refused with NOT_ENOUGH_REPLICAS, which clients retry. Key:
    /// chronik.limits.partition-inflight-bytes.
    /// </summary>
    public long PartitionInflightBytes { get; init; } = 64L << 20;

    /// <summary>
    /// Idempotent producers that are remembered per partition. At the limit, the producers that have been idle longest are forgotten; their
    /// next batch is accepted as a first one. Key: chronik.limits.partition-producers.
    /// </summary>
    public int PartitionProducers { get; init; } = 50_000;

    /// <summary>
    /// Share groups that may read a partition, as each of them is part of its state. A further group gets GROUP_MAX_SIZE_REACHED. Fixed.
    /// </summary>
    public int PartitionShareGroups { get; init; } = ShareLimits.GroupsOfPartition;

    /// <summary>
    /// How long a replica may be without the whole log before it is no longer in sync, whether its node is slow or dead. Key:
    /// replica.lag.time.max.ms, as in Kafka.
    /// </summary>
    public TimeSpan ReplicaLagMax { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Bytes a second that a node sends for all its snapshots together; 0: no limit. Key: chronik.snapshot.rate.</summary>
    public long SnapshotRate { get; init; }

    /// <summary>
    /// Bytes that a node has under way to another node for all its snapshots there. Each snapshot may always have one chunk under way (256
    /// KiB, or one batch if that is larger). Requests of clients queue behind these bytes, in the network and on the other node. The bytes
    /// that travel on a long link are added (<see cref="InFlightEstimator"/>). More than 4 MiB, a quarter of the limit between two nodes,
    /// has no effect.
    /// </summary>
    public int SnapshotWindow { get; init; } = 1 << 20;

    /// <summary>
    /// Snapshots that a node sends at once; others wait their turn. Four keep a disk and a link busy while one receiver syncs its data;
    /// more would only share them. A peer that has none of them gets one more.
    /// </summary>
    public int SnapshotsAtOnce { get; init; } = 4;

    /// <summary>
    /// Bytes a second that are read to check segments for damage; 0: no limit. The default is lost in the normal load of a disk, and still
    /// reads a terabyte in less than two days.
    /// </summary>
    public long ScrubRate { get; init; } = 8L << 20;

    /// <summary>
    /// How often all segments are checked, if reading them takes less. The first check begins after a hundredth of this time.
    /// </summary>
    public TimeSpan ScrubInterval { get; init; } = TimeSpan.FromDays(1);

    /// <summary>
    /// Bytes for the keys of a log while it is compacted; none otherwise. Keys that do not fit wait for the next pass. Key:
    /// chronik.compaction.memory.
    /// </summary>
    public long CompactionMemory { get; init; } = 128L << 20;

    /// <summary>Bytes of all key indexes of a node; 0: a quarter of the process's. Key: chronik.limits.key-index-memory.</summary>
    public long KeyIndexMemory { get; init; }

    /// <summary>
    /// Bytes for the waiting records of a node's schedules; 0: an eighth of the process's. Key: chronik.limits.schedule-memory.
    /// </summary>
    public long ScheduleMemory { get; init; }

    /// <summary>Bytes a second that compaction reads; 0: no limit. Key: chronik.compaction.rate.</summary>
    public long CompactionRate { get; init; } = 32 << 20;

    /// <summary>How often a node looks for logs to compact (Kafka: log.cleaner.backoff.ms).</summary>
    public TimeSpan CompactionInterval { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// How long a linearizable read waits for its confirmation. After that, its fetch gets an empty answer. Key:
    /// chronik.follower-read.read-index-timeout.
    /// </summary>
    public TimeSpan ReadIndexTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long an idle producer is remembered (Kafka: producer.id.expiration.ms). Key: chronik.producer-expiration.</summary>
    public TimeSpan ProducerExpiration { get; init; } = TimeSpan.FromDays(1);

    /// <summary>How often retention is applied (Kafka: log.retention.check.interval.ms). Key: chronik.retention-check-interval.</summary>
    public TimeSpan RetentionCheckInterval { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Bytes for the producers of all replicas of a node; 0: an eighth of the process's.</summary>
    internal long ProducerMemory { get; init; }

    /// <summary>Bytes for the share groups of all replicas of a node; 0: a sixteenth of the process's.</summary>
    internal long ShareMemory { get; init; }

    /// <summary>The largest batch that the broker delivers to another partition. Key: chronik.gateway.max-request-bytes.</summary>
    internal int DeliveryBytes { get; init; } = 100 << 20;
}
