using Chronik.Broker.Fitness;
using Chronik.Simulation.Checks;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>One node of three is ill but alive, and no client wakes its groups.</summary>
public sealed class UnfitNodeTests
{
    public static readonly string[] OwnPlants = [nameof(ShellFault.TrustPings)];

    private const long Goal = 3_000_000;

    [Fact]
    public void The_liveness_check_finds_sleeping_followers_that_trust_pings()
    {
        SimulationFailure found = Assert.Throws<SimulationFailure>(() => Run(Plant.Find(OwnPlants[0])));
        Assert.Contains("takes no write at a healthy leader", found.Message);
        Run(Plant.None);

        static void Run(Plant? plant) => Scenario.Each(40, seed =>
        {
            using Scenario scenario = BeginAsleep(seed, plant);
            new LivenessChecker(scenario.Sim, new SimRandom(seed)).Run();
        });
    }

    [Fact]
    public void The_sleeping_followers_of_a_blocked_leader_replace_it_and_sleep_again() => Scenario.Each(5, seed =>
    {
        using Scenario scenario = BeginAsleep(seed);
        Node ill = scenario.AwaitLeader().Node;
        Array.ForEach(ill.Replicas, replica => replica?.Hang());
        scenario.Until(() => scenario.Sim.Leader(Scenario.Partition)!.Node != ill, "new leader", Goal);
        scenario.Until(() => scenario.Sim.Leader(Scenario.Partition) is { Core.IsAsleep: true, View.Isr.Count: 2 }, "sleep without it");
        scenario.Finish();
    });

    [Fact]
    public void A_leader_that_is_blocked_long_after_its_nodes_stall_began_is_replaced_too() => Scenario.Each(5, seed =>
    {
        using Scenario scenario = BeginAsleep(seed, Plant.Find(nameof(ShellFault.KeepLeading)));
        ReplicaHost leader = scenario.AwaitLeader();
        leader.Node.Replicas[0]!.Hang();
        scenario.Sim.RunFor(10_000_000);
        scenario.Until(() => IsAsleep(scenario), "sleep");
        Assert.Same(leader, scenario.AwaitLeader());
        leader.Hang();
        scenario.AwaitLeader(Scenario.Partition, leader.Node.Id);
        scenario.Finish();
    });

    [Fact]
    public void A_working_replica_on_a_stalled_node_stays_in_sync_where_all_are_needed() => Scenario.Each(5, seed =>
    {
        using Scenario scenario = BeginAsleep(seed, minInSync: 3);
        scenario.Nodes[scenario.Other(scenario.AwaitLeader().Node.Id)].Replicas[0]!.Hang();
        scenario.Sim.RunFor((3 * scenario.Sim.Parameters.InSyncMicros) + Goal);
        scenario.Produce(1);
        scenario.Finish();
    });

    [Fact]
    public void An_unfit_voter_lets_a_fit_one_be_elected() => Scenario.Each(10, seed =>
    {
        using Scenario scenario = BeginAsleep(seed, Plant.Find(nameof(ShellFault.KeepLeading)));
        Node leader = scenario.AwaitLeader().Node;
        Node preferred = scenario.Nodes[scenario.AwaitLeader().Core.Membership.Voters.First(voter => voter != leader.Self).Value];
        preferred.Fitness.IsDemoted = true;
        scenario.Sim.RunFor(1_000_000);
        leader.Crash(CrashKind.Kill);
        Assert.NotSame(preferred, scenario.AwaitLeader().Node);
        scenario.Finish();
    });

    [Fact]
    public void An_unfit_voter_with_the_longest_log_is_elected_all_the_same() => Scenario.Each(5, seed =>
    {
        using Scenario scenario = BeginAsleep(seed, Plant.Find(nameof(ShellFault.KeepLeading)));
        Node leader = scenario.AwaitLeader().Node;
        Node unfit = scenario.Nodes[scenario.Other(leader.Id)];
        unfit.Fitness.IsDemoted = true;
        scenario.Sim.Network.Cut(leader.Id, scenario.Other(leader.Id, unfit.Id));
        scenario.Produce(1);
        leader.Crash(CrashKind.Kill);
        Assert.Same(unfit, scenario.AwaitLeader().Node);
        scenario.Finish();
    });

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void Full_disks_of_a_majority_cause_no_transfer(int full) => Scenario.Each(3, seed =>
    {
        using Scenario scenario = BeginAsleep(seed);
        ReplicaHost leader = scenario.AwaitLeader();
        long term = leader.Core.Term.Value;
        foreach (Node follower in scenario.Nodes.Where(node => node != leader.Node).Take(full - 1)) follower.Disk.Space.ReachReserve(1);
        scenario.Sim.RunFor(1_000_000);
        leader.Node.Disk.Space.ReachReserve(1);
        scenario.Sim.RunFor(10_000_000);
        Assert.Equal((UnfitReason.FullDisk, term), (leader.Node.Fitness.Report.Reason, scenario.AwaitLeader().Core.Term.Value));
        scenario.Finish();
    });

    [Fact]
    public void A_stall_of_all_nodes_wakes_no_group() => Scenario.Each(3, seed =>
    {
        using Scenario scenario = BeginAsleep(seed);
        foreach (Node node in scenario.Nodes) node.Replicas[0]!.Hang();
        long end = scenario.Sim.Now + 15_000_000;
        while (scenario.Sim.Now < end)
        {
            scenario.Sim.RunFor(50_000);
            Assert.True(IsAsleep(scenario));
        }

        Assert.All(scenario.Nodes, node => Assert.True(node.Fitness.Report.IsStalled));
        scenario.Finish();
    });

    [Fact]
    public void Two_unfit_nodes_wait_for_the_fit_one_while_its_replica_is_damaged() => Scenario.Each(3, seed =>
    {
        // With this lag limit, no repair begins during the test.
        using Scenario scenario = new(Parameters.Calm(seed) with { JudgesFitness = true, InSyncMicros = 30_000_000 });
        scenario.Produce(1);
        ReplicaHost leader = scenario.AwaitLeader();
        long term = leader.Core.Term.Value;
        ReplicaHost damaged = scenario.Replica(scenario.Other(leader.Node.Id));
        damaged.Node.Do(() => damaged.Suspect("a read has failed"));
        scenario.Sim.RunFor(1_000_000);
        foreach (Node node in scenario.Nodes) node.Fitness.IsDemoted = node != damaged.Node;
        scenario.Sim.RunFor(5_000_000);
        Assert.Equal(term, scenario.AwaitLeader().Core.Term.Value);

        damaged.Node.Do(() => damaged.Input(damaged.Replica.ForgetDamage));
        scenario.Until(() => scenario.Sim.Leader(Scenario.Partition) == damaged, "the fit node leads", Goal);
        scenario.Finish();
    });

    private static Scenario BeginAsleep(ulong seed, Plant? plant = null, int minInSync = 1)
    {
        Parameters run = Parameters.Calm(seed) with { JudgesFitness = true, NoticesDeath = seed % 2 == 0, MinInsyncReplicas = minInSync };
        Scenario scenario = new(run, plant);
        scenario.Produce(1);
        scenario.Until(() => IsAsleep(scenario), "sleep");
        return scenario;
    }

    private static bool IsAsleep(Scenario scenario) => scenario.Nodes.All(node => scenario.Replica(node.Id).Core.IsAsleep);
}
