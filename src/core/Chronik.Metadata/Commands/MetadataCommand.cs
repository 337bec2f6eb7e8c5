using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>
/// A request of a client or a broker to change the metadata. <see cref="MetadataMachine.Decide"/> returns a result for each item.
/// </summary>
internal abstract record MetadataCommand;

/// <summary>Sets the cluster's id. The first command of each cluster. Returns one <see cref="ItemResult"/>.</summary>
internal sealed record FormCluster(string ClusterId) : MetadataCommand;

/// <summary>Returns a <see cref="TopicResult"/> per topic.</summary>
/// <param name="ValidateOnly">True to check the command without changing anything.</param>
internal sealed record CreateTopics(IReadOnlyList<NewTopic> Topics, bool ValidateOnly = false) : MetadataCommand;

internal sealed record NewTopic
{
    public required string Name { get; init; }

    /// <summary>-1 for the broker's default, or with <see cref="Assignments"/>.</summary>
    public int PartitionCount { get; init; } = -1;

    /// <summary>-1 for the broker's default, or with <see cref="Assignments"/>.</summary>
    public int ReplicationFactor { get; init; } = -1;

    /// <summary>True if a broker has fitted <see cref="ReplicationFactor"/> to the cluster, so that it is no operator's choice.</summary>
    [JsonInclude]
    internal bool HasDefaultFactor { get; init; }

    /// <summary>The brokers of each partition, chosen by the client; empty to let the controller choose.</summary>
    public IReadOnlyList<PartitionAssignment> Assignments { get; init; } = [];

    /// <summary>A null value is refused.</summary>
    public IReadOnlyList<KeyValuePair<string, string?>> Configs { get; init; } = [];
}

/// <summary>A partition's brokers as the client chose them, the preferred leader first.</summary>
internal sealed record PartitionAssignment(int Partition, IReadOnlyList<NodeId> Replicas);

/// <summary>
/// Creates topics whose first records are in an object store. Returns one <see cref="ItemResult"/>: all topics are created, or none.
/// After a success, each line of its message names a difference from the old cluster. Repeating the command does nothing.
/// </summary>
/// <param name="Epoch">All leaders of these topics get higher epochs.</param>
/// <param name="NextProducerId">Lower producer ids are never allocated.</param>
/// <param name="ValidateOnly">True to check the command without changing anything.</param>
internal sealed record RestoreTopics(IReadOnlyList<TopicToRestore> Topics, int Epoch, long NextProducerId, bool ValidateOnly = false)
    : MetadataCommand
{
    /// <summary>Null if the old cluster has stored none.</summary>
    [JsonInclude]
    internal SettingsToRestore? Settings { get; init; }
}

/// <param name="Records">The old cluster's settings, users, ACLs and quotas, as encoded metadata records.</param>
/// <param name="TopicDefaults">The values that its topics had if they did not set them.</param>
internal sealed record SettingsToRestore(IReadOnlyList<byte[]> Records, IReadOnlyDictionary<string, string> TopicDefaults);

/// <param name="Id">The id in the old cluster, which the topic keeps.</param>
/// <param name="Topic">The topic as it was. It gets fewer replicas if the cluster has fewer brokers.</param>
internal sealed record TopicToRestore(TopicId Id, NewTopic Topic)
{
    /// <summary>Null if the records come from the cluster's own store.</summary>
    [JsonInclude]
    internal RestoreSource? Source { get; init; }
}

/// <summary>Returns a <see cref="TopicResult"/> per topic.</summary>
internal sealed record DeleteTopics(IReadOnlyList<TopicReference> Topics) : MetadataCommand;

/// <summary>
/// Replaces an unfinished copy with an empty one, in which the groups keep their offsets. Returns one <see cref="ItemResult"/>. Repeating
/// the command does nothing.
/// </summary>
internal sealed record RestartImport(string Name, TopicId Id) : MetadataCommand;

/// <param name="Name">Null if the id is given.</param>
/// <param name="Id"><see cref="TopicId.None"/> if the name is given.</param>
internal readonly record struct TopicReference(string? Name, TopicId Id)
{
    public static TopicReference ByName(string name) => new(name, TopicId.None);

    public static TopicReference ById(TopicId id) => new(null, id);
}

/// <summary>Returns a <see cref="TopicResult"/> per topic.</summary>
/// <param name="ValidateOnly">True to check the command without changing anything.</param>
internal sealed record CreatePartitions(IReadOnlyList<MorePartitions> Topics, bool ValidateOnly = false) : MetadataCommand;

/// <param name="TotalCount">The new number of partitions, including the existing ones.</param>
/// <param name="Assignments">The brokers of each new partition in order; null to let the controller choose.</param>
internal sealed record MorePartitions(string Name, int TotalCount, IReadOnlyList<IReadOnlyList<NodeId>>? Assignments = null);

/// <summary>Replaces all configs of resources (AlterConfigs). Returns a <see cref="ConfigResult"/> per resource.</summary>
/// <param name="Resources">Keys that are not named return to their defaults.</param>
/// <param name="ValidateOnly">True to check the command without changing anything.</param>
internal sealed record AlterConfigs(IReadOnlyList<ConfigReplacement> Resources, bool ValidateOnly = false) : MetadataCommand;

/// <summary>The new configs of a resource. A null value is refused.</summary>
internal sealed record ConfigReplacement(ConfigResource Resource, IReadOnlyList<KeyValuePair<string, string?>> Configs);

/// <summary>
/// Changes single configs of resources (KIP-339). Returns a <see cref="ConfigResult"/> per resource. All changes of a resource succeed, or
/// none.
/// </summary>
/// <param name="ValidateOnly">True to check the command without changing anything.</param>
internal sealed record IncrementalAlterConfigs(IReadOnlyList<ConfigAlteration> Resources, bool ValidateOnly = false) : MetadataCommand;

/// <summary>The changes of one resource, each key at most once.</summary>
internal sealed record ConfigAlteration(ConfigResource Resource, IReadOnlyList<ConfigChange> Changes);

/// <summary>Allocates a block of producer ids. Returns one <see cref="ProducerIdsResult"/>.</summary>
internal sealed record AllocateProducerIds(int Count) : MetadataCommand;

/// <summary>
/// Registers a broker or its new endpoints, and marks it as live. Returns one <see cref="ItemResult"/>: DUPLICATE_BROKER_REGISTRATION if a
/// live broker with another data directory has the id.
/// </summary>
/// <param name="Endpoints">The broker's listeners; at least one.</param>
internal sealed record RegisterBroker(NodeId Id, ImmutableArray<BrokerEndpoint> Endpoints, string? Rack) : MetadataCommand
{
    public Guid Directory { get; init; }

    /// <summary>
    /// A random id of the process. The first registration of a process always adds a record, even if nothing else has changed.
    /// </summary>
    public Guid Incarnation { get; init; }

    /// <summary>The protocol levels that it supports between brokers.</summary>
    public ProtocolVersions Protocol { get; init; } = ProtocolVersions.Current;

    public string? DataCenter { get; init; }

    /// <summary>The broker's entry in the metadata.</summary>
    public BrokerImage ToImage() => new(Id, Endpoints, Rack)
    {
        Directory = Directory,
        Incarnation = Incarnation,
        Protocol = Protocol,
        DataCenter = DataCenter,
    };
}

/// <summary>
/// Raises the cluster's level (KIP-584). Returns one <see cref="ItemResult"/>: INVALID_UPDATE_VERSION if the controller or a registered
/// broker does not support the level, or if it is below the current one, because older nodes cannot read records of the current level.
/// </summary>
/// <param name="ValidateOnly">True to check the command without changing anything.</param>
internal sealed record ChangeLevel(int Level, bool ValidateOnly = false) : MetadataCommand;

/// <summary>
/// Reports the in-sync replicas of partitions. Returns an <see cref="ItemResult"/> per partition to their leader: FENCED_LEADER_EPOCH if a
/// later leader has reported, UNKNOWN_TOPIC_OR_PARTITION if the partition was deleted.
/// </summary>
/// <param name="Leader">The node that leads the partitions.</param>
internal sealed record ChangeIsr(NodeId Leader, IReadOnlyList<PartitionIsr> Partitions) : MetadataCommand;

/// <summary>The in-sync replicas of a partition, including the leader, and the leader's epoch.</summary>
internal sealed record PartitionIsr(TopicId Topic, int Partition, LeaderEpoch Epoch, IReadOnlyList<NodeId> Isr);

/// <summary>
/// Moves partitions to other brokers, or cancels moves (KIP-455). Returns an <see cref="ItemResult"/> per partition. The partition's leader
/// carries out the move and ends it with <see cref="CompleteReassignment"/>. A new leader continues it.
/// </summary>
/// <param name="Items">Each partition at most once.</param>
/// <param name="AllowFactorChange">True if the move may change the number of replicas.</param>
internal sealed record AlterReassignments(IReadOnlyList<Reassignment> Items, bool AllowFactorChange = true) : MetadataCommand
{
    /// <summary>Whether the balancer sent the command. It leaves partitions alone for a while after an operator has placed some.</summary>
    public bool IsFromBalancer { get; init; }
}

/// <summary>
/// Changes the number of replicas. Returns one <see cref="ItemResult"/>: all topics change, or none. After a success, its message says
/// what happens. Repeating the command changes nothing.
/// </summary>
/// <param name="Topic">Null for all topics.</param>
/// <param name="ValidateOnly">True to check the command without changing anything.</param>
internal sealed record ChangeReplicationFactor(string? Topic, int Factor, bool ValidateOnly = false) : MetadataCommand;

/// <param name="Target">The new brokers, the preferred leader first; null to cancel the current move.</param>
internal sealed record Reassignment(string Topic, int Partition, IReadOnlyList<NodeId>? Target);

/// <summary>
/// Reports that a partition's Raft group has the members that a move asked for. Returns one <see cref="ItemResult"/>: INVALID_REQUEST if
/// another move has started since, FENCED_LEADER_EPOCH if a later leader has reported. The leader repeats the report until the metadata
/// shows the end of the move, so a refusal does no harm.
/// </summary>
/// <param name="Voters">The group's current voters, in any order.</param>
internal sealed record CompleteReassignment(TopicId Topic, int Partition, LeaderEpoch Epoch, IReadOnlyList<NodeId> Voters) : MetadataCommand
{
    /// <summary>The completed move (<see cref="PartitionImage.Move"/>); null if only the voters identify it.</summary>
    public KafkaOffset? Move { get; init; }
}

/// <summary>
/// Removes a broker that will not return. Returns one <see cref="ItemResult"/>. Refused if the broker is live, because it would register
/// again at once, and if it has replicas, because no other broker would replace them.
/// </summary>
internal sealed record UnregisterBroker(NodeId Id) : MetadataCommand;

/// <summary>Marks a broker as live or down. Returns one <see cref="ItemResult"/>.</summary>
internal sealed record ChangeLiveness(NodeId Id, bool IsLive) : MetadataCommand;

/// <summary>
/// Drains a broker before it is removed or gets another disk, or ends the draining. Returns one <see cref="ItemResult"/>: POLICY_VIOLATION
/// names the data that would be lost. A success names the topics that get fewer replicas. Repeating the command does no harm.
/// </summary>
internal sealed record DrainBroker(NodeId Id, bool IsDraining) : MetadataCommand
{
    /// <summary>True to unregister the broker when it is empty.</summary>
    public bool ThenRemove { get; init; }

    /// <summary>True to make the broker a standby: it gets a replica of every partition, but never votes.</summary>
    public bool AsStandby { get; init; }
}

/// <summary>
/// Lets other brokers lead a broker's partitions, or ends that. Returns one <see cref="ItemResult"/>. Repeating the command changes
/// nothing.
/// </summary>
internal sealed record DemoteBroker(NodeId Id, bool IsDemoted, bool ValidateOnly = false) : MetadataCommand;
