using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>Sleeping groups on idle nodes, whose pings go through a relay.</summary>
public sealed class RelayTests
{
    [Fact]
    public void A_leader_that_is_cut_off_is_replaced_and_shows_no_old_data() => Scenario.Each(20, seed =>
    {
        using Scenario scenario = Idle(seed, out int leader);
        scenario.Isolate(leader);
        scenario.Until(() => scenario.Sim.Leader(Scenario.Partition) is { } next && next.Node.Id != leader, "new leader", 4_000_000);
        scenario.Produce(5);
        scenario.Finish();
    });

    [Fact]
    public void A_leader_keeps_its_term_when_the_relay_is_cut_off() => Scenario.Each(20, seed =>
    {
        using Scenario scenario = Idle(seed, out int leader);
        ReplicaHost led = scenario.Replica(leader);
        long term = led.Core.Term.Value;
        scenario.Until(() => scenario.Nodes[leader].Contacts.Relay is { IsSome: true } relay && relay.Value != leader, "other relay");
        scenario.Isolate(scenario.Nodes[leader].Contacts.Relay.Value);
        Assert.False(scenario.Sim.RunUntil(() => !led.Replica.Lease.IsValid, 5_000_000), "the lease has ended");
        Assert.Equal(term, led.Core.Term.Value);
        scenario.Finish();
    });

    /// <summary>The leader's pings can still take a detour, but its records cannot.</summary>
    [Fact]
    public void A_leader_that_reaches_only_one_follower_is_replaced() => Scenario.Each(20, seed =>
    {
        using Scenario scenario = Idle(seed, out int leader);
        int kept = scenario.Other(leader);
        foreach (Node other in scenario.Nodes.Where(node => node.Id != leader && node.Id != kept))
        {
            scenario.Sim.Network.Cut(leader, other.Id);
            scenario.Sim.Network.Cut(other.Id, leader);
        }

        scenario.AwaitLeader(Scenario.Partition, leader);
        scenario.Produce(5);
        scenario.Finish();
    });

    /// <summary>Few of the usual seeds have five near nodes that are idle for long.</summary>
    [Fact]
    [Trait("Tier", "2")]
    public void Random_faults_hit_idle_nodes() => Scenario.Seeds(20, drawn => drawn with
    {
        Nodes = 5,
        RelaysPings = true,
        DelayMin = 100,
        DelayMax = 3_000,
        Loss = drawn.Loss / 20,
        RestMax = 20_000_000,
    });

    private static Scenario Idle(ulong seed, out int leader)
    {
        Scenario scenario = new(seed, nodes: 5);
        scenario.Produce(1);
        scenario.Until(() => scenario.Nodes.All(node => node.Contacts.Relay.IsSome), "relay");
        scenario.Sim.RunFor(1_000_000 + ((long)seed * 130_000)); // Each seed meets another moment of the relays' turns.
        leader = scenario.AwaitLeader().Node.Id;
        return scenario;
    }
}
