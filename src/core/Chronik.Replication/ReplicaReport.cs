using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Replication;

/// <summary>An event that a replica reports to its node.</summary>
internal abstract record ReplicaReport;

/// <summary>The replica may vote again, and has everything that its node had lost.</summary>
internal sealed record ReplicaRecovered(PartitionId Group) : ReplicaReport;

/// <summary>The replica stops, because its files are damaged.</summary>
/// <param name="Voters">The voters of the group, as far as the replica knows; empty if it does not.</param>
internal sealed record ReplicaDamaged(PartitionId Group, string Reason, ImmutableArray<NodeId> Voters) : ReplicaReport
{
    /// <summary>True if the files are intact, but contradict the leader. They may have committed records that no other node has.</summary>
    public bool MayBeOnlyCopy { get; init; }
}

/// <summary>The leader's log replaces the last records of this replica, which does not know them as committed.</summary>
internal sealed record RecordsReplaced(TopicPartition Name, string Outcome) : ReplicaReport;

/// <summary>The replica continues, although some of its files are damaged.</summary>
internal sealed record ReplicaSuspect(PartitionId Group, string Reason, ImmutableArray<NodeId> Voters, LeaderEpoch Epoch) : ReplicaReport
{
    /// <summary>True if the replica leads and no other one can take its place.</summary>
    public bool MustStay { get; init; }
}

/// <summary>The leader has deleted the first records of a partition, because of retention or a request.</summary>
internal sealed record RecordsDeleted(string Topic, bool IsAsked, long Records, long Bytes) : ReplicaReport;

/// <summary>The group has the voters that a move wants. The leader repeats this until other members are wanted.</summary>
internal sealed record MembersReached(PartitionId Group, LeaderEpoch Epoch, KafkaOffset Move, ImmutableArray<NodeId> Voters)
    : ReplicaReport;

/// <summary>The in-sync replicas that the leader has found. Reported when it begins to lead, and after every change.</summary>
internal sealed record IsrUpdate(PartitionId Group, LeaderEpoch Epoch, ImmutableArray<NodeId> Isr) : ReplicaReport
{
    /// <summary>True if the epoch must be recorded even if the set has not changed.</summary>
    public bool IsClaim { get; init; }
}

/// <summary>A reader has found the first damage in a replica's log, or the damage is gone.</summary>
/// <param name="Reason">Null if it is gone.</param>
internal sealed record DamageChanged(PartitionId Group, string? Reason) : ReplicaReport;
