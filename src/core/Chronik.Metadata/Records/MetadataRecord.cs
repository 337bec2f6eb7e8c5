using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

/// <param name="Kind">Commands refuse a value that is not in the enumeration.</param>
internal readonly record struct ConfigResource(ConfigResourceKind Kind, string Name)
{
    public static readonly ConfigResource AllBrokers = new(ConfigResourceKind.Broker, "");

    /// <summary>
    /// The cluster's own defaults, recorded when it is created. A broker's configuration file overrides them. No request can change them,
    /// because no broker has this name.
    /// </summary>
    public static readonly ConfigResource ClusterDefaults = new(ConfigResourceKind.Broker, "cluster");

    public static ConfigResource OfTopic(string name) => new(ConfigResourceKind.Topic, name);

    public static ConfigResource OfGroup(string id) => new(ConfigResourceKind.Group, id);

    public static ConfigResource OfClientMetrics(string name) => new(ConfigResourceKind.ClientMetrics, name);

    public static ConfigResource OfBroker(NodeId id) => new(ConfigResourceKind.Broker, id.ToString());

    public override string ToString() => Kind switch
    {
        ConfigResourceKind.Topic => $"topic '{Name}'",
        ConfigResourceKind.Broker when Name.Length == 0 => "all brokers",
        ConfigResourceKind.Broker => $"broker {Name}",
        ConfigResourceKind.Group => $"group '{Name}'",
        ConfigResourceKind.ClientMetrics => $"client metrics subscription '{Name}'",
        _ => $"resource type {(byte)Kind} '{Name}'",
    };
}

/// <summary>A change of the metadata, as one record of __cluster_metadata. See <see cref="MetadataRecordCodec"/> for the format.</summary>
internal abstract record MetadataRecord;

/// <summary>The cluster was created, or a standby has taken it over under a new id.</summary>
internal sealed record ClusterFormed(string ClusterId) : MetadataRecord;

/// <summary>Raises the cluster's level. The records after it may need the new level.</summary>
internal sealed record LevelChanged(int Level) : MetadataRecord;

internal sealed record TopicCreated(
    string Name,
    TopicId Id,
    ImmutableArray<PartitionImage> Partitions,
    ImmutableSortedDictionary<string, string> Configs) : MetadataRecord;

/// <summary>
/// The topic of the record before this one was restored from an object store. Both records are in one batch, so that no broker serves the
/// topic without its old records.
/// </summary>
/// <param name="Id">The topic keeps the id that it had in the old cluster.</param>
/// <param name="Epoch">All leaders of the topic get higher epochs.</param>
/// <param name="Partitions">Number of restored partitions. Later ones were added afterwards.</param>
internal sealed record TopicRestored(TopicId Id, int Epoch, int Partitions) : MetadataRecord
{
    /// <summary>Null if the records come from the cluster's own store, which has the plan.</summary>
    internal RestoreSource? Source { get; init; }
}

/// <summary>Where a restored topic's records come from, if they are objects of another cluster or of another topic.</summary>
/// <param name="Store">As in chronik.remote.store; null for the cluster's own.</param>
/// <param name="Topic">The id under which that store has the records.</param>
/// <param name="Partitions">By number: the outline of each partition's plan, as JSON.</param>
internal sealed record RestoreSource(string? Store, TopicId Topic, IReadOnlyList<string> Partitions);

internal sealed record TopicDeleted(TopicId Id) : MetadataRecord;

/// <param name="First">The number of the first new partition.</param>
internal sealed record PartitionsAdded(TopicId Id, int First, ImmutableArray<PartitionImage> Partitions) : MetadataRecord;

/// <summary>A leader has reported its partition's in-sync replicas.</summary>
/// <param name="Isr">Includes the leader. In the order of the replicas.</param>
internal sealed record IsrChanged(TopicId Id, int Partition, LeaderEpoch Epoch, ImmutableArray<NodeId> Isr) : MetadataRecord;

/// <param name="Value">Null after the config was removed, so that the default applies.</param>
internal sealed record ConfigChanged(ConfigResource Resource, string Key, string? Value) : MetadataRecord;

/// <summary>All producer ids below <paramref name="NextProducerId"/> are allocated.</summary>
internal sealed record ProducerIdsAllocated(long NextProducerId) : MetadataRecord;

internal sealed record BrokerRegistered(NodeId Id, ImmutableArray<BrokerEndpoint> Endpoints, string? Rack) : MetadataRecord
{
    /// <summary>The id of its data directory; empty in records of version 0.</summary>
    public Guid Directory { get; init; }

    /// <summary>The id of the process that registered; empty in records of version 0.</summary>
    public Guid Incarnation { get; init; }

    /// <summary>The protocol levels that it supports between brokers.</summary>
    public ProtocolVersions Protocol { get; init; } = ProtocolVersions.First;

    public string? DataCenter { get; init; }
}

/// <summary>A broker was unreachable for too long, or has returned. A registration also makes it live.</summary>
internal sealed record BrokerLivenessChanged(NodeId Id, bool IsLive) : MetadataRecord;

/// <param name="IsLeaving">True to unregister the broker when it is empty; only if it drains.</param>
internal sealed record BrokerDrainingChanged(NodeId Id, bool IsDraining, bool IsLeaving) : MetadataRecord
{
    /// <summary>True to give the broker a replica of every partition, which never votes; only if it drains.</summary>
    public bool IsStandby { get; init; }
}

/// <summary>Sets <see cref="BrokerImage.IsDemoted"/>.</summary>
internal sealed record BrokerDemotionChanged(NodeId Id, bool IsDemoted) : MetadataRecord;

/// <summary>A partition's move has started, changed or ended. The values replace those of the <see cref="PartitionImage"/>.</summary>
internal sealed record ReassignmentChanged(
    TopicId Id,
    int Partition,
    ImmutableArray<NodeId> Replicas,
    ImmutableArray<Guid> Directories,
    ImmutableArray<NodeId> Adding,
    ImmutableArray<NodeId> Removing) : MetadataRecord;

/// <summary>Sets <see cref="TopicImage.WantedFactor"/>.</summary>
internal sealed record FactorWanted(TopicId Id, int Factor) : MetadataRecord;

/// <summary>A broker was removed for good. A new registration brings it back.</summary>
internal sealed record BrokerUnregistered(NodeId Id) : MetadataRecord;

/// <summary>
/// Cancels all records before it. The rest of the batch states the whole image again (<see cref="MetadataSnapshot.ToRecords"/>), so that
/// the older part of the log can be deleted.
/// </summary>
internal sealed record MetadataRestated : MetadataRecord;
