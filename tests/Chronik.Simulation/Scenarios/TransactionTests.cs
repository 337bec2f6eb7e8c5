using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>Transactions, with the production coordinator beside the replica that leads its log.</summary>
public sealed class TransactionTests
{
    [Fact]
    [Trait("Tier", "2")]
    public void Transactions_end_the_same_way_in_all_partitions_despite_faults()
    {
        int committed = 0;
        int aborted = 0;
        for (ulong seed = 1; seed <= 40; seed++)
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
