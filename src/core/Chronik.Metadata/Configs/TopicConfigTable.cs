using static Chronik.Metadata.ConfigValues;
using static Chronik.Metadata.TopicConfigs;

namespace Chronik.Metadata;

/// <summary>The table of all topic configs. Validation, defaults, DescribeConfigs and docs/reference/topic-settings.md use it.</summary>
internal static class TopicConfigTable
{
    private const string MaxLong = "9223372036854775807";

    public static readonly ConfigKey[] Keys = [.. new[]
    {
        new ConfigKey
        {
            Name = CleanupPolicy,
            Type = ConfigType.List,
            Default = "delete",
            BrokerKey = "log.cleanup.policy",
            Check = CheckCleanupPolicy,
            Doc = "What to do with old segments: delete them (delete), keep only the last record of each key (compact), or both. "
                + "Empty: keep all records forever.",
        },
        new ConfigKey
        {
            Name = CompressionType,
            Type = ConfigType.String,
            Default = "producer",
            BrokerKey = "compression.type",
            Check = OneOf("producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"),
            Doc = "How batches are stored: as the producer compressed them (producer), or compressed again by the leader.",
        },
        new ConfigKey
        {
            Name = DeleteRetentionMs,
            Type = ConfigType.Long,
            Default = "86400000",
            BrokerKey = "log.cleaner.delete.retention.ms",
            Check = Range(0),
            Doc = "How long the deletion of a key (a record without a value) stays readable after the first compaction, in " +
                  "milliseconds. It is removed after all replicas have compacted that part of the log.",
        },
        new ConfigKey
        {
            Name = Durability,
            Type = ConfigType.String,
            Default = "fsync",
            BrokerKey = "durability",
            Check = OneOf("fsync", "relaxed"),
            Doc = "When a record is acknowledged: once a majority has synced it to disk (fsync), or once a majority has it in the page " +
                  "cache (relaxed), where it survives a crash of the process but not of the machine.",
        },
        Throttled(
            FollowerThrottledReplicas,
            "The replicas, as partition:broker, that catch up no faster than follower.replication.throttled.rate of their broker; *: all."),
        new ConfigKey
        {
            Name = LeaderDataCenter,
            Type = ConfigType.String,
            Default = "",
            BrokerKey = LeaderDataCenter,
            Doc = "The data centre (chronik.datacenter) that holds most replicas of each partition, and its leader while a replica " +
                  "there is in sync. Producers there need not wait for another data centre. Empty: any.",
        },
        Throttled(
            LeaderThrottledReplicas,
            "The leaders, as partition:broker, that send to replicas that catch up no faster than leader.replication.throttled.rate of " +
            "their broker; *: all."),
        new ConfigKey
        {
            Name = MaxCompactionLagMs,
            Type = ConfigType.Long,
            Default = MaxLong,
            BrokerKey = "log.cleaner.max.compaction.lag.ms",
            Check = Range(1),
            Doc = "A log is compacted when a new record in it is older than this, in milliseconds, even if min.cleanable.dirty.ratio " +
                  "is not reached. Segments are also closed by then.",
        },
        new ConfigKey
        {
            Name = MaxMessageBytes,
            Type = ConfigType.Int,
            Default = "1048588",
            BrokerKey = "message.max.bytes",
            Check = Range(0),
            Doc = "The largest record batch that is accepted, in bytes as it arrives.",
        },
        new ConfigKey
        {
            Name = MessageTimestampAfterMaxMs,
            Type = ConfigType.Long,
            Default = "3600000",
            BrokerKey = "log.message.timestamp.after.max.ms",
            Check = Range(0),
            Doc = "How far a producer's timestamp may lie ahead of the broker's clock, in milliseconds. Only for CreateTime.",
        },
        new ConfigKey
        {
            Name = MessageTimestampBeforeMaxMs,
            Type = ConfigType.Long,
            Default = MaxLong,
            BrokerKey = "log.message.timestamp.before.max.ms",
            Check = Range(0),
            Doc = "How far a producer's timestamp may lie behind the broker's clock, in milliseconds. Only for CreateTime.",
        },
        new ConfigKey
        {
            Name = MessageTimestampType,
            Type = ConfigType.String,
            Default = "CreateTime",
            BrokerKey = "log.message.timestamp.type",
            Check = OneOf("CreateTime", "LogAppendTime"),
            Doc = "Whether a record keeps the producer's timestamp or gets the time at which it was appended.",
        },
        new ConfigKey
        {
            Name = MinCleanableDirtyRatio,
            Type = ConfigType.Double,
            Default = "0.5",
            BrokerKey = "log.cleaner.min.cleanable.ratio",
            Check = CheckRatio,
            Doc = "A log is compacted when more than this part of it, in bytes, is new since the last time.",
        },
        new ConfigKey
        {
            Name = MinCompactionLagMs,
            Type = ConfigType.Long,
            Default = "0",
            BrokerKey = "log.cleaner.min.compaction.lag.ms",
            Check = Range(0),
            Doc = "Records younger than this, and all records after them, are not compacted. In milliseconds.",
        },
        new ConfigKey
        {
            Name = LocalRetentionBytes,
            Type = ConfigType.Long,
            Default = "-2",
            BrokerKey = "log.local.retention.bytes",
            Check = Range(-2),
            Doc = "With remote.storage.enable=true, brokers delete the oldest segments of a partition that are in the object store, while "
                + "they have more of it than this. Consumers still get all of it. -1: no limit; -2: as retention.bytes.",
        },
        new ConfigKey
        {
            Name = LocalRetentionMs,
            Type = ConfigType.Long,
            Default = "-2",
            BrokerKey = "log.local.retention.ms",
            Check = Range(-2),
            Doc = "With remote.storage.enable=true, brokers delete a segment that is in the object store, once its records are older than "
                + "this, in milliseconds. Consumers still get them. -1: never; -2: as retention.ms.",
        },
        new ConfigKey
        {
            Name = MinInsyncReplicas,
            Type = ConfigType.Int,
            Default = "1",
            BrokerKey = "min.insync.replicas",
            Check = Range(1),
            Doc = "With acks=all, how many replicas must have a record. A majority of the replicas always must, and " +
                  "a higher value than the number of replicas counts as that number.",
        },
        new ConfigKey
        {
            Name = RetentionBytes,
            Type = ConfigType.Long,
            Default = "-1",
            BrokerKey = "log.retention.bytes",
            Check = Range(-1),
            Doc = "The oldest segments of a partition are deleted while it is larger than this. -1: no limit.",
        },
        new ConfigKey
        {
            Name = RetentionMs,
            Type = ConfigType.Long,
            Default = "604800000",
            BrokerKey = "log.retention.ms",
            Check = Range(-1),
            Doc = "A segment is deleted once the largest timestamp of its records is older than this, in milliseconds, and all segments " +
                  "before it are deleted. -1: never. Unless it is set, unfinished jobs, open dead letters and topics with key.index stay.",
        },
        new ConfigKey
        {
            Name = SegmentBytes,
            Type = ConfigType.Int,
            Default = "1073741824",
            BrokerKey = "log.segment.bytes",
            Check = Range(1 << 20),
            Doc = "A segment is closed once it is this large. Only closed segments are deleted or compacted.",
        },
        new ConfigKey
        {
            Name = SegmentMs,
            Type = ConfigType.Long,
            Default = "604800000",
            BrokerKey = "log.roll.ms",
            Check = Range(1),
            Doc = "A segment is closed by a batch whose timestamp is more than this later than that of its first one, in milliseconds, " +
                  "so that it can be deleted.",
        },
        Ignored("compression.gzip.level", ConfigType.Int, "-1", CheckGzipLevel, "The leader compresses with a fixed level."),
        Ignored("compression.lz4.level", ConfigType.Int, "9", Range(1, 17), "The leader compresses with a fixed level."),
        Ignored("compression.zstd.level", ConfigType.Int, "3", Range(-131072, 22), "The leader compresses with a fixed level."),
        Ignored("file.delete.delay.ms", ConfigType.Long, "60000", Range(0), "Deleted segments are removed at once."),
        Ignored("flush.messages", ConfigType.Long, MaxLong, Range(1), "Records are on disk when they are acknowledged; see durability."),
        Ignored("flush.ms", ConfigType.Long, MaxLong, Range(0), "Records are on disk when they are acknowledged; see durability."),
        Ignored("index.interval.bytes", ConfigType.Int, "4096", Range(0), "The index's density is fixed."),
        Ignored("preallocate", ConfigType.Boolean, "false", null, "The write-ahead log is always preallocated, segments never are."),
        Ignored("segment.index.bytes", ConfigType.Int, "10485760", Range(4), "An index grows with its segment."),
        Ignored("segment.jitter.ms", ConfigType.Long, "0", Range(0), "Closing a segment is cheap, so many may close at once."),
        new ConfigKey
        {
            Name = RemoteCopyDisable,
            Type = ConfigType.Boolean,
            Default = "false",
            Doc = "Stops copying records to the object store. Records that are there stay.",
        },
        new ConfigKey
        {
            Name = RemoteDeleteOnDisable,
            Type = ConfigType.Boolean,
            Default = "false",
            Doc = "Whether remote.storage.enable may be turned off. Everything that the object store has of the topic is deleted then, "
                + "after chronik.remote.keep-deleted.",
        },
        new ConfigKey
        {
            Name = RemoteStorageEnable,
            BrokerKey = RemoteConfigs.CopyAll,
            Type = ConfigType.Boolean,
            Default = "false",
            Doc = "Whether committed records are copied to the object store. With chronik.remote.store, they are copied unless false is "
                + "set. Set true to let local.retention.ms and local.retention.bytes apply.",
        },
        Ignored(
            "unclean.leader.election.enable",
            ConfigType.Boolean,
            "false",
            OneOf("false"),
            "A replica without every committed record never leads; only 'false' is accepted."),
        Ignored("remote.copy.lag.bytes", ConfigType.Long, "-1", Range(-1), "The copy is a backup, so it is not delayed."),
        Ignored("remote.copy.lag.ms", ConfigType.Long, "0", Range(-1), "The copy is a backup, so it is not delayed."),
        Ignored(
            "max.decompressed.message.bytes", ConfigType.Int, "2147483639", OneOf("2147483639"),
            "There is no such limit for one record; only the default is accepted."),
        KeyIndexConfigs.Key,
        DeadLetterConfigs.TopicKey,
    }.Concat(KeyIndexConfigs.KeysForVersions).Concat(SchemaConfigs.Keys).Concat(ScheduleConfigs.Keys).Concat(ImportConfigs.Keys)
        .OrderBy(key => key.Name, StringComparer.Ordinal)];

    private static ConfigKey Throttled(string name, string doc) =>
        new() { Name = name, Type = ConfigType.List, Default = "", Check = CheckThrottled, Doc = doc };

    public static ConfigKey Ignored(string name, ConfigType type, string value, Func<string, string?>? check, string why) => new()
    {
        Name = name,
        Type = type,
        Default = value,
        Check = check ?? (_ => null),
        Effect = ConfigEffect.None,
        Doc = $"No effect. {why}",
    };

    /// <summary>As in Kafka, the list may be empty and may repeat a value, but no item may be empty.</summary>
    private static string? CheckCleanupPolicy(string value) =>
        value.Length == 0 || value.Split(',', StringSplitOptions.TrimEntries).All(policy => policy is "delete" or "compact")
            ? null : "must be delete, compact, both, or empty";

    private static string? CheckGzipLevel(string value) => Int(value) is -1 or (>= 1 and <= 9) ? null : "must be between 1 and 9, or -1";

    private static string? CheckThrottled(string value)
    {
        bool fits = value == "*" || List(value).All(item =>
            item.Split(':') is [var partition, var broker] && int.TryParse(partition, out _) && int.TryParse(broker, out _));
        return fits ? null : "must be * or a list of partition:broker";
    }

    private static string? CheckRatio(string value) => Double(value) is >= 0 and <= 1 ? null : "must be between 0 and 1";
}
