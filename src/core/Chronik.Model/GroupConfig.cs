namespace Chronik.Model;

/// <summary>Where a share group begins to read a partition that it has not read before.</summary>
internal enum ShareOffsetReset
{
    Latest,

    Earliest,

    /// <summary>At the first record that is not older than <see cref="GroupConfig.ShareResetAge"/>.</summary>
    ByDuration,
}

/// <summary>In which directions a group may change its protocol while it has members.</summary>
[Flags]
internal enum GroupMigration
{
    Disabled = 0,

    /// <summary>From the classic to the consumer protocol.</summary>
    Upgrade = 1,

    /// <summary>From the consumer to the classic protocol.</summary>
    Downgrade = 2,

    Bidirectional = Upgrade | Downgrade,
}

/// <summary>The configs of one group: its own where it has some, otherwise the broker's. They may change at any time.</summary>
internal sealed record GroupConfig
{
    /// <summary>The broker's config for <see cref="Migration"/>.</summary>
    public const string MigrationKey = "group.consumer.migration.policy";

    public static readonly GroupConfig Default = new();

    public GroupTimings Consumer { get; init; } = new();

    public GroupMigration Migration { get; init; } = GroupMigration.Bidirectional;

    public GroupTimings Share { get; init; } = new();

    public GroupTimings Streams { get; init; } = new();

    /// <summary>share.record.lock.duration.ms: how long a member may take for a record before others get it.</summary>
    public int ShareLockDurationMs { get; init; } = 30_000;

    /// <summary>share.delivery.count.limit: how often a record is delivered at most.</summary>
    public int ShareDeliveryCountLimit { get; init; } = 5;

    /// <summary>share.partition.max.record.locks: how many records of a partition members may have at a time.</summary>
    public int SharePartitionMaxLocks { get; init; } = 2_000;

    /// <summary>share.auto.offset.reset</summary>
    public ShareOffsetReset ShareOffsetReset { get; init; }

    /// <summary>With <see cref="ShareOffsetReset.ByDuration"/>; otherwise zero.</summary>
    public TimeSpan ShareResetAge { get; init; }

    /// <summary>share.isolation.level: whether members get only records of committed transactions.</summary>
    public bool ShareReadsCommitted { get; init; }

    /// <summary>share.renew.acknowledge.enable: whether a member may ask for more time for a record.</summary>
    public bool ShareAllowsRenewal { get; init; } = true;

    internal bool ShareOrdersByKey { get; init; }

    internal int ShareBackoffMs { get; init; }

    internal int ShareBackoffMaxMs { get; init; } = 300_000;

    /// <summary>streams.num.standby.replicas: how many further processes keep a copy of each task's state.</summary>
    public int StreamsStandbyReplicas { get; init; }

    /// <summary>streams.initial.rebalance.delay.ms: how long the first assignment waits for more members.</summary>
    public int StreamsInitialRebalanceDelayMs { get; init; } = 3_000;
}

/// <summary>The times of a group protocol with heartbeats.</summary>
internal sealed record GroupTimings
{
    /// <summary>session.timeout.ms: a member without a heartbeat for this long is removed.</summary>
    public int SessionTimeoutMs { get; init; } = 45_000;

    /// <summary>heartbeat.interval.ms: how often members are to send heartbeats.</summary>
    public int HeartbeatIntervalMs { get; init; } = 5_000;

    /// <summary>assignment.interval.ms: the shortest time between two assignments.</summary>
    public int AssignmentIntervalMs { get; init; } = 1_000;
}
