using Chronik.Simulation.World;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>Copies committed records to an object store, and restores them from there.</summary>
public sealed class StoreTests
{
    /// <summary><see cref="SeedTests"/> runs the first four seeds.</summary>
    [Fact]
    [Trait("Tier", "2")]
    public void A_cluster_that_lost_all_disks_is_restored_from_the_store_repeatedly() => Scenario.Seeds(RunKind.Store, 6, first: 5);

    [Fact]
    [Trait("Tier", "2")]
    public void A_former_leader_ends_no_transaction_that_began_after_the_restore() => Scenario.Seeds(RunKind.Import, 1, first: 435624051);

    [Fact]
    [Trait("Tier", "2")]
    public void A_restore_has_whole_transactions_and_skips_no_work() => Scenario.Each(10, seed =>
    {
        Outcome outcome = RunKind.Points.Run(seed, null, null);
        Assert.True(outcome.Failure is null && outcome.Used.Contains(Feature.Store), outcome.Describe(seed));
    });
}
