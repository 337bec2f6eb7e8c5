namespace Chronik.Simulation.World;

/// <summary>What a run can have besides replicated logs. A run notes each one when it first has an effect.</summary>
internal enum Feature
{
    Transactions,
    Compaction,
    Deletion,
    Store,
    Standby,
    Shares,
    KeyOrder,
    Groups,
    Acls,
    Schemas,
    Keys,
    Versions,
    Erasure,
    Schedule,
    Letters,
    Settings,
    AddedPartitions,
    RecreatedTopics,
    IndexMemory,
    FullDisk,
    FullWal,
    ClockSteps,
    LateMetadata,
    Imports,
    Stalls,
    SteppingAside,
    LastingIllness,

    // Events in runs with a store. They are too rare to meet every feature.
    Rewrites,
    LocalParts,
    Positions,
    Backups,
    UpToDate,
    Undo,
    StoreTakenOver,
    Joins,
    PointCuts,
    PartialPoints,
    StoppedImports,

    // Not in runs with a store, a standby or an operator.
    Growth,

    // The WAL has copied uncommitted entries out of an old file.
    CarriedEntries,

    // A node has had no memory for new clients.
    ClientMemory,

    // A share fetch has waited for answer memory.
    AnswerMemory,

    // A response with acquired records has never left its node.
    UnsentDeliveries,

    // A replica has started with a saved key index.
    SavedIndex,

    // An operator has asked for an unfinished copy to begin again.
    RestartedImports,
}
