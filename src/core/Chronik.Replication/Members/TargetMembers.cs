using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Replication;

/// <summary>
/// Tells a replica which members its group should have. The leader changes the group step by step until it has them; new voters learn
/// first. A later message replaces this one. Only the end of a move is reported (<see cref="MembersReached"/>).
/// </summary>
/// <param name="Voters">The preferred leader comes first.</param>
internal sealed record TargetMembers(ImmutableArray<NodeId> Voters, ImmutableArray<NodeId> Learners)
{
    /// <summary>The offset of the move's record in the metadata; unknown if this is no move.</summary>
    public KafkaOffset Move { get; init; } = KafkaOffset.Unknown;

    public bool IsMove => Move != KafkaOffset.Unknown;

    /// <summary>
    /// True if the metadata on this node want the same members, and have recorded this term of leadership. The term is recorded after
    /// everything that earlier leaders acted on. So this node then knows all of that, and the metadata refuse later reports of earlier
    /// leaders.
    /// </summary>
    public bool IsConfirmedBy(RecordedPartition? recorded, LeaderEpoch epoch) => recorded is { } known
        && known.IsrEpoch == epoch && known.Move == Move && known.Target.SequenceEqual(Voters);
}

/// <summary>A partition in the metadata, as far as this node has read them.</summary>
/// <param name="IsrEpoch">The epoch of the leader that reported the in-sync replicas.</param>
/// <param name="Target">The wanted replicas.</param>
/// <param name="Move">The offset of the move that they are wanted for; unknown if there is none.</param>
internal readonly record struct RecordedPartition(
    ImmutableArray<NodeId> Isr, LeaderEpoch IsrEpoch, ImmutableArray<NodeId> Target, KafkaOffset Move);
