using Xunit.Abstractions;

namespace Chronik.Raft.Tests;

/// <summary>
/// Random loss, delay, duplication, reordering, crashes that lose unsynced writes, wiped disks, membership changes, transfers and lost
/// peers; then no faults. The properties in figure 3 of the Raft paper hold at every moment, and in the end all members agree.
/// </summary>
public sealed class NetworkPropertyTests(ITestOutputHelper output)
{
    /// <summary>Set CHRONIK_SEEDS to run more.</summary>
    private static readonly int Seeds = int.Parse(Environment.GetEnvironmentVariable("CHRONIK_SEEDS") ?? "100");

    [Theory]
    [InlineData(3, false)]
    [InlineData(5, false)]
    [InlineData(3, true)]
    [InlineData(5, true)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public void Random_histories_keep_the_safety_properties(int members, bool withWipes)
    {
        for (int seed = 0; seed < Seeds; seed++)
        {
            try
            {
                new Chaos(seed, members, withWipes, PlantedFault.None).Run();
            }
            catch (Exception failure)
            {
                throw new InvalidOperationException($"seed {seed}, {members} members, wipes: {withWipes}: {failure.Message}", failure);
            }
        }
    }

    /// <summary>The other two faults need a more specific schedule: see ElectionTests and ReadingTests.</summary>
    [Theory]
    [InlineData(PlantedFault.AcknowledgeBeforeFsync, 3, 0)]
    [InlineData(PlantedFault.CommitOldTerms, 3, 0)]
    [InlineData(PlantedFault.SkipTruncation, 3, 0)]
    [InlineData(PlantedFault.LeaderCountsUnsynced, 3, 0)]
    [InlineData(PlantedFault.VoteForAnyLog, 3, 0)]
    [InlineData(PlantedFault.DirectMembership, 5, 3895)]
    [InlineData(PlantedFault.RecoveringVotes, 3, 0)]
    [InlineData(PlantedFault.CountAnybody, 5, 80)]
    [Trait("Tier", "2")]
    public void A_planted_fault_breaks_a_safety_property(object fault, int members, int first)
    {
        PlantedFault planted = (PlantedFault)fault;
        bool withWipes = (planted & (PlantedFault.RecoveringVotes | PlantedFault.CountAnybody)) != 0;
        for (int seed = first; seed < first + 2000; seed++)
        {
            try
            {
                new Chaos(seed, members, withWipes, planted).Run();
            }
            catch (Exception failure)
            {
                output.WriteLine($"{planted}: seed {seed}: {failure.Message}");
                return;
            }
        }

        Assert.Fail($"2000 seeds from {first} on do not notice {planted}");
    }

    [Theory]
    [InlineData(424, 3, false)]
    [InlineData(800, 3, true)]
    [InlineData(980, 3, false)]
    [InlineData(79, 5, true)]
    public void Formerly_failing_histories_pass(int seed, int members, bool withWipes) =>
        new Chaos(seed, members, withWipes, PlantedFault.None).Run();

    [Fact]
    public void The_same_seed_gives_the_same_history()
    {
        Chaos first = new(11, 5, true, PlantedFault.None);
        Chaos second = new(11, 5, true, PlantedFault.None);
        first.Run();
        second.Run();
        Assert.Equal(first.Chosen, second.Chosen);
    }
}
