using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>
/// The simulator finds the bugs that it is made for: each planted fault is found within a number of seeds well above the measured one.
/// </summary>
public sealed class PlantTests
{
    /// <summary>The planted faults that a scenario finds.</summary>
    public static readonly string[] OwnPlants =
    [
        .. LeaseTests.OwnPlants, .. MoveTests.OwnPlants, .. DirectWriteTests.OwnPlants, .. ClockTests.OwnPlants,
        .. OldFolderTests.OwnPlants, .. CompactedLogTests.OwnPlants, .. GrowthTests.OwnPlants, .. TransactionTests.OwnPlants,
        .. ShareTests.OwnPlants, .. UnfitNodeTests.OwnPlants, .. LoosenedCheckTests.OwnPlants, .. MemberTests.OwnPlants,
    ];

    /// <summary>Every other planted fault, with the seed that found it when measured, and the number of seeds allowed from there.</summary>
    public static TheoryData<string, int, int> Budgets => new()
    {
        { "AcknowledgeBeforeFsync", 2, 200 },
        { "CommitOldTerms", 3, 200 },
        { "SkipTruncation", 1, 100 },
        { "LeaderCountsUnsynced", 16, 400 },
        { "VoteForAnyLog", 3, 100 },
        { "ReadWithoutRound", 3, 400 },
        { "DirectMembership", 116, 400 },
        { "RecoveringVotes", 9, 200 },
        { "CountAnybody", 16, 400 },
        { "SkipSync", 3, 100 },
        { "ForgetRecovering", 9, 400 },
        { "EndlessLease", 1, 400 },
        { "LeaveTransactionsOpen", 16, 400 },
        { "AbortTransactions", 45, 1_000 },
        { "ReuseOffsets", 19, 200 },
        { "ReuseIds", 52, 200 },
        { "RememberDecisions", 1, 20 },
        { "ReplyBeforeWrite", 2, 100 },
        { "AnswerBeforeCommit", 1, 100 },
        { "AnswerBeforeWrite", 4, 200 },
        { "IgnoreMinInsync", 2, 100 },
        { "ReadBeforeApplied", 1, 100 },
        { "ForgetVote", 1, 100 },
        { "RelaxVotes", 5, 200 },
        { "SkipLogStart", 4, 200 },
        { "InstallAtOnce", 2, 400 },
        { "KeepProducers", 9, 400 },
        { "BeginWithAnyBatch", 2, 100 },
        { "TrustAllVoters", 623, 1_000 },
        { "KeepContact", 1, 200 },
        { "DropTombstones", 5, 4_000 },
        { "ForgetAborted", 15, 1_000 },
        { "CompactUncopied", 18, 100 },
        { "CopyUndescribed", 1, 100 },
        { "DeleteEarly", 23, 100 },
        { "DeleteBeforeJoin", 7, 200 },
        { "ForgetRetention", 1, 100 },
        { "ClaimInDryRun", 4, 100 },
        { "RestoreWithoutGap", 1, 100 },
        { "RestoreAsNew", 4, 100 },
        { "TrustStore", 7, 100 },
        { "PositionBeforeCopy", 7, 100 },
        { "DeleteBeforeCopy", 4, 100 },
        { "DropTopicBeforeCopy", 7, 200 },
        { "EndBackupEarly", 7, 200 },
        { "OverlookLeaderless", 3, 100 },
        { "UndoWithoutDeleted", 135, 200 },
        { "InheritWithoutPlan", 5, 100 },
        { "NotePositionsLast", 21, 200 },
        { "SkipHold", 21, 200 },
        { "NoteOffsetsLast", 4, 200 },
        { "IgnoreEndedHold", 609, 200 },
        { "PublishBeforeCopy", 4, 200 },
        { "AnnounceEarly", 4, 200 },
        { "DeliverHeld", 1, 100 },
        { "ForgetLocks", 1, 100 },
        { "KeepLocksForever", 1, 100 },
        { "ForgetKeys", 1, 100 },
        { "FreeKeysBeforeCommit", 1, 100 },
        { "IgnoreRemovedKeys", 4, 100 },
        { "FreeKeysSilently", 2, 100 },
        { "DeliverWithoutLease", 6, 1_000 },
        { "AcceptBeforeCommit", 1, 400 },
        { "ForgetRevoked", 1, 100 },
        { "TrustSilence", 1, 100 },
        { "CommitWithOldEpochs", 1, 100 },
        { "KeepTargets", 1, 100 },
        { "ForgetOwners", 9, 100 },
        { "RunAhead", 1, 100 },
        { "RejoinAsNew", 2, 100 },
        { "AnswerAtOnce", 1, 100 },
        { "SkipTombstones", 1, 100 },
        { "ShareActiveTasks", 7, 100 },
        { "IgnoreProcesses", 1, 100 },
        { "AssignWithoutTopics", 2, 100 },
        { "NameTasksOnce", 28, 100 },
        { "ArchiveAtOnce", 1, 100 },
        { "CountUnsent", 1, 100 },
        { "BeginAgain", 1, 100 },
        { "ReferBeforeSync", 3, 100 },
        { "ReferBeforeName", 4, 100 },
        { "TrustIndexEnd", 1, 100 },
        { "SyncWithoutTail", 1, 100 },
        { "DropUnwrittenTail", 1, 100 },
        { "ReadSyncEndLate", 14, 400 },
        { "OvertakeDirect", 4, 100 },
        { "DeleteReferenced", 4, 100 },
        { "PublishUnchecked", 3, 100 },
        { "CutReferenced", 3, 100 },
        { "CopyReferenced", 4, 100 },
        { "RemoveEmptySegment", 335, 1_000 },
        { "AppendAnywhere", 1, 100 },
        { "MissTombstones", 2, 100 },
        { "SkipReadIndex", 1, 100 },
        { "IgnoreProposedVersions", 1, 200 },
        { "KeepProposedVersions", 40, 200 },
        { "JudgeBeforeIndexed", 3, 200 },
        { "ReadBeforeIndexed", 1, 200 },
        { "TrustSavedIndex", 1, 200 },
        { "KeepStaleKeys", 45, 200 },
        { "EraseLaterVersions", 1, 100 },
        { "KeepEarlierVersions", 1, 100 },
        { "KeepSpareFiles", 1, 100 },
        { "IndexAborted", 13, 200 },
        { "DeliverBeforeCommit", 3, 200 },
        { "RenumberDelivery", 1, 200 },
        { "ForgetOpenDelivery", 1, 200 },
        { "DropRefusedDelivery", 1, 200 },
        { "DeliverEarly", 1, 200 },
        { "DeliverBeforeRead", 1, 200 },
        { "DeliverAborted", 13, 200 },
        { "SkipBehind", 1, 200 },
        { "DeleteWaiting", 1, 200 },
        { "DeleteUnfinished", 1, 200 },
        { "FinishDeadApart", 4, 200 },
        { "SkipPause", 1, 200 },
        { "ClaimInSync", 1, 100 },
        { "KeepLeading", 3, 100 },
    };

    [Theory]
    [MemberData(nameof(Budgets))]
    [Trait("Tier", "2")]
    public void A_planted_fault_is_found(string name, int first, int seeds)
    {
        Plant plant = Plant.Find(name)!;
        Assert.True(plant.Search(plant.Kind, (ulong)first, (ulong)seeds).HasValue, $"not found within {seeds} seeds from {first} on");
    }

    [Fact]
    public void A_seed_that_fails_anyway_finds_no_planted_fault()
    {
        RunKind broken = new("--broken", "", (_, _, _) => new Outcome(new SimulationFailure("another bug"), 0, 0, 0, 0));
        Assert.Contains("another bug", Assert.Throws<SimulationFailure>(() => Plant.All[0].Search(broken, 1, 1)).Message);
    }

    [Fact]
    public void Every_planted_fault_has_a_budget_or_its_own_test() => Assert.Equal(
        Plant.All.Select(plant => plant.Name).Order(),
        Budgets.Select(row => (string)row[0]).Concat(OwnPlants).Order());
}
