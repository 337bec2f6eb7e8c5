using Xunit;

namespace Chronik.Simulation.Scenarios;

public sealed class SeedTests
{
    public static TheoryData<string> Kinds => [.. RunKind.All.Select(kind => kind.Option)];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void The_first_seed_of_each_kind_passes(string option) => Scenario.Seeds(KindOf(option), 1);

    [Theory]
    [MemberData(nameof(Kinds))]
    [Trait("Tier", "2")]
    public void Further_seeds_of_each_kind_pass(string option) => Scenario.Seeds(KindOf(option), 3, first: 2);

    [Theory]
    [InlineData(854060068)] // Snapshots to a hung node keep all turns of a leader.
    [InlineData(848676088)] // A new record reuses the id of a repeated one that is on its way.
    [InlineData(231050116)] // A follower shows a scheduled record that its leader, with a full disk, has not acknowledged.
    [InlineData(435624840)] // The node that may stop is still being filled.
    [Trait("Tier", "2")]
    public void Seeds_with_rare_states_pass(ulong seed) => Scenario.Seeds(RunKind.Default, 1, seed);

    [Fact]
    [Trait("Tier", "2")]
    public void A_single_node_recovers_from_all_disk_faults()
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            Parameters parameters = RandomRun.Draw(seed) with
            {
                Nodes = 1,
                Replicas = 1,
                WipeEvery = 0,
                BitFlipEvery = 0,
                PowerLossEvery = 1_000_000,
                TornWriteEvery = 1_000_000,
                FailedSyncEvery = 4_000_000,
            };
            Outcome outcome = Runner.Run(parameters);
            Assert.True(outcome.Failure is null, outcome.Describe(seed));
        }
    }

    [Fact]
    public void The_same_seed_gives_the_same_run()
    {
        foreach (ulong seed in (ulong[])[5, 17, 23])
        {
            StringWriter first = new();
            StringWriter second = new();
            Outcome one = Runner.Run(RandomRun.Draw(seed), trace: first);
            Outcome two = Runner.Run(RandomRun.Draw(seed), trace: second);
            Assert.Equal(one.Fingerprint, two.Fingerprint);
            Assert.Equal(first.ToString(), second.ToString());
        }
    }

    [Fact]
    [Trait("Tier", "2")]
    public void Random_seeds_pass() => Scenario.Seeds(60, drawn => drawn);

    private static RunKind KindOf(string option) => RunKind.All.Single(kind => kind.Option == option);
}
