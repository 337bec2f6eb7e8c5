using Chronik.Model;
using Chronik.Simulation.Checks;
using Chronik.Simulation.Store;
using Chronik.Simulation.World;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>Restore points and restores, while single partitions or leaders are in trouble.</summary>
public sealed class RestoreScenarioTests
{
    private const long PointDelay = 3_000_000;

    private static Parameters Run => Parameters.Calm(seed: 1, partitions: 2) with
    {
        HasTransactions = true,
        Store = new StoreParameters { PointDelayMicros = PointDelay },
    };

    /// <summary>The leader's step waits for a commit. It wakes up with the log that another leader has restored, and clients use.</summary>
    [Fact]
    public void A_deposed_leader_of_a_restore_leaves_the_transactions_of_clients_alone()
    {
        using Scenario scenario = new(Run with { Seed = 2 }, former: LoseCluster());
        Simulation sim = scenario.Sim;
        IEnumerable<ReplicaHost> withJump = scenario.Nodes.Select(node => node.Replicas[Scenario.Partition]).OfType<ReplicaHost>()
            .Where(replica => replica.Core.NextOffset.Value >= RecoveryGaps.Offsets);
        scenario.Until(withJump.Any, "jump");
        ReplicaHost deposed = withJump.Single();
        Assert.True(deposed.View.HighWatermark.Value < RecoveryGaps.Offsets);
        scenario.Isolate(deposed.Node.Id);

        ReplicaHost leader = scenario.AwaitLeader(without: deposed.Node.Id);
        scenario.Until(() => sim.Store!.Check.IsWhole, "restore");
        sim.Transactions!.Begin();
        scenario.Until(() => leader.View.Transactions.OpenCount == 1, "open transaction");
        foreach (Node node in scenario.Nodes) node.Replicas[sim.Topics.Of(Topics.TransactionLog)[0].Index]!.Hang(); // It stays open.
        sim.Network.RestoreAll();

        scenario.Until(() => deposed.View.Transactions.OpenCount == 1, "catch-up");
        sim.RunFor(1_000_000);
        Assert.Equal(1, leader.View.Transactions.OpenCount);
    }

    [Fact]
    public void Points_go_on_without_a_partition_whose_replicas_all_hang_and_take_it_in_again()
    {
        using Scenario scenario = new(Run);
        Simulation sim = scenario.Sim;
        RestoreChecker restore = sim.Store!.Check.Restore;
        Group hanging = sim.Groups[Scenario.Partition];
        sim.Transactions!.Begin();
        scenario.Until(() => restore.HasPoint && hanging.Check.CommittedEnd > 0, "first point");

        foreach (Node node in scenario.Nodes) node.Replicas[hanging.Index]!.Hang();
        long hungAt = sim.Now;
        AwaitPoint(isLeftOut: true);
        Assert.InRange(sim.Now - hungAt, PointDelay, 10 * PointDelay);

        sim.Heal();
        AwaitPoint(isLeftOut: false);

        void AwaitPoint(bool isLeftOut)
        {
            for (int second = 0; restore.Plan() is null || restore.IsLeftOut(hanging) != isLeftOut; second++)
            {
                Assert.True(second < 60, $"no point with isLeftOut={isLeftOut}");
                scenario.Produce(1, Scenario.Partition + 1);
                sim.RunFor(1_000_000);
            }
        }
    }

    private static LostCluster LoseCluster()
    {
        using Scenario scenario = new(Run);
        scenario.Produce(3);
        scenario.Until(() => scenario.Sim.Store!.Check.Restore.HasPoint, "restore point");
        return LostCluster.Of(scenario.Sim)!;
    }
}
