using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>Acknowledged records survive power failures.</summary>
public sealed class DurabilityTests
{
    [Fact]
    public void A_killed_leader_is_replaced_within_two_ticks_although_the_preferred_voter_lacks_a_record() => Scenario.Each(10, seed =>
    {
        using Scenario scenario = new(Parameters.Calm(seed) with { NoticesDeath = true });
        int old = scenario.AwaitLeader().Node.Id;
        int preferred = scenario.Replica(old).Core.Membership.Voters.First(voter => voter.Value != old).Value;
        scenario.Sim.Network.Cut(old, preferred);
        scenario.Produce(1);
        scenario.Nodes[old].Crash(CrashKind.Kill);
        scenario.Sim.RunFor(5_000); // The record is lost on its way.
        scenario.Sim.Network.RestoreAll();
        scenario.Nodes[old].Contacts.SendEnds();
        long died = scenario.Sim.Now;
        scenario.AwaitLeader(Scenario.Partition, old);
        Assert.InRange(scenario.Sim.Now - died, 0, (2 * scenario.Sim.Parameters.TickMicros) + 15_000);
    });

    [Fact]
    [Trait("Tier", "2")]
    public void Random_faults_on_five_nodes_break_nothing() =>
        Scenario.Seeds(25, drawn => drawn with { Nodes = 5 });

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public void After_a_power_failure_of_all_nodes_any_majority_has_every_acknowledged_record() => Scenario.Each(30, seed =>
    {
        using Scenario scenario = new(Parameters.Calm(seed) with { ProduceEvery = 5_000 });
        SimRandom random = new(seed);
        scenario.Sim.Clients.Begin();
        scenario.AwaitLeader();
        for (int round = 0; round < 3; round++)
        {
            scenario.Sim.RunFor(random.Between(100_000, 2_000_000));
            int absent = random.Next(3);
            foreach (Node node in scenario.Nodes) node.Crash(CrashKind.PowerLoss);
            foreach (Node node in scenario.Nodes) if (node.Id != absent) node.Start();
            scenario.AwaitLeader();
            scenario.Produce(1);
            scenario.Nodes[absent].Start();
        }

        scenario.Sim.Clients.Stop();
        scenario.Finish();
    });

    [Fact]
    public void Power_may_fail_at_any_write_of_any_node()
    {
        // One node fails in the middle of this disk operation, and the others lose power at the same moment.
        for (int victim = 0; victim < 3; victim++)
        {
            for (int operation = 1; operation <= 60; operation++)
            {
                using Scenario scenario = new(Parameters.Calm(7) with { CheckpointBytes = 1 << 10, ProduceEvery = 10_000 });
                scenario.AwaitLeader();
                scenario.Produce(1);
                scenario.Sim.Clients.Begin();
                scenario.Nodes[victim].Disk.TearWrite(operation);
                scenario.Sim.RunUntil(() => !scenario.Nodes[victim].IsUp, 5_000_000);
                scenario.Sim.Clients.Stop();
                foreach (Node node in scenario.Nodes) node.Crash(CrashKind.PowerLoss);
                foreach (Node node in scenario.Nodes) node.Start();
                scenario.Finish();
            }
        }
    }

    [Fact]
    public void A_conflicting_suffix_is_removed_despite_a_power_failure_during_its_truncation()
    {
        for (int operation = 1; operation <= 25; operation++)
        {
            using Scenario scenario = new(3);
            int old = scenario.AwaitLeader().Node.Id;
            scenario.Produce(3);
            scenario.Isolate(old);
            scenario.ProduceAt(old, 5);
            scenario.AwaitLeader(Scenario.Partition, old);
            scenario.Produce(3);
            scenario.Sim.Network.RestoreAll();
            scenario.Nodes[old].Disk.TearWrite(operation);
            scenario.Sim.RunFor(3_000_000);
            scenario.Nodes[old].Crash(CrashKind.PowerLoss);
            scenario.Nodes[old].Start();
            scenario.Finish();
        }
    }

    [Fact]
    [Trait("Tier", "2")]
    public void Idempotent_records_are_written_once_and_in_order_despite_failovers_and_wrapping_sequences() =>
        Scenario.Seeds(25, drawn => drawn with
        {
            IdempotentEvery = 20_000,
            KillEvery = 1_500_000,
            PauseEvery = 2_000_000,
            TransferEvery = 1_000_000,
            CheckpointEvery = 300_000,
        });

    [Fact]
    [Trait("Tier", "2")]
    public void Offsets_stay_dense_through_elections_transfers_and_membership_changes() => Scenario.Seeds(15, drawn => drawn with
    {
        TransferEvery = 400_000,
        MembershipEvery = 700_000,
        KillEvery = 2_000_000,
        WipeEvery = 0,
        BitFlipEvery = 0,
        ProduceEvery = 10_000,
        ReadEvery = 50_000,
    });
}
