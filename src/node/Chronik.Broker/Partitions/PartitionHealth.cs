using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Partitions;

/// <summary>The worst problem of a partition. The most serious one comes last.</summary>
internal enum PartitionProblem
{
    /// <summary>All replicas are in sync.</summary>
    None,

    Moving,

    /// <summary>Some replicas are not in sync.</summary>
    UnderReplicated,

    /// <summary>There are fewer in-sync replicas than min.insync.replicas: writes with acks=all are refused.</summary>
    UnderMinIsr,

    /// <summary>No leader is known: the partition is not available.</summary>
    Leaderless,
}

/// <summary>The health of a partition, as far as this node knows.</summary>
/// <param name="OutOfSync">The replicas that are out of sync. Replicas that a move is adding do not count.</param>
/// <param name="Why">The problem in words; null if there is none.</param>
internal sealed record PartitionHealth(PartitionProblem Problem, IReadOnlyList<NodeId> OutOfSync, string? Why)
{
    internal const string NoLeader =
        "no leader is known: an election is under way, or its replicas cannot reach each other or lost their data";

    /// <param name="minIsr">Returns the topic's min.insync.replicas.</param>
    /// <param name="isThere">Whether a node is reachable.</param>
    /// <param name="failure">Why this node's own replica has stopped; null if it has not.</param>
    public static PartitionHealth Of(
        PartitionLocation location, PartitionImage image, Func<int> minIsr, Func<NodeId, bool> isThere, string? failure = null)
    {
        IReadOnlyList<NodeId> replicas = location.Replicas;
        IReadOnlyList<NodeId> behind =
            [.. replicas.Where(node => !location.Isr.Contains(node) && !image.Adding.Contains(node))];
        string failureSuffix = failure is null ? "" : $"; this node's replica has stopped: {failure}";
        if (!location.Leader.IsSome)
        {
            List<NodeId> missing = [.. replicas.Where(node => !isThere(node))];
            int majority = (replicas.Count / 2) + 1;
            return new(PartitionProblem.Leaderless, behind, replicas.Count - missing.Count < majority
                ? WithoutMajority(missing, replicas.Count, majority) + failureSuffix
                : NoLeader + failureSuffix);
        }

        if (behind.Count > 0)
        {
            string why = string.Join(", ", behind.Select(node => isThere(node) ? $"node {node} is behind" : $"node {node} is down"));
            int needed = Math.Min(minIsr(), replicas.Count - image.Adding.Length);
            return location.Isr.Count < needed
                ? new(
                    PartitionProblem.UnderMinIsr, behind,
                    $"acks=all is refused: {location.Isr.Count} in sync, {needed} needed; {why}{failureSuffix}")
                : new(PartitionProblem.UnderReplicated, behind, why + failureSuffix);
        }

        return image.IsMoving
            ? new(PartitionProblem.Moving, behind, $"moves from {Nodes(image.Origin)} to {Nodes(image.Target)}{failureSuffix}")
            : new(PartitionProblem.None, behind, failure is null ? null : failureSuffix[2..]); // Without the leading "; ".
    }

    private static string WithoutMajority(List<NodeId> missing, int replicas, int majority) => replicas == 1
        ? $"its only replica is on {Nodes(missing)}, which cannot be reached"
        : $"no majority: it needs {majority} of its {replicas} replicas, but {Nodes(missing)} cannot be reached";

    internal static string Nodes(IReadOnlyCollection<NodeId> nodes) =>
        nodes.Count == 1 ? $"node {nodes.First()}" : $"nodes {string.Join(", ", nodes)}";
}
