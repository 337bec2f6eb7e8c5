using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>Shared by all parts of one replica of a Raft group: the node, the Raft core, the topic's settings, and the effects.</summary>
internal sealed class GroupContext(ReplicaOptions options, ReplicaServices node, RaftCore core, IReplicaEffects effects)
{
    /// <summary>Used until the topic's settings are known: nothing is deleted, every write is synced, and no client is served.</summary>
    public static readonly TopicConfig UntilConfigured = new()
    {
        IsCompacted = true,
        IsDeleted = false,
        RetentionMs = -1,
        RetentionBytes = -1,
        SegmentBytes = 128 << 20,
        SegmentMs = (long)TimeSpan.FromDays(7).TotalMilliseconds,
        MaxMessageBytes = 64 << 20,
        TimestampType = TimestampType.CreateTime,
        TimestampBeforeMaxMs = long.MaxValue,
        TimestampAfterMaxMs = long.MaxValue,
        MinInsyncReplicas = 1,
        CompressionType = "producer",
        Durability = Durability.Fsync,
    };

    public ReplicaServices Node => node;

    public RaftCore Core => core;

    public IReplicaEffects Effects => effects;

    public TopicPartition Name => options.Name;

    public PartitionId Id => options.Group;

    /// <summary>A random number for each start of the replica.</summary>
    public ulong Seed => options.Raft.Seed;

    /// <summary>All members but this one.</summary>
    public ImmutableArray<NodeId> Others => Core.Membership.All.Remove(Self);

    public NodeId Self => node.Nodes.Self;

    public TopicConfig Config { get; set; } = options.Config;

    /// <summary>True once the topic's settings are known. They decide how requests are handled, so they are never assumed.</summary>
    public bool IsConfigured => IsMetadata || !ReferenceEquals(Config, UntilConfigured);

    /// <summary>False until this node has reached a controller.</summary>
    public bool HasCurrentConfig => IsConfigured && !Config.MayBeOutdated;

    /// <summary>Monotonic time, not the time of day.</summary>
    public long NowMs => (long)Node.Time.GetElapsedTime(0).TotalMilliseconds;

    public bool IsMetadata => options.Group == PartitionId.Metadata;

    public bool Has(ReplicaFault fault) => options.PlantedFault == fault;
}
