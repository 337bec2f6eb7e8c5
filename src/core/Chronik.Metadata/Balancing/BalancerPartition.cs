using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>A partition while the balancer plans. Topics, brokers and data centres are indexes in <see cref="BalancerModel"/>.</summary>
internal sealed class BalancerPartition(int topic, int index, int[] replicas, bool isMoving, bool hasMajority)
{
    public int Topic { get; } = topic;

    public int Index { get; } = index;

    public int[] OriginalReplicas { get; } = [.. replicas];

    public int[] Replicas { get; set; } = replicas;

    /// <summary>See <see cref="ReplicationFactors.Wanted"/>.</summary>
    public required int WantedFactor { get; init; }

    /// <summary>See <see cref="MoveWeights"/>.</summary>
    public required double Weight { get; init; }

    public bool IsMoving { get; } = isMoving;

    /// <summary>The data centre that should have the leader; -1 for any.</summary>
    public required int LeaderCenter { get; init; }

    /// <summary>
    /// True if the partition must not move: it is already moving, or too few of its replicas are live to agree to a move.
    /// </summary>
    public bool IsFixed { get; } = isMoving || !hasMajority;

    /// <summary>The reason of the first change; null if there is none.</summary>
    public string? Reason { get; set; }

    public bool Holds(int broker) => Array.IndexOf(Replicas, broker) >= 0;
}

/// <summary>A broker while the balancer plans. Its rack and its data centre are numbers, too.</summary>
internal sealed class BalancerBroker(int index, NodeId id, int rack, int center)
{
    public int Index { get; } = index;

    public NodeId Id { get; } = id;

    public int Rack { get; } = rack;

    public int Center { get; } = center;

    public required bool IsDraining { get; init; }

    public required bool IsDead { get; init; }

    /// <summary>See <see cref="BalancerInput.Unfit"/>.</summary>
    public required bool IsUnfit { get; init; }

    /// <summary>True if the broker should not become the preferred leader of more partitions.</summary>
    public required bool IsDemoted { get; init; }

    /// <summary>True if the broker may get replicas, and give some to others.</summary>
    public bool AcceptsReplicas => !IsDraining && !IsDead;

    public HashSet<BalancerPartition> Partitions { get; } = [];

    public int Leaders { get; set; }
}
