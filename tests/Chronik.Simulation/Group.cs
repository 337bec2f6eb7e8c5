using Chronik.Model;
using Chronik.Raft;
using Chronik.Simulation.Checks;

namespace Chronik.Simulation;

/// <param name="Id">The partition.</param>
/// <param name="Check">Its checks.</param>
/// <param name="First">The first members.</param>
internal sealed record Group(PartitionId Id, RaftGroupChecker Check, Membership First)
{
    public bool IsMetadata => Id == PartitionId.Metadata;
}
