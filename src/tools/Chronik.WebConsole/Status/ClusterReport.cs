using Chronik.Admin;
using Chronik.Metadata;

namespace Chronik.WebConsole;

/// <summary>The cluster, as the node that answers knows it.</summary>
internal sealed record ClusterReport
{
    public required string ClusterId { get; init; }

    public required int Self { get; init; }

    /// <summary>The controller; -1 if unknown.</summary>
    public required int Controller { get; init; }

    public required int Level { get; init; }

    public required ProblemCounts Partitions { get; init; }

    public required IReadOnlyList<MoveCount> Moves { get; init; }

    public required IReadOnlyList<NodeRow> Nodes { get; init; }

    /// <summary>The first topics that the loss of one node or rack would stop.</summary>
    public required IReadOnlyList<TopicRisk> AtRisk { get; init; }

    /// <summary>The number of all such topics.</summary>
    public required int AtRiskCount { get; init; }

    /// <summary>Null without an object store.</summary>
    public BackupStatus? Backup { get; init; }

    /// <summary>The entries of the list of problems that are about nodes, partitions and the backup.</summary>
    public IReadOnlyList<Problem> Problems { get; init; } = [];

    /// <summary>The samples of all nodes from the last 15 minutes, including nodes that are gone.</summary>
    public required SampleSeries Samples { get; init; }
}

/// <summary>Numbers of partitions by their worst trouble.</summary>
/// <param name="Starting">New partitions that are not ready yet. For some seconds, they count here instead of as a trouble.</param>
/// <param name="Internal">How many of all partitions belong to the brokers' own topics.</param>
internal sealed record ProblemCounts(
    int Topics, int All, int Leaderless, int UnderMinIsr, int UnderReplicated, int Moving, int Starting, int Internal);

/// <param name="Address">Where clients reach the node.</param>
/// <param name="Rack">The data centre and the rack.</param>
/// <param name="State">up, silent (reachable, but does not answer) or down.</param>
/// <param name="Why">Why the node is not up, or that it is draining.</param>
/// <param name="HeardAt">When the node last answered, in seconds since 1970; null if it has not since this node started.</param>
/// <param name="Report">The node's own report; null if it does not answer.</param>
internal sealed record NodeRow(int Id, string Address, string? Rack, string State, string? Why, long? HeardAt, NodeReport? Report)
{
    /// <summary>draining, leaving or standby; null for a node in normal use.</summary>
    public string? Use { get; init; }

    /// <summary>Null for a node that may lead. It comes from pings, so a node that does not answer has it, too.</summary>
    public UnfitStatus? Unfit { get; init; }

    /// <summary>How many partitions the node leads, as far as the node that answers knows.</summary>
    public int Leads { get; init; }

    /// <summary>How many replicas the metadata places on the node.</summary>
    public int Holds { get; init; }
}
