using Chronik.Transactions;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>Transactions, with the production coordinator beside the replica that leads its log.</summary>
public sealed class TransactionTests
{
    public static readonly string[] OwnPlants = [nameof(TransactionFault.BeginBeforeMarkers), nameof(TransactionFault.BeginBeforeRecord)];

    [Fact]
    [Trait("Tier", "2")]
    public void Transactions_end_the_same_way_in_all_partitions_despite_faults()
    {
        int committed = 0;
        int aborted = 0;
        for (ulong seed = 1; seed <= 80; seed++)
        {
            Simulation simulation = new(RandomRun.Draw(seed).WithTransactions());
            try
            {
                simulation.Run();
            }
            catch (Exception failure)
            {
                throw new SimulationFailure($"seed {seed}: {failure.Message}", failure);
            }
            finally
            {
                simulation.Close();
            }

            committed += simulation.Transactions!.Found.Committed;
            aborted += simulation.Transactions.Found.Aborted;
        }

        Assert.True(committed > 25 && aborted > 25, $"{committed} transactions were committed, {aborted} aborted");
    }

    [Fact]
    [Trait("Tier", "2")]
    public void Compacted_logs_keep_the_last_committed_value_of_each_key_despite_faults() =>
        Scenario.Seeds(40, drawn => drawn.WithTransactions().WithCompaction());

    [Fact]
    public void A_transaction_ends_although_its_coordinator_dies_after_each_decision()
    {
        int committed = 0;
        Scenario.Each(10, seed => committed += RunWithDyingCoordinators(seed));
        Assert.True(committed > 5, $"{committed} transactions were committed");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_power_failure_between_two_transactions_harms_neither(bool hitsCoordinator) =>
        Scenario.Each(10, seed => LosePowerBetweenTransactions(seed, hitsCoordinator, plant: null));

    [Theory]
    [InlineData(nameof(TransactionFault.BeginBeforeMarkers), false)]
    [InlineData(nameof(TransactionFault.BeginBeforeRecord), true)]
    public void A_power_failure_shows_a_transaction_that_began_too_early(string plant, bool hitsCoordinator)
    {
        SimulationFailure failure = Assert.Throws<SimulationFailure>(
            () => Scenario.Each(10, seed => LosePowerBetweenTransactions(seed, hitsCoordinator, Plant.Find(plant))));
        Assert.Contains("a transaction stays open", failure.Message);
    }

    /// <summary>Hits a partition's leader before its marker, or the coordinator as it lets the next transaction begin.</summary>
    private static void LosePowerBetweenTransactions(ulong seed, bool hitsCoordinator, Plant? plant)
    {
        // The network loses no markers, and the disks are so slow that the next transaction mostly waits for them.
        Parameters run = Parameters.Calm(seed, partitions: 2).WithTransactions();
        using Scenario scenario = new(run with { CommitsQuickly = true, DiskMin = 30_000, DiskMax = 40_000 }, plant);
        TransactionClient client = scenario.Sim.Transactions!;
        scenario.Lead(0, client.LogGroup);
        scenario.Lead(1, Scenario.Partition);
        scenario.Lead(2, Scenario.Partition + 1);
        client.Begin();
        scenario.Until(() => client.Decisions > 0, "decision");
        if (!hitsCoordinator) scenario.Nodes[1].Crash(CrashKind.PowerLoss);
        int joins = client.Joins;
        scenario.Until(() => client.Joins > joins, "next transaction");
        if (hitsCoordinator) scenario.Nodes[0].Crash(CrashKind.PowerLoss);
        client.Stop();
        scenario.Sim.RunFor(1_500_000);
        scenario.Finish();
    }

    private static int RunWithDyingCoordinators(ulong seed)
    {
        using Scenario scenario = new(Parameters.Calm(seed, partitions: 2).WithTransactions());
        scenario.Sim.Transactions!.Begin();
        for (int i = 0; i < 5; i++)
        {
            int decided = scenario.Sim.Transactions.Decisions;
            scenario.Until(() => scenario.Sim.Transactions.Decisions > decided, "a decision");
            Node node = scenario.AwaitLeader(scenario.Sim.Transactions.LogGroup).Node;
            node.Crash(CrashKind.PowerLoss); // Its markers may or may not be on their way.
            scenario.Sim.RunFor(1_500_000);
            node.Start();
        }

        scenario.Sim.Transactions.Stop();
        scenario.Finish();
        return scenario.Sim.Transactions.Found.Committed;
    }
}
