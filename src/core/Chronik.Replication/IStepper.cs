using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>Lets the parts of a replica step its Raft core.</summary>
internal interface IStepper
{
    /// <summary>Steps the core, and carries out its effects. False if a proposal was refused.</summary>
    bool Step(in RaftInput input);
}
