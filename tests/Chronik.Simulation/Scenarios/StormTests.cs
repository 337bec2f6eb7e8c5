using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>
/// Events that affect thousands of partitions at once. Their load must end: late heartbeats must not cause elections, which would add more
/// load.
/// </summary>
public sealed class StormTests
{
    private const int Victim = 1;
    private const int Overloaded = 60; // As with 60,000 partitions on two processors.
    private const long Afterwards = 10_000_000;

    [Fact]
    public void When_a_node_dies_its_partitions_have_one_election_each()
    {
        using Storm storm = new();
        long elections = storm.Elections;
        int led = storm.LedBy(Victim);
        storm.Nodes[Victim].Crash(CrashKind.Kill);
        storm.Await(() => storm.IsLed, "leader of each partition");
        storm.Sim.RunFor(Afterwards);
        Assert.True(storm.IsLed && storm.IsAsleep);
        Assert.InRange(storm.Elections - elections, led, led * 3 / 2);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public void Writes_to_all_partitions_at_once_cause_no_elections()
    {
        using Storm storm = new();
        long elections = storm.Elections;
        long records = storm.Sim.Acknowledged + storm.Sim.Groups.Count - 1;
        storm.WriteToAll();
        storm.Await(() => storm.Sim.Acknowledged >= records, "acknowledgement of each record");
        storm.Await(() => storm.IsAsleep, "sleep");
        Assert.Equal(elections, storm.Elections);
    }

    /// <summary>The fast nodes count ticks on time, while the replicas on the slow ones answer late.</summary>
    [Theory]
    [InlineData(1)] // Followers must not give up their leader.
    [InlineData(2)] // Leaders must not give up their majority.
    [Trait("Tier", "2")]
    public void Writes_to_all_partitions_cause_no_elections_although_some_machines_are_slower(int slowNodes)
    {
        using Storm storm = new(isOneMachine: false);
        foreach (Node node in storm.Nodes) node.Processors!.Slowness = node.Id < slowNodes ? Overloaded : 1;
        long elections = storm.Elections;
        long records = storm.Sim.Acknowledged + storm.Sim.Groups.Count - 1;
        storm.WriteToAll();
        storm.Await(() => storm.Sim.Acknowledged >= records, "acknowledgement of each record");
        storm.Await(() => storm.IsAsleep, "sleep");
        Assert.Equal(elections, storm.Elections);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public void When_a_node_returns_its_replicas_catch_up_without_an_election()
    {
        using Storm storm = new();
        storm.Nodes[Victim].Crash(CrashKind.Kill);
        storm.Sim.RunFor(2 * Afterwards);
        Assert.True(storm.IsLed);
        storm.WriteToAll();
        storm.Sim.RunFor(Afterwards);
        long elections = storm.Elections;
        storm.Nodes[Victim].Start();
        storm.Await(() => storm.IsCaughtUp, "equal replicas");
        storm.Sim.RunFor(Afterwards);
        Assert.Equal(elections, storm.Elections);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public void When_a_node_is_suspended_for_3_s_its_partitions_have_one_election_each()
    {
        using Storm storm = new();
        long elections = storm.Elections;
        int led = storm.LedBy(Victim);
        storm.Nodes[Victim].Pause();
        storm.Sim.RunFor(3_000_000);
        storm.Nodes[Victim].Resume();
        storm.Await(() => storm.IsLed, "leader of each partition");
        storm.Sim.RunFor(Afterwards);
        Assert.True(storm.IsLed);
        Assert.InRange(storm.Elections - elections, led, 2 * led);
    }

    /// <summary>As when a virtual machine is moved, or a laptop with a local cluster is closed.</summary>
    [Fact]
    [Trait("Tier", "2")]
    public void When_all_nodes_are_suspended_together_no_group_wakes()
    {
        using Storm storm = new();
        long elections = storm.Elections;
        foreach (Node node in storm.Nodes) node.Pause();
        storm.Sim.RunFor(3_000_000);
        foreach (Node node in storm.Nodes) node.Resume();
        storm.Sim.RunFor(100_000);
        Assert.True(storm.IsAsleep);
        storm.Sim.RunFor(Afterwards);
        Assert.Equal(elections, storm.Elections);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public void Nodes_that_pause_again_and_again_wake_their_groups_only_at_first()
    {
        using Storm storm = new();
        foreach (Node node in storm.Nodes) Pause(node);
        storm.Await(() => storm.IsLed && storm.IsAsleep, "leader of each partition, and sleep");
        long elections = storm.Elections;
        foreach (Node node in Enumerable.Repeat(storm.Nodes, 3).SelectMany(nodes => nodes))
            Assert.True(Pause(node), $"a pause of node {node.Id} woke groups");
        Assert.Equal(elections, storm.Elections);

        // Returns true if all groups slept on.
        bool Pause(Node node)
        {
            node.Pause();
            storm.Sim.RunFor(1_800_000);
            node.Resume();
            storm.Sim.RunFor(100_000);
            bool isAsleep = storm.IsAsleep;
            storm.Sim.RunFor(400_000);
            return isAsleep;
        }
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public void When_a_node_stops_its_partitions_have_one_election_each()
    {
        using Storm storm = new();
        long elections = storm.Elections;
        int led = storm.LedBy(Victim);
        bool hasStopped = false;
        storm.Nodes[Victim].Stop.Begin(() =>
        {
            Assert.Equal(0, storm.LedBy(Victim));
            storm.Nodes[Victim].Crash(CrashKind.Kill);
            hasStopped = true;
        });
        storm.Await(() => hasStopped && storm.IsLed, "leader of each partition");
        storm.Sim.RunFor(Afterwards);
        Assert.Equal(elections + led, storm.Elections);
    }
}
