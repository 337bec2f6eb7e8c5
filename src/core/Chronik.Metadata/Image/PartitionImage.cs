using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

/// <param name="Replicas">
/// The brokers of the partition, the preferred leader first. They are the voters of its Raft group. During a move, the target brokers come
/// first, then the ones to remove.
/// </param>
/// <param name="Directories">
/// The data directory of each broker when the replica was placed there (KIP-858), in the same order; <see cref="Guid.Empty"/> if unknown. A
/// broker with another directory has lost the replica and its votes.
/// </param>
internal sealed record PartitionImage(ImmutableArray<NodeId> Replicas, ImmutableArray<Guid> Directories)
{
    /// <summary>A partition with unknown directories.</summary>
    public PartitionImage(ImmutableArray<NodeId> replicas)
        : this(replicas, [.. new Guid[replicas.Length]])
    {
    }

    private readonly ImmutableArray<NodeId> _isr;

    /// <summary>
    /// The in-sync replicas that the last leader reported; all replicas until a leader has reported. A new leader starts with this list,
    /// and then uses its own.
    /// </summary>
    public ImmutableArray<NodeId> Isr
    {
        get
        {
            if (_isr.IsDefault) return Replicas;
            foreach (NodeId node in _isr)
                if (!Replicas.Contains(node))
                    return [.. _isr.Where(Replicas.Contains)];
            return _isr;
        }

        init => _isr = value;
    }

    /// <summary>The epoch of the leader that reported <see cref="Isr"/>; unknown if none has.</summary>
    public LeaderEpoch IsrEpoch { get; init; } = LeaderEpoch.Unknown;

    /// <summary>During a move: the new replicas (KIP-455). Otherwise empty.</summary>
    public ImmutableArray<NodeId> Adding { get; init; } = [];

    /// <summary>
    /// During a move: the replicas to remove afterwards. Otherwise empty. A replica that is also in <see cref="Adding"/> was added by an
    /// earlier move, which was replaced or cancelled.
    /// </summary>
    public ImmutableArray<NodeId> Removing { get; init; } = [];

    /// <summary>
    /// Identifies the current move by the offset of the record that started or restated it. All nodes use the same value, and no two moves
    /// share one. Unknown if there is no move.
    /// </summary>
    public KafkaOffset Move { get; init; } = KafkaOffset.Unknown;

    public bool IsMoving => !Adding.IsEmpty || !Removing.IsEmpty;

    /// <summary>The replicas after the current move.</summary>
    public ImmutableArray<NodeId> Target => Removing.IsEmpty ? Replicas : Replicas.RemoveRange(Removing);

    /// <summary>The replicas before the current move.</summary>
    public ImmutableArray<NodeId> Origin => Adding.IsEmpty ? Replicas : Replicas.RemoveRange(Adding);

    internal ReassignmentChanged ToRecord(TopicId topic, int partition) =>
        new(topic, partition, Replicas, Directories, Adding, Removing);
}
