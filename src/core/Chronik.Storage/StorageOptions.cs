using Chronik.Model;

namespace Chronik.Storage;

public sealed record StorageOptions
{
    /// <summary>Created if missing.</summary>
    public required string DataDirectory { get; init; }

    /// <summary>
    /// Size of a WAL file in bytes, at most 2 GiB. Smaller files cost more directory syncs. Larger files cost a longer recovery after a
    /// crash.
    /// </summary>
    public long WalFileBytes { get; init; } = 128L << 20;

    /// <summary>
    /// Bytes that may wait for the WAL. At this limit <see cref="Wal.IsFull"/> is true and producers are slowed down. Too small: the disk
    /// idles between writes. Too large: more memory and longer waits.
    /// </summary>
    public long WalQueueBytes { get; init; } = 64L << 20;

    /// <summary>Maximum size of one write and sync in bytes. A larger <see cref="WalWrite"/> is written alone.</summary>
    public int WalWriteBytes { get; init; } = 4 << 20;

    /// <summary>
    /// The usual size of the WAL: each partition takes one checkpoint while so many bytes are written. If checkpoints fall behind, writes
    /// slow down, and producers are refused at twice this size, but at least four files above it. Smaller: more checkpoints. Larger: more
    /// disk space and a longer start.
    /// </summary>
    public long WalMaxBytes { get; init; } = 512L << 20;

    /// <summary>Number of WAL files above which the partitions that need its oldest file are asked for a checkpoint.</summary>
    public int WalMaxFiles { get; init; } = 16;

    /// <summary>
    /// How many files the WAL may keep for reuse in addition to those that <see cref="WalMaxBytes"/> allows. Reuse saves filling files with
    /// zeros, and file system work. Each spare file costs <see cref="WalFileBytes"/> of disk space.
    /// </summary>
    public int WalSpareFiles { get; init; } = 2;

    /// <summary>How far ahead of the last write the WAL file is filled with zeros, in bytes; 0 turns it off.</summary>
    public int WalFillAheadBytes { get; init; } = 8 << 20;

    /// <summary>Memory for the tails of all segments. While it is used up, replicas write to their files themselves.</summary>
    internal long TailBytes { get; init; } = TailWriter.DefaultBytes;

    /// <summary>Bytes of one partition in the WAL above which that partition is asked for a checkpoint.</summary>
    public long CheckpointBytes { get; init; } = 64L << 20;

    /// <summary>
    /// Bytes of one partition that must wait for the WAL before they are written directly: only to their segment. 0 turns that off.
    /// </summary>
    public long DirectBytes { get; init; } = 128 << 10;

    /// <summary>Bytes of all partitions that must wait for the WAL before any are written directly, unless the disk is saturated.</summary>
    public long DirectQueueBytes { get; init; } = 1 << 20;

    /// <summary>
    /// True if a new directory waits until <see cref="DirectoryOwner.Form"/> names its cluster. False to create a cluster with this node as
    /// its only voter.
    /// </summary>
    public bool AwaitsCluster { get; init; }

    /// <summary>
    /// The newest level that this node supports. It refuses a newer directory, and a new cluster of one node starts at this level. Only
    /// tests set it lower, to simulate an older version.
    /// </summary>
    public int NewestLevel { get; init; } = FeatureLevel.Newest;

    /// <summary>Free disk space in bytes below which <see cref="NodeStorage.HasRoom"/> is false and Produce requests are refused.</summary>
    public long ReserveBytes { get; init; } = 1L << 30;

    /// <summary>
    /// Size of a file that reserves disk space; 0 for none. The node deletes it when the disk is full, so that it can start and delete
    /// topics. Too small: elections of many partitions do not fit.
    /// </summary>
    public int BallastBytes { get; init; }

    /// <summary>
    /// Limit for open files. Above it, <see cref="PartitionLog.Prepare"/> refuses partitions that were not written to yet. Too small: these
    /// partitions refuse records. Too large: after a restart the process may lack file handles. Called on any thread.
    /// </summary>
    public Func<int> MaxOpenFiles { get; init; } = static () => int.MaxValue;

    /// <summary>
    /// False for a deterministic simulation: the storage then works only while <see cref="NodeStorage.RunQueued"/> is called.
    /// </summary>
    public bool OwnThreads { get; init; } = true;

    /// <summary>Creates the node's meters, also for the code above the storage.</summary>
    public NodeMeters Meters { get; init; } = new();

    internal StorageFault PlantedFault { get; init; }
}

/// <summary>Settings of a partition's log. They may change while the log is open.</summary>
internal sealed record LogOptions
{
    /// <summary>Kafka's defaults, but with segments of 128 MiB.</summary>
    public static readonly LogOptions Default = new();

    /// <summary>Maximum size of a segment in bytes (segment.bytes).</summary>
    public int SegmentBytes { get; init; } = 128 << 20;

    /// <summary>Maximum time between the timestamps of a segment's first batch and a later one, in milliseconds (segment.ms).</summary>
    public long SegmentMs { get; init; } = 7L * 24 * 60 * 60 * 1000;

    /// <summary>A segment with fewer bytes stays open, however old it is.</summary>
    internal int AgesFromBytes { get; init; }

    /// <summary>
    /// True if a jump begins a new segment. Retention keeps a jump longer than the records before it, so it must not share their file.
    /// </summary>
    internal bool RollsAtJump { get; init; }

    /// <summary>Whether the age of a segment counts from its creation, and not by the times of its records.</summary>
    internal bool RollsByClock { get; init; }

    /// <summary>The retention by time, which <see cref="RollsByClock"/> must not delay much; null without one.</summary>
    internal long? ExpiresAfterMs { get; init; }

    /// <summary>Bytes between two entries of a segment's index (index.interval.bytes).</summary>
    public int IndexIntervalBytes { get; init; } = 4096;
}
