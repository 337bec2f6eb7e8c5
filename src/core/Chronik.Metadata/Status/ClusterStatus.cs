using System.Text.Json.Serialization;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>The status of the cluster. Facts of nodes that did not answer in time are null.</summary>
internal sealed record ClusterStatus
{
    public required string ClusterId { get; init; }

    public required int Level { get; init; }

    public required NodeId AnsweredBy { get; init; }

    /// <summary><see cref="NodeId.None"/> without a controller.</summary>
    public required NodeId Controller { get; init; }

    /// <summary>The reason why nothing can be created or changed; null while there is a controller.</summary>
    public string? Problem { get; init; }

    /// <summary>The voters and learners of the metadata; null when its leader did not answer.</summary>
    public QuorumStatus? Quorum { get; init; }

    /// <summary>All registered brokers, by id.</summary>
    public required IReadOnlyList<NodeStatus> Nodes { get; init; }

    public required PartitionCounts Partitions { get; init; }

    /// <summary>Partitions without a leader or with replicas out of sync; the first 100.</summary>
    public required IReadOnlyList<PartitionTrouble> UnderReplicated { get; init; }

    public required IReadOnlyList<MoveStatus> Moves { get; init; }

    /// <summary>Null when the controller did not answer.</summary>
    public BalancerStatus? Balancer { get; init; }

    /// <summary>The replicas that are being restored from snapshots, on all nodes.</summary>
    public required IReadOnlyList<TransferStatus> Transfers { get; init; }

    /// <summary>By the nodes that answered; null without an object store.</summary>
    [JsonInclude]
    internal BackupStatus? Backup { get; init; }

    [JsonInclude]
    internal IReadOnlyList<RestoreStatus>? Restores { get; init; }

    [JsonInclude]
    internal IReadOnlyList<TopicRisk>? AtRisk { get; init; }

    /// <summary>
    /// True while the answering node may still lack metadata that was committed before it started.
    /// </summary>
    [JsonInclude]
    internal bool IsStarting { get; init; }
}

/// <param name="Leader">The controller.</param>
/// <param name="Epoch">The leader's epoch.</param>
/// <param name="Members">Voters and learners.</param>
internal sealed record QuorumStatus(NodeId Leader, int Epoch, IReadOnlyList<QuorumMemberStatus> Members);

/// <summary>A member of the metadata's group.</summary>
/// <param name="Node">Its node.</param>
/// <param name="IsVoter">False for a learner, which only follows the log.</param>
/// <param name="Lag">Missing records; -1 when unknown.</param>
internal sealed record QuorumMemberStatus(NodeId Node, bool IsVoter, long Lag);

internal sealed record NodeStatus
{
    public required NodeId Id { get; init; }

    /// <summary>One of: live, unreachable (for a short time), down, stopping, draining, standby, leaving.</summary>
    public required string State { get; init; }

    /// <summary>The state in the metadata.</summary>
    public required bool IsLive { get; init; }

    /// <summary>True when the answering node is in contact with it.</summary>
    public required bool IsReachable { get; init; }

    /// <summary>True while its replicas are being moved away.</summary>
    public required bool IsDraining { get; init; }

    /// <summary>True when it will be removed after that.</summary>
    public required bool IsLeaving { get; init; }

    /// <summary>True when it has announced that it stops.</summary>
    public required bool IsStopping { get; init; }

    public string? Rack { get; init; }

    public string? DataCenter { get; init; }

    /// <summary>The address for clients, as HOST:PORT.</summary>
    public required string Kafka { get; init; }

    /// <summary>The address for other nodes, as HOST:PORT; null when unknown, or for a node that runs alone.</summary>
    public string? Akka { get; init; }

    /// <summary>The program's version; null when the node did not answer.</summary>
    public string? Version { get; init; }

    /// <summary>The newest feature level that it supports.</summary>
    public required int NewestLevel { get; init; }

    /// <summary>Number of partitions that it leads.</summary>
    public required int Leaders { get; init; }

    /// <summary>Number of partitions whose preferred leader it is.</summary>
    public required int PreferredLeaders { get; init; }

    /// <summary>Number of replicas, also those that are being added or removed.</summary>
    public required int Replicas { get; init; }

    /// <summary>Replicas that should leave it, but that no other broker can take.</summary>
    public required int Stuck { get; init; }

    /// <summary>Null when the node did not answer.</summary>
    public DiskStatus? Disk { get; init; }

    /// <summary>A warning while the node's disk is far slower than those of the other nodes; otherwise null.</summary>
    public string? DiskProblem { get; init; }

    /// <summary>True while an operator wants others to lead its partitions.</summary>
    [JsonInclude]
    internal bool IsDemoted { get; init; }

    /// <summary>Null for a node that may lead.</summary>
    [JsonInclude]
    internal UnfitStatus? Unfit { get; init; }

    /// <summary>How complete its replicas are; null when it is no standby, or did not answer.</summary>
    public StandbyStatus? Standby { get; init; }
}

/// <summary>How complete a standby's replicas are, by its own account.</summary>
/// <param name="SecondsBehind">They have all records that were committed before this time; null while they are incomplete.</param>
/// <param name="RecordsBehind">Missing records, by the leaders' latest answers.</param>
internal sealed record StandbyStatus(double? SecondsBehind, long RecordsBehind);

/// <param name="Directory">The data directory.</param>
/// <param name="TotalBytes">The disk's size; -1 when unknown.</param>
/// <param name="FreeBytes">Free space; -1 when unknown.</param>
/// <param name="Failure">The reason why storage has stopped; null while it works.</param>
internal sealed record DiskStatus(string Directory, long TotalBytes, long FreeBytes, string? Failure);

/// <param name="Topics">Number of topics.</param>
/// <param name="All">Number of partitions.</param>
/// <param name="UnderReplicated">Partitions with replicas out of sync. Replicas that are being added do not count.</param>
/// <param name="Leaderless">Partitions without a known leader.</param>
/// <param name="Moving">Partitions that are being moved.</param>
internal sealed record PartitionCounts(int Topics, int All, int UnderReplicated, int Leaderless, int Moving);

/// <summary>A partition without a leader, or with replicas out of sync.</summary>
/// <param name="Topic">The topic's name.</param>
/// <param name="Partition">The partition's number.</param>
/// <param name="Leader"><see cref="NodeId.None"/> without a leader.</param>
/// <param name="Replicas">The nodes with a replica, the preferred leader first.</param>
/// <param name="Isr">The in-sync replicas.</param>
/// <param name="Reason">The problem, for people.</param>
internal sealed record PartitionTrouble(
    string Topic, int Partition, NodeId Leader, IReadOnlyList<NodeId> Replicas, IReadOnlyList<NodeId> Isr, string Reason);

/// <summary>A partition that is being moved.</summary>
/// <param name="Topic">The topic's name.</param>
/// <param name="Partition">The partition's number.</param>
/// <param name="From">The former replicas.</param>
/// <param name="To">The new replicas.</param>
/// <param name="Fraction">Progress of the slowest new replica, from 0 to 1; null while unknown.</param>
/// <param name="RecordsLeft">Records that the slowest new replica lacks; -1 while unknown.</param>
/// <param name="SecondsLeft">Estimated time at the current pace; null without one.</param>
internal sealed record MoveStatus(
    string Topic, int Partition, IReadOnlyList<NodeId> From, IReadOnlyList<NodeId> To, double? Fraction, long RecordsLeft,
    double? SecondsLeft);

/// <param name="IsEnabled">True when it balances by itself (chronik.balancer.enabled on the controller).</param>
/// <param name="State">
/// One of: balanced, moving, paused (see the reason), waiting (for other nodes that may join at the same time, or for an unfit one),
/// stopped (by an operator), off.
/// </param>
/// <param name="Reason">Why it does not move the rest; null when it does, or nothing is left.</param>
/// <param name="MovesLeft">Partitions that still need another replica, without those that are moving.</param>
/// <param name="SecondsLeft">Estimated time for all moves at the current pace; null while unknown.</param>
internal sealed record BalancerStatus(bool IsEnabled, string State, string? Reason, int MovesLeft, double? SecondsLeft);

/// <summary>A replica that is being restored from a snapshot.</summary>
/// <param name="Topic">The topic's name.</param>
/// <param name="Partition">The partition's number.</param>
/// <param name="From">The sending node.</param>
/// <param name="To">The receiving node.</param>
/// <param name="IsWaiting">True while the transfer waits for its turn.</param>
/// <param name="BytesDone">Bytes received.</param>
/// <param name="BytesTotal">Bytes in total; 0 while unknown.</param>
/// <param name="SecondsLeft">Estimated time at the current pace; null without one.</param>
internal sealed record TransferStatus(
    string Topic, int Partition, NodeId From, NodeId To, bool IsWaiting, long BytesDone, long BytesTotal, double? SecondsLeft);

/// <param name="Plan">All moves until the cluster is balanced.</param>
/// <param name="Reason">Why the balancer does not carry out the plan now; null when it does, or nothing is left.</param>
internal sealed record PlannedBalance(BalancerPlan Plan, string? Reason);
