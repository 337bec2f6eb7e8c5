namespace Chronik.Model;

/// <summary>When the leader acknowledges a record.</summary>
internal enum Durability
{
    /// <summary>When a majority of the replicas has synced the record to disk.</summary>
    Fsync,

    /// <summary>When a majority has the record in the page cache. It survives a crash of the process, but not of the machine.</summary>
    Relaxed,
}

/// <summary>The source of a record's timestamp.</summary>
internal enum TimestampType
{
    CreateTime,

    /// <summary>The leader's clock when it appends the record.</summary>
    LogAppendTime,
}

internal sealed record TopicConfig
{
    /// <summary>cleanup.policy contains compact: the log keeps the last record of each key.</summary>
    public required bool IsCompacted { get; init; }

    /// <summary>cleanup.policy contains delete: retention applies.</summary>
    public required bool IsDeleted { get; init; }

    /// <summary>retention.ms: maximum age of a segment's newest record; -1 for no limit.</summary>
    public required long RetentionMs { get; init; }

    /// <summary>retention.bytes: maximum size of a partition; -1 for no limit.</summary>
    public required long RetentionBytes { get; init; }

    /// <summary>segment.bytes: a segment is closed at this size.</summary>
    public required int SegmentBytes { get; init; }

    /// <summary>segment.ms: a segment is closed at this age.</summary>
    public required long SegmentMs { get; init; }

    /// <summary>max.message.bytes: maximum size of a record batch as the producer sends it.</summary>
    public required int MaxMessageBytes { get; init; }

    public required TimestampType TimestampType { get; init; }

    /// <summary>message.timestamp.before.max.ms: how far a producer's timestamp may be in the past.</summary>
    public required long TimestampBeforeMaxMs { get; init; }

    /// <summary>message.timestamp.after.max.ms: how far a producer's timestamp may be in the future.</summary>
    public required long TimestampAfterMaxMs { get; init; }

    /// <summary>min.insync.replicas: how many replicas must have a record for acks=all.</summary>
    public required int MinInsyncReplicas { get; init; }

    /// <summary>compression.type: a codec by Kafka's name, uncompressed, or producer.</summary>
    public required string CompressionType { get; init; }

    public required Durability Durability { get; init; }

    /// <summary>remote.storage.enable: committed records are copied to the object store.</summary>
    public bool IsRemote { get; init; }

    /// <summary>remote.log.copy.disable: the object store keeps its records and gets no new ones.</summary>
    public bool IsCopyDisabled { get; init; }

    /// <summary>
    /// local.retention.ms: like <see cref="RetentionMs"/>, for segments that are also in the object store; -1 for no limit. Never -2, which
    /// stands for the value of retention.ms.
    /// </summary>
    public long LocalRetentionMs { get; init; } = -1;

    /// <summary>local.retention.bytes: like <see cref="LocalRetentionMs"/>, for the size.</summary>
    public long LocalRetentionBytes { get; init; } = -1;

    /// <summary>For a topic restored from an object store: all its leaders have higher epochs. Otherwise 0.</summary>
    public int RestoredEpoch { get; init; }

    /// <summary>Number of partitions that were restored. Later ones were added afterwards.</summary>
    public int RestoredPartitions { get; init; }

    /// <summary>min.cleanable.dirty.ratio: a log is compacted when a larger part of it is new.</summary>
    public double MinCleanableDirtyRatio { get; init; } = 0.5;

    /// <summary>min.compaction.lag.ms: younger records are not compacted.</summary>
    public long MinCompactionLagMs { get; init; }

    /// <summary>max.compaction.lag.ms: older records are compacted even if the dirty ratio is low.</summary>
    public long MaxCompactionLagMs { get; init; } = long.MaxValue;

    /// <summary>delete.retention.ms: how long tombstones stay after the first compaction.</summary>
    public long DeleteRetentionMs { get; init; } = 24L * 60 * 60 * 1000;

    /// <summary>True for the logs of coordinators, which only their coordinator shortens.</summary>
    internal bool IsInternal { get; init; }

    /// <summary>True if new records go to the object store.</summary>
    internal bool IsCopied => IsRemote && !IsCopyDisabled;

    /// <summary>True if copying is off, and remote.log.delete.on.disable confirms that the copies may go.</summary>
    internal bool IsCopyDeleted { get; init; }

    /// <summary>True until the node has reached a controller. It serves by these settings, but deletes nothing.</summary>
    internal bool MayBeOutdated { get; init; }

    /// <summary>True if <see cref="RetentionMs"/> was not chosen. It then deletes no unfinished job and no open letter.</summary>
    internal bool SparesUnfinished { get; init; }

    /// <summary>errors.deadletterqueue.group.enable: the records are dead letters.</summary>
    internal bool TakesLetters { get; init; }

    internal SchemaChecks SchemaChecks { get; init; }

    internal KeyIndexMode KeyIndex { get; init; }

    /// <summary>With key.index=versions: the number of partitions, which then never changes.</summary>
    internal int VersionedPartitions { get; init; }

    /// <summary>key.erase.ms: the time in which deleted records leave all files; null if the topic erases nothing.</summary>
    internal long? EraseMs { get; init; }

    /// <summary>key.index.header: records can be read by the values of this header; null for none.</summary>
    internal string? IndexedHeader { get; init; }

    /// <summary>key.required.headers: a list with commas, whose items may name alternatives with |.</summary>
    internal string RequiredHeaders { get; init; } = "";

    /// <summary>chronik.import.source: only an import of this source may write; null for an ordinary topic.</summary>
    internal string? ImportSource { get; init; }

    /// <summary>The key of <see cref="ImportedEpoch"/>, which a restore reads from the backup.</summary>
    internal const string ImportedEpochKey = "chronik.import.epoch";

    /// <summary>All leaders have higher epochs, because an import's source may use the others. 0 for an ordinary topic.</summary>
    internal int ImportedEpoch { get; init; }

    /// <summary>chronik.import.ends: a list with commas; empty unless <c>import finish</c> has set it.</summary>
    internal string ImportedEnds { get; init; } = "";

    /// <summary>Null without schedule.target.</summary>
    internal ScheduleConfig? Schedule { get; init; }
}
