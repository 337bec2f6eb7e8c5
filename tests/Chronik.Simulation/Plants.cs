using Chronik.Broker.Partitions;
using Chronik.Groups;
using Chronik.Raft;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.Transactions;

namespace Chronik.Simulation;

/// <summary>
/// Deliberate bugs around a replica. <see cref="PlantedFault"/> has those of the Raft core, <see cref="ReplicaFault"/> those of the
/// replica, <see cref="StorageFault"/> those of the storage, and <see cref="GroupFault"/> and <see cref="TransactionFault"/> those of the
/// coordinators.
/// </summary>
internal enum ShellFault
{
    None,

    /// <summary>Reports writes as durable without a sync.</summary>
    SkipSync,

    /// <summary>A wiped node forgets at its restart that it is not restored yet.</summary>
    ForgetRecovering,

    EndlessLease,

    /// <summary>A leader changes its members before its term is recorded.</summary>
    ChangeUnconfirmed,

    /// <summary>A leader lets nodes vote that have not heard of the move yet.</summary>
    AdmitUninformed,

    /// <summary>A standby that takes over leaves transactions open whose markers it lacks.</summary>
    LeaveTransactionsOpen,

    /// <summary>A standby that takes over aborts these transactions, although their coordinator may have committed them.</summary>
    AbortTransactions,

    /// <summary>A node that takes over continues directly after its last offset.</summary>
    ReuseOffsets,

    /// <summary>A node that takes over skips no producer ids, and so no schema ids.</summary>
    ReuseIds,

    /// <summary>A node remembers what a client may do, also when the rules change.</summary>
    RememberDecisions,

    /// <summary>A node of the registry reads on, although compaction has removed tombstones that it has not seen.</summary>
    MissTombstones,

    /// <summary>A replica answers reads by key without asking the leader.</summary>
    SkipReadIndex,

    /// <summary>A node uses its own clock, however far that is from the others.</summary>
    TrustOwnClock,

    /// <summary>Objects are deleted as soon as no log needs them.</summary>
    DeleteEarly,

    /// <summary>Restored topics get the new cluster's default retention.</summary>
    ForgetRetention,

    /// <summary>The dry run of a restore takes the store.</summary>
    ClaimInDryRun,

    /// <summary>A restored partition continues directly after its last offset.</summary>
    RestoreWithoutGap,

    /// <summary>A restore asks the rules for new topics.</summary>
    RestoreAsNew,

    /// <summary>A leader believes that the store has each object that its log names.</summary>
    TrustStore,

    /// <summary>A position is stored without waiting for the copies of its deliveries and letters.</summary>
    PositionBeforeCopy,

    /// <summary>'cluster backup' does not wait for the records.</summary>
    EndBackupEarly,

    /// <summary>The cluster's status counts only the partitions for which a leader answers.</summary>
    OverlookLeaderless,

    /// <summary>An undo begins where the log of its source begins.</summary>
    UndoWithoutDeleted,

    /// <summary>After a take-over, the new owner does not note which objects are those of the old cluster.</summary>
    InheritWithoutPlan,

    /// <summary>A restore point gets positions from after its ends.</summary>
    NotePositionsLast,

    /// <summary>A coordinator says that it holds its commits, and does not.</summary>
    SkipHold,

    /// <summary>A restore point gets committed offsets from after its other ends.</summary>
    NoteOffsetsLast,

    /// <summary>A restore point counts although a hold has ended early.</summary>
    IgnoreEndedHold,

    /// <summary>A restore point is published before the store has its records.</summary>
    PublishBeforeCopy,

    /// <summary>The nodes hear of a restore point before it is published.</summary>
    AnnounceEarly,

    /// <summary>A node that is asked whether another one may stop says that its replicas have caught up.</summary>
    ClaimInSync,

    /// <summary>Such a node does not say which nodes it cannot reach.</summary>
    HideUnreachable,

    /// <summary>A node takes a peer's pings as proof that its leaders work, although they say that it is stalled.</summary>
    TrustPings,

    /// <summary>An unfit node does not transfer its leaderships.</summary>
    KeepLeading,

    /// <summary>A write to a schedule is answered, although a record with its id still waits in another partition.</summary>
    AnswerBeforeCancel,
}

/// <summary>A planted fault with its name for the command line and the documentation.</summary>
internal sealed record Plant(string Name, PlantedFault Core, ShellFault Shell, ReplicaFault Replica = ReplicaFault.None)
{
    public static readonly Plant None = new("none", PlantedFault.None, ShellFault.None);

    public static readonly IReadOnlyList<Plant> All =
    [
        .. Enum.GetValues<PlantedFault>().Where(fault => fault != PlantedFault.None)
            .Select(fault => new Plant(fault.ToString(), fault, ShellFault.None)),
        .. Enum.GetValues<ShellFault>().Where(fault => fault != ShellFault.None)
            .Select(fault => new Plant(fault.ToString(), PlantedFault.None, fault)),
        .. Enum.GetValues<ReplicaFault>().Where(fault => fault != ReplicaFault.None)
            .Select(fault => new Plant(fault.ToString(), PlantedFault.None, ShellFault.None, fault)),
        .. Enum.GetValues<GroupFault>().Where(fault => fault != GroupFault.None)
            .Select(fault => None with { Name = fault.ToString(), Coordinator = fault }),
        .. Enum.GetValues<TransactionFault>().Where(fault => fault != TransactionFault.None)
            .Select(fault => None with { Name = fault.ToString(), Transactions = fault }),
        .. Enum.GetValues<StorageFault>().Where(fault => fault != StorageFault.None)
            .Select(fault => None with { Name = fault.ToString(), Storage = fault }),
        .. Enum.GetValues<BackupFault>().Where(fault => fault != BackupFault.None)
            .Select(fault => None with { Name = fault.ToString(), Store = fault }),
    ];

    public GroupFault Coordinator { get; init; }

    public TransactionFault Transactions { get; init; }

    public StorageFault Storage { get; init; }

    public BackupFault Store { get; init; }

    /// <summary>The kind of run that shows the fault.</summary>
    public RunKind Kind => Replica == ReplicaFault.CompactUncopied || Store == BackupFault.CopyCompactedAgain ? RunKind.Compacted
        : Store == BackupFault.DeleteBeforeJoin ? RunKind.Store
        : Shell is >= ShellFault.EndBackupEarly and <= ShellFault.UndoWithoutDeleted ? RunKind.Undo
        : Store is BackupFault.DeleteBeforeCopy or BackupFault.DropTopicBeforeCopy ? RunKind.Undo
        : Shell is ShellFault.ClaimInSync or ShellFault.HideUnreachable ? RunKind.Growing
        : Shell == ShellFault.KeepLeading ? RunKind.Ill
        : Shell == ShellFault.InheritWithoutPlan ? RunKind.Heir
        : Shell is >= ShellFault.NotePositionsLast and <= ShellFault.AnnounceEarly ? RunKind.Points
        : Store != BackupFault.None || Shell is >= ShellFault.DeleteEarly and <= ShellFault.PositionBeforeCopy ? RunKind.Positions
        : Replica is ReplicaFault.DeliverHeld or ReplicaFault.DeliverWithoutLease or ReplicaFault.AcceptBeforeCommit ? RunKind.Share
        : Replica == ReplicaFault.CountUnsent ? RunKind.Dispatch
        : Replica is ReplicaFault.ForgetLocks or ReplicaFault.KeepLocksForever ? RunKind.Share
        : Replica is >= ReplicaFault.ForgetKeys and <= ReplicaFault.FreeKeysSilently ? RunKind.Ordered
        : Coordinator != GroupFault.None || Replica is ReplicaFault.ArchiveAtOnce or ReplicaFault.BeginAgain ? RunKind.Groups
        : Shell is ShellFault.LeaveTransactionsOpen or ShellFault.AbortTransactions ? RunKind.Standby
        : Shell is ShellFault.ReuseOffsets or ShellFault.ReuseIds ? RunKind.Survivor
        : Replica is ReplicaFault.TrustAllVoters or ReplicaFault.KeepContact ? RunKind.Idle
        : Storage is StorageFault.RemoveEmptySegment or StorageFault.DropUnwrittenTail ? RunKind.Full
        : Storage is >= StorageFault.EraseLaterVersions and <= StorageFault.KeepSpareFiles ? RunKind.Erasure
        : Storage != StorageFault.None ? RunKind.Direct
        : Shell == ShellFault.RememberDecisions ? RunKind.Acls
        : Shell == ShellFault.MissTombstones || Replica == ReplicaFault.AppendAnywhere ? RunKind.Schemas
        : Replica is >= ReplicaFault.IgnoreProposedVersions and <= ReplicaFault.KeepStaleKeys ? RunKind.Versions
        : Shell == ShellFault.SkipReadIndex ? RunKind.Versions
        : Replica == ReplicaFault.ForgetAborted || Transactions != TransactionFault.None ? RunKind.Both
        : Replica is ReplicaFault.IndexAborted or ReplicaFault.TrustSavedIndex ? RunKind.Keys
        : Replica is >= ReplicaFault.DeliverBeforeCommit and <= ReplicaFault.DeleteWaiting ? RunKind.Schedule
        : Shell == ShellFault.AnswerBeforeCancel ? RunKind.Schedule
        : Replica == ReplicaFault.DeleteUnfinished ? RunKind.Unfinished
        : Replica is ReplicaFault.FinishDeadApart or ReplicaFault.SkipPause ? RunKind.Letters
        : RunKind.Plain;

    /// <summary>The first seed that fails with this fault, with its failure; null if none does.</summary>
    /// <exception cref="SimulationFailure">That seed also fails without the fault, so it shows nothing about it.</exception>
    public (ulong Seed, SimulationFailure Failure)? Search(RunKind kind, ulong first, ulong seeds)
    {
        for (ulong seed = first; seed < first + seeds; seed++)
        {
            if (kind.Run(seed, this, null).Failure is not { } found) continue;
            if (kind.Run(seed, None, null).Failure is not { } own) return (seed, found);
            throw new SimulationFailure($"seed {seed} {kind.Option} also fails without {Name}: {own.Message}", own);
        }

        return null;
    }

    public static Plant? Find(string name) => All.FirstOrDefault(plant => plant.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
}
