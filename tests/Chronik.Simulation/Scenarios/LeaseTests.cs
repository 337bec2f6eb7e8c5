using Chronik.Raft;
using Chronik.Replication;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>Reads from leaders without a confirmation, while connections break and clocks run wrong.</summary>
public sealed class LeaseTests
{
    /// <summary>Planted faults that only these tests find.</summary>
    public static readonly string[] OwnPlants =
        [nameof(ReplicaFault.TrustOneFollower), nameof(PlantedFault.HalfLoyal), nameof(ReplicaFault.IgnoreLeadersTimeout)];

    [Theory]
    [InlineData(0)]
    [InlineData(20_000_000)]
    [Trait("Tier", "2")]
    public void No_leader_shows_old_data_as_current(long restMax)
    {
        for (ulong seed = 1; seed <= 40; seed++)
        {
            Outcome outcome = Runner.Run(RandomRun.Draw(seed) with
            {
                Skew = 0.01 * (seed % 10), // As much as two clocks may differ by in production.
                ElectionTicks = 10,
                PauseEvery = 1_500_000,
                PauseMax = 2_000_000,
                PartitionEvery = 2_000_000,
                DisconnectEvery = 1_000_000,
                TransferEvery = 3_000_000,
                RestMax = restMax,
            });
            Assert.True(outcome.Failure is null, outcome.Describe(seed));
        }
    }

    /// <summary>One follower cannot hear the leader, all other links work, and the group sleeps.</summary>
    [Fact]
    public void A_sleeping_leader_stays_leader_when_one_follower_cannot_hear_it() => Scenario.Each(10, seed =>
    {
        using Scenario scenario = new(seed);
        int leader = scenario.AwaitLeader().Node.Id;
        scenario.Produce(1);
        scenario.Until(() => scenario.Nodes.All(node => node.Replicas.All(replica => replica!.Core.IsAsleep)), "sleep");
        scenario.Sim.Network.Cut(leader, scenario.Other(leader));
        scenario.Sim.RunFor(30_000_000);
        Assert.Equal(leader, scenario.AwaitLeader().Node.Id);
        scenario.Produce(1);
        Assert.Equal(leader, scenario.AwaitLeader().Node.Id);
        scenario.Finish();
    });

    /// <summary>The group sleeps, and the others elect a leader without the vote of one follower.</summary>
    [Fact]
    public void A_sleeping_leader_heard_by_one_follower_shows_no_old_data()
    {
        Scenario.Each(10, seed => ElectBehindItsBack(seed, Plant.None));
        Plant trusts = Plant.Find(nameof(ReplicaFault.TrustOneFollower))!;
        Assert.Throws<SimulationFailure>(() => Scenario.Each(10, seed => ElectBehindItsBack(seed, trusts)));
    }

    /// <summary>One follower declares the leader lost too early. The other one must not vote before the lease has ended.</summary>
    [Fact]
    public void A_leader_that_was_just_cut_off_shows_no_old_data()
    {
        Scenario.Each(20, seed => CutOff(seed, Plant.None));
        Plant halfLoyal = Plant.Find(nameof(PlantedFault.HalfLoyal))!;
        Assert.Throws<SimulationFailure>(() => Scenario.Each(100, seed => CutOff(seed, halfLoyal)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Voters_outwait_the_lease_of_a_leader_with_a_longer_election_timeout(bool votersRestart)
    {
        Scenario.Each(3, seed => CutOffPatientLeader(seed, votersRestart, Plant.None));
        Plant ignores = Plant.Find(nameof(ReplicaFault.IgnoreLeadersTimeout))!;
        SimulationFailure failure = Assert.Throws<SimulationFailure>(() => CutOffPatientLeader(1, votersRestart, ignores));
        Assert.Contains("has a lease", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_sleeping_leader_keeps_its_lease_among_nodes_with_a_longer_election_timeout()
    {
        using Scenario scenario = new(seed: 1);
        RestartWithLongTimeout(scenario, node: 1);
        RestartWithLongTimeout(scenario, node: 2);
        scenario.Lead(0);
        scenario.Until(() => scenario.Replica(0).Core.IsAsleep, "sleep");
        for (int look = 0; look < 100; look++)
        {
            scenario.Sim.RunFor(20_000);
            Assert.True(scenario.Replica(0).Replica.Lease.IsValid);
        }
    }

    private static void RestartWithLongTimeout(Scenario scenario, int node)
    {
        scenario.Produce(1);
        scenario.Nodes[node].Crash(CrashKind.Kill);
        scenario.Nodes[node].TimeoutFactor = 8;
        scenario.Nodes[node].Start();
        scenario.Sim.RunFor(5_000_000);
    }

    private static void CutOffPatientLeader(ulong seed, bool votersRestart, Plant plant)
    {
        using Scenario scenario = new(Parameters.Calm(seed), plant);
        RestartWithLongTimeout(scenario, node: 0);
        scenario.Lead(0);
        scenario.Produce(1);
        scenario.Isolate(0);
        foreach (Node voter in scenario.Nodes.Skip(1).Where(_ => votersRestart))
        {
            voter.Crash(CrashKind.Kill);
            voter.Start();
        }

        scenario.AwaitLeader(Scenario.Partition, 0);
        scenario.Produce(5);
    }

    private static void CutOff(ulong seed, Plant plant)
    {
        using Scenario scenario = new(Parameters.Calm(seed), plant);
        int leader = scenario.AwaitLeader().Node.Id;
        int candidate = scenario.Other(leader);
        scenario.Produce(1);
        scenario.Isolate(leader);
        scenario.Sim.RunFor(scenario.Sim.Parameters.TickMicros);
        scenario.Nodes[candidate].Do(() => scenario.Replica(candidate).PeerEnded(leader));
        scenario.AwaitLeader(Scenario.Partition, leader);
        scenario.Produce(5);
        scenario.Finish();
    }

    private static void ElectBehindItsBack(ulong seed, Plant plant)
    {
        using Scenario scenario = new(Parameters.Calm(seed, nodes: 5), plant);
        int leader = scenario.AwaitLeader().Node.Id;
        scenario.Produce(1);
        scenario.Until(() => scenario.Nodes.All(node => node.Replicas.All(replica => replica!.Core.IsAsleep)), "sleep");
        int loyal = scenario.Other(leader);
        int[] others = [.. scenario.Nodes.Select(node => node.Id).Where(node => node != leader && node != loyal)];
        foreach (int other in others) scenario.Sim.Network.Cut(leader, other);
        // The leader loses contact slightly before they notice. It must detect that by itself, later.
        scenario.Sim.RunFor(scenario.Sim.SilenceMicros - (2 * scenario.Sim.Parameters.TickMicros));
        foreach (int other in others) scenario.Sim.Network.Cut(other, leader);
        scenario.AwaitLeader(Scenario.Partition, leader);
        scenario.Produce(5);
        scenario.Finish();
    }

    /// <summary>The leader's node has lost all contacts, while the sleeping followers still hear its pings.</summary>
    [Fact]
    public void A_sleeping_leader_without_contacts_is_replaced() => Scenario.Each(10, seed =>
    {
        using Scenario scenario = new(seed);
        int leader = scenario.AwaitLeader().Node.Id;
        scenario.Produce(1);
        scenario.Until(() => scenario.Nodes.All(node => node.Replicas.All(replica => replica!.Core.IsAsleep)), "sleep");
        foreach (Node other in scenario.Nodes.Where(node => node.Id != leader)) scenario.Sim.Network.Cut(other.Id, leader);
        scenario.AwaitLeader(Scenario.Partition, leader);
        scenario.Finish();
    });
}
