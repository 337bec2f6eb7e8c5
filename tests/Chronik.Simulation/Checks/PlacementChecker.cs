using Chronik.Metadata;
using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Simulation.Checks;

/// <summary>Checks that a partition's voters are the replicas in the metadata.</summary>
internal sealed class PlacementChecker(Simulation sim)
{
    private MetadataImage _said = MetadataImage.Empty;
    private KafkaOffset _saidTo;

    /// <summary>Records the metadata after an offset, when the first node applies it.</summary>
    public void Observe(MetadataImage image, KafkaOffset at)
    {
        if (at < _saidTo) return;
        _saidTo = at + 1;
        _said = image;
    }

    /// <summary>
    /// Every voter must be a replica in the metadata. When no move is running, all replicas must vote. So no voter deletes its replica.
    /// </summary>
    public void Require(PartitionId id)
    {
        if (!sim.Parameters.IsPlaced || sim.Topics.Find(id) is not { } group || _said.Find(id) is not { } said) return;
        Membership members = group.Check.Members ?? group.First;
        NodeId[] voting = [.. members.Voters.Union(members.Outgoing)];
        if (voting.All(said.Replicas.Contains) && (said.IsMoving || voting.Length == said.Replicas.Length)) return;
        throw new SimulationFailure(
            $"group {group.Check.Name}: the members are {members}, and the metadata have {string.Join(' ', said.Replicas)}"
            + (said.IsMoving ? ", on their way" : ""));
    }
}
