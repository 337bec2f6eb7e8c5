namespace Chronik.Groups;

/// <summary>Bugs that a coordinator could make. Tests plant them to prove that their simulation notices.</summary>
internal enum GroupFault
{
    None,

    /// <summary>A partition that its owner must give back counts as free.</summary>
    ForgetRevoked,

    /// <summary>A member that does not say what it owns counts as owning nothing.</summary>
    TrustSilence,

    /// <summary>Members may commit with any older epoch.</summary>
    CommitWithOldEpochs,

    /// <summary>The partitions of a removed member stay with it.</summary>
    KeepTargets,

    /// <summary>A classic group that becomes a consumer group forgets who has which partitions.</summary>
    ForgetOwners,

    /// <summary>A member gets the group's epoch before the partitions are assigned for that epoch.</summary>
    RunAhead,

    /// <summary>A repeated join counts as another member's.</summary>
    RejoinAsNew,

    /// <summary>Members get their answers before the change is committed.</summary>
    AnswerAtOnce,

    /// <summary>A coordinator that reads the log ignores the removal of members.</summary>
    SkipTombstones,

    /// <summary>A member gets an active task that another member still has.</summary>
    ShareActiveTasks,

    /// <summary>A member gets a task that its process has in another role.</summary>
    IgnoreProcesses,

    /// <summary>Tasks are assigned although internal topics are missing.</summary>
    AssignWithoutTopics,

    /// <summary>A member gets its tasks only in the response to the heartbeat that changes them.</summary>
    NameTasksOnce,

    /// <summary>Once leaders have refused a new share group for lack of memory, the coordinator refuses its members for ever.</summary>
    KeepRefusal,
}
