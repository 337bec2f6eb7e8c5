using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>
/// The simulator finds the bugs that it is made for: each planted fault is found within a number of seeds well above the measured one.
/// </summary>
public sealed class PlantTests
{
    /// <summary>The planted faults that a scenario finds.</summary>
    public static readonly string[] OwnPlants = [.. LeaseTests.OwnPlants, .. MoveTests.OwnPlants, .. DirectWriteTests.OwnPlants];

    /// <summary>Every other planted fault, with the seed that found it when measured, and the number of seeds allowed from there.</summary>
    public static TheoryData<string, int, int> Budgets => new()
    {
        { "AcknowledgeBeforeFsync", 2, 200 },
        { "CommitOldTerms", 2, 200 },
        { "SkipTruncation", 1, 100 },
        { "LeaderCountsUnsynced", 4, 400 },
        { "VoteForAnyLog", 2, 100 },
        { "ReadWithoutRound", 4, 400 },
        { "DirectMembership", 51, 400 },
        { "RecoveringVotes", 11, 200 },
        { "CountAnybody", 4, 400 },
        { "SkipSync", 3, 100 },
        { "ForgetRecovering", 28, 400 },
        { "EndlessLease", 4, 400 },
        { "LeaveTransactionsOpen", 46, 400 },
        { "AbortTransactions", 81, 1_000 },
        { "RememberDecisions", 1, 20 },
        { "ReplyBeforeWrite", 2, 100 },
        { "AnswerBeforeCommit", 1, 100 },
        { "AnswerBeforeWrite", 6, 200 },
        { "IgnoreMinInsync", 2, 100 },
        { "ReadBeforeApplied", 1, 100 },
        { "ForgetVote", 1, 100 },
        { "RelaxVotes", 5, 200 },
        { "SkipLogStart", 1, 200 },
        { "InstallAtOnce", 44, 400 },
        { "KeepProducers", 18, 400 },
        { "TrustAllVoters", 42, 1_000 },
        { "KeepContact", 47, 200 },
        { "DropTombstones", 4, 4_000 },
        { "ForgetAborted", 89, 1_000 },
        { "CompactUncopied", 11, 100 },
        { "DeliverHeld", 1, 100 },
        { "DeliverWithoutLease", 38, 1_000 },
        { "AcceptBeforeCommit", 1, 400 },
        { "ForgetRevoked", 1, 100 },
        { "TrustSilence", 1, 100 },
        { "CommitWithOldEpochs", 1, 100 },
        { "KeepTargets", 1, 100 },
        { "ForgetOwners", 15, 100 },
        { "RunAhead", 1, 100 },
        { "RejoinAsNew", 1, 100 },
        { "AnswerAtOnce", 1, 100 },
        { "SkipTombstones", 1, 100 },
        { "ShareActiveTasks", 1, 100 },
        { "IgnoreProcesses", 1, 100 },
        { "AssignWithoutTopics", 1, 100 },
        { "NameTasksOnce", 1, 100 },
        { "ArchiveAtOnce", 1, 100 },
        { "BeginAgain", 1, 100 },
        { "ReferBeforeSync", 3, 100 },
        { "ReferBeforeName", 3, 100 },
        { "ReadSyncEndLate", 128, 400 },
        { "OvertakeDirect", 4, 100 },
        { "DeleteReferenced", 3, 100 },
        { "PublishUnchecked", 3, 100 },
        { "CutReferenced", 3, 100 },
        { "CopyReferenced", 4, 100 },
        { "RemoveEmptySegment", 9, 1_000 },
    };

    [Theory]
    [MemberData(nameof(Budgets))]
    [Trait("Tier", "2")]
    public void A_planted_fault_is_found(string name, int first, int seeds)
    {
        Plant plant = Plant.Find(name)!;
        for (int seed = first; seed < first + seeds; seed++)
            if (plant.Kind.Run((ulong)seed, plant, null).Failure is not null) return;
        Assert.Fail($"{name} is not found within {seeds} seeds from {first} on");
    }

    [Fact]
    public void Every_planted_fault_has_a_budget_or_its_own_test() => Assert.Equal(
        Plant.All.Select(plant => plant.Name).Order(),
        Budgets.Select(row => (string)row[0]).Concat(OwnPlants).Order());
}
