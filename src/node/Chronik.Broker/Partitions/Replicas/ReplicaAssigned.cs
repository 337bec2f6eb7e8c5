using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Broker.Partitions;

/// <summary>Event: a replica was assigned to this node.</summary>
/// <param name="Voters">The group's first voters; empty for a replica that learns its members from the leader.</param>
internal sealed record ReplicaAssigned(PartitionId Group, TopicPartition Name, IReadOnlyList<NodeId> Voters)
{
    /// <summary>A directory id that no node has. It marks a replica as lost although the node keeps its directory.</summary>
    private static readonly Guid LostDirectory = new("ffffffff-ffff-ffff-ffff-ffffffffffff");

    /// <summary>
    /// The directory of each voter at the time of the assignment; empty where it was unknown (KIP-858). A replica whose node now has
    /// another directory has lost its data. If no voters are known, the list has at most this replica's own directory.
    /// </summary>
    public IReadOnlyList<Guid> Directories { get; init; } = [];

    /// <summary>
    /// Creates a replica that joins an existing group. The node may have been a member before and may have lost its votes, so the replica
    /// has no vote until the leader has seen that it has all records.
    /// </summary>
    public static ReplicaAssigned Newcomer(PartitionId partitionId, TopicPartition name) =>
        new(partitionId, name, []) { Directories = [LostDirectory] };

    /// <summary>
    /// The voters before the log's first entry. The metadata's group is special: no entry names its founders, the nodes that created the
    /// cluster. So a founder whose replica is filled again takes them from its identity. The result is empty for a node that joined later,
    /// and in a cluster with a single founder: there, entries of the log have added the voters.
    /// </summary>
    public IReadOnlyList<NodeId> FirstVoters(NodeIdentity identity)
    {
        if (Group != PartitionId.Metadata || Voters.Count > 0) return Voters;
        NodeId[] founders = [.. identity.MetadataVoters.Select(voter => voter.Id)];
        return founders.Length > 1 && founders.Contains(identity.NodeId) ? founders : [];
    }

    /// <summary>Returns whether the node, with its present directory, has lost data or votes of this replica.</summary>
    public bool IsLostBy(NodeId node, Guid directory)
    {
        if (Voters.Count == 0) return Directories.Count == 1 && Directories[0] != directory;
        for (int i = 0; i < Directories.Count && i < Voters.Count; i++)
            if (Voters[i] == node) return Directories[i] != Guid.Empty && Directories[i] != directory;
        return false;
    }

    /// <summary>Returns a copy that marks the node's replica as lost, even in its present directory.</summary>
    public ReplicaAssigned LostBy(NodeId node) =>
        Voters.Count == 0
            ? this with { Directories = [LostDirectory] }
            : this with { Directories = [.. Voters.Select((id, i) => id == node ? LostDirectory : Directories.ElementAtOrDefault(i))] };

    /// <summary>Returns a copy that marks the node's replica as complete in the node's present directory.</summary>
    public ReplicaAssigned FoundBy(NodeId node, Guid directory) =>
        Voters.Count == 0
            ? this with { Directories = [directory] }
            : this with { Directories = [.. Directories.Select((known, i) => Voters[i] == node ? directory : known)] };
}

/// <summary>Event: a replica was removed from this node.</summary>
internal sealed record ReplicaUnassigned(PartitionId Group);

/// <summary>Snapshot: all replicas that are assigned to this node.</summary>
internal sealed record ReplicaAssignments(IReadOnlyList<ReplicaAssigned> All);
