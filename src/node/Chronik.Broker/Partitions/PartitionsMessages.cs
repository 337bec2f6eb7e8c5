using System.Collections.Immutable;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Partitions;

/// <summary>To /partitions, from the controller: start these replicas.</summary>
internal sealed record AssignReplicas(IReadOnlyList<ReplicaAssigned> Replicas);

/// <summary>To /partitions, from the controller: delete these replicas and their data.</summary>
/// <param name="AreElsewhere">True when other nodes still have the partitions, false when their topics were deleted.</param>
internal sealed record UnassignReplicas(IReadOnlyList<PartitionId> Groups, bool AreElsewhere = false);

/// <summary>
/// To /partitions, from the controller: the replicas of these partitions are being moved, or a move has ended. Only partitions on this node
/// are listed.
/// </summary>
internal sealed record PartitionsMoved(IReadOnlyList<KeyValuePair<PartitionId, PartitionImage>> Partitions);

/// <summary>
/// To /partitions, from the controller once the metadata are loaded: the complete list of replicas that belong on this node.
/// </summary>
/// <param name="Configs">The settings of every topic.</param>
/// <param name="Partitions">The metadata of the partitions on this node.</param>
internal sealed record ReconcileReplicas(
    IReadOnlyList<ReplicaAssigned> Replicas,
    IReadOnlyList<KeyValuePair<TopicId, TopicConfig>> Configs,
    IReadOnlyList<KeyValuePair<PartitionId, PartitionImage>> Partitions)
{
    public ImmutableArray<NodeId> Standbys { get; init; } = [];

    /// <summary>True for a partition that the metadata lack, although this node has read no deletion of its topic.</summary>
    public Func<PartitionId, bool> IsForgotten { get; init; } = _ => false;
}

/// <summary>
/// To /partitions, from the controller: all messages that result from the metadata records before <paramref name="End"/> have been sent.
/// </summary>
internal sealed record MetadataFollowed(KafkaOffset End);

internal sealed record ConfigureTopic(TopicId Topic, TopicConfig Config);

/// <summary>To /partitions, from storage: a replica's files were deleted, or the deletion failed.</summary>
internal sealed record ReplicaDropped(PartitionId Group, Exception? Failure);

/// <summary>Published on the event stream by /partitions: a replica's actor has ended.</summary>
internal sealed record ReplicaEnded(PartitionId Group);

/// <summary>To /partitions, from storage: a partition holds too much of the WAL.</summary>
internal sealed record CheckpointNeeded(PartitionId Group);
