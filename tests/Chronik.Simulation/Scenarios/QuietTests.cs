using Chronik.Model;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>Sleeping groups, and very many groups.</summary>
public sealed class QuietTests
{
    [Fact]
    public void A_follower_that_returns_with_everything_is_in_sync_although_the_leader_sleeps_on() => Scenario.Each(3, seed =>
    {
        using Scenario scenario = new(seed);
        ReplicaHost leader = scenario.AwaitLeader();
        scenario.Produce(1);
        scenario.Until(() => scenario.Nodes.All(node => scenario.Replica(node.Id).Core.IsAsleep), "sleep");
        int away = scenario.Other(leader.Node.Id);
        scenario.Replica(away).Hang(); // So it does not wake the leader.
        scenario.Isolate(away);
        scenario.Until(() => leader.Leadership.InSync.Length == 2, "loss of an in-sync replica");
        scenario.Sim.Network.RestoreAll();
        scenario.Until(() => leader.Leadership.InSync.Length == 3, "return to the in-sync replicas");
        scenario.Finish();
    });

    [Fact]
    public void A_sleeping_group_soon_replaces_a_lost_leader() => Scenario.Each(10, seed =>
    {
        using Scenario scenario = new(seed);
        scenario.AwaitLeader();
        scenario.Produce(3);
        scenario.Until(() => scenario.Nodes.All(node => node.Replicas.All(replica => replica!.Core.IsAsleep)), "sleep");
        int old = scenario.AwaitLeader().Node.Id;
        long term = scenario.Replica(old).Core.Term.Value;
        scenario.Nodes[old].Crash(CrashKind.PowerLoss);
        long died = scenario.Sim.Now;
        scenario.AwaitLeader(Scenario.Partition, old);
        long bound = scenario.Sim.SilenceMicros + (4 * scenario.Sim.Parameters.ElectionTicks * scenario.Sim.Parameters.TickMicros);
        Assert.InRange(scenario.Sim.Now - died, 0, bound);
        Assert.InRange(scenario.AwaitLeader().Core.Term.Value, term + 1, term + 3);
        scenario.Finish();
    });

    [Fact]
    public void A_sleeping_group_sends_nothing_and_wakes_for_a_write()
    {
        using Scenario scenario = new(4);
        scenario.AwaitLeader();
        scenario.Produce(1);
        scenario.Until(() => scenario.Nodes.All(node => node.Replicas.All(replica => replica!.Core.IsAsleep)), "sleep");
        long events = scenario.Sim.Groups[Scenario.Partition].Check.Elections.HighestTerm;
        scenario.Sim.RunFor(60_000_000);
        Assert.All(scenario.Nodes, node => Assert.All(node.Replicas, replica => Assert.True(replica!.Core.IsAsleep)));
        scenario.Produce(1);
        Assert.Equal(events, scenario.Sim.Groups[Scenario.Partition].Check.Elections.HighestTerm);
        scenario.Finish();
    }

    [Theory]
    [InlineData(1)] // Both followers answer late.
    [InlineData(2)]
    public void A_group_sleeps_although_answers_come_after_the_next_heartbeat(int firstFar) => Scenario.Each(3, seed =>
    {
        using Scenario scenario = new(Parameters.Calm(seed) with { FirstFar = firstFar, FarDelay = 90_000 });
        scenario.Lead(0);
        scenario.Produce(1);
        scenario.Until(() => scenario.Nodes.All(node => node.Replicas[Scenario.Partition]!.Core.IsAsleep), "sleep", 5_000_000);
        scenario.Finish();
    });

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public void Restarting_a_node_with_1000_groups_causes_no_election_storm()
    {
        const int Groups = 1_000;
        using Scenario scenario = new(Parameters.Calm(9, partitions: Groups) with
        {
            WalFileBytes = 8 << 20,
            CheckpointBytes = 1 << 20,
            DiskMin = 2_000,
            DiskMax = 10_000,
        });
        scenario.Until(() => Enumerable.Range(0, Groups + 1).All(group => scenario.Sim.Leader(group) is not null), "leader of each group");
        scenario.Until(
            () => scenario.Nodes.All(node => node.Replicas.All(replica => replica!.Core.IsAsleep)), "sleep of all groups", 120_000_000);
        long[] terms = [.. Enumerable.Range(0, Groups + 1).Select(group => scenario.Sim.Leader(group)!.Core.Term.Value)];
        bool[] led = [.. Enumerable.Range(0, Groups + 1).Select(group => scenario.Sim.Leader(group)!.Node.Id == 0)];
        scenario.Nodes[0].Crash(CrashKind.Kill);
        scenario.Sim.RunFor(10_000_000);
        scenario.Nodes[0].Start();
        scenario.Until(() => Enumerable.Range(0, Groups + 1).All(group => scenario.Sim.Leader(group) is not null), "leader of each group");
        scenario.Sim.RunFor(20_000_000);
        int elections = 0;
        for (int group = 0; group <= Groups; group++)
        {
            Term now = scenario.Sim.Leader(group)!.Core.Term;
            elections += (int)(now.Value - terms[group]);
            if (!led[group]) Assert.Equal(terms[group], now.Value);
        }

        // The groups that it led needed an election, some of them two.
        Assert.InRange(elections, led.Count(l => l), 2 * led.Count(l => l));
    }
}
