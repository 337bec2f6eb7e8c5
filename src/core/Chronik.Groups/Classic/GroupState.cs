namespace Chronik.Groups;

/// <summary>The states of a classic group, with Kafka's names.</summary>
internal enum GroupState
{
    /// <summary>No members; may have offsets.</summary>
    Empty,

    /// <summary>Waits for the members to join again.</summary>
    PreparingRebalance,

    /// <summary>All have joined; waits until the leader's assignment is committed.</summary>
    CompletingRebalance,

    /// <summary>Every member has its assignment.</summary>
    Stable,

    /// <summary>Being deleted; gone once its tombstone is committed.</summary>
    Dead,
}
