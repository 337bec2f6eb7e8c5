using Chronik.Broker.Restarts;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Simulation.Restarts;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>Clusters that grow from one node, and then restart their nodes in turn.</summary>
public sealed class GrowthTests
{
    public static readonly string[] OwnPlants = [nameof(ShellFault.HideUnreachable)];

    private const int Metadata = 0;

    [Fact]
    [Trait("Tier", "2")]
    public void A_grown_cluster_lets_a_node_stop_only_if_all_partitions_work_without_it() => Scenario.Seeds(RunKind.Growing, 12);

    [Fact]
    public void A_leader_must_not_stop_while_its_followers_do_not_reach_each_other()
    {
        Assert.Contains("node 2 does not reach node 1", StopBetweenFollowers(Plant.None).Obstacles[0].Reason);
        Assert.Contains("takes no write", Assert.Throws<SimulationFailure>(() => StopBetweenFollowers(Plant.Find(OwnPlants[0])!)).Message);
    }

    [Fact]
    public void A_node_has_not_caught_up_while_only_it_does_not_reach_a_leader()
    {
        using Scenario scenario = Registered(Plant.None);
        scenario.Lead(0, Metadata);
        scenario.Lead(1);
        Node restarted = scenario.Nodes[2];
        restarted.Crash(CrashKind.Kill);
        scenario.Produce(5);
        scenario.Sim.Network.Cut(1, 2);
        scenario.Sim.Network.Cut(2, 1);
        restarted.Start();
        scenario.Until(() => restarted.Services!.Context.Metadata.IsLoaded, "metadata");

        Assert.NotNull(Probe());
        scenario.Sim.RunFor(2 * (long)CatchUpProbe.LeaderlessTimeout.TotalMicroseconds);
        Assert.NotNull(Probe());

        scenario.Sim.Network.RestoreAll();
        scenario.Sim.RunFor(5_000_000);
        Assert.Null(Probe());

        string? Probe()
        {
            Task<string?>? answer = null;
            restarted.Services!.Tasks.Run(() => answer = restarted.Services.CatchUp.WhyNotAsync());
            scenario.Sim.RunFor(5_000_000);
            return answer!.Result;
        }
    }

    [Fact]
    public void A_returning_controller_keeps_the_members_that_joined_meanwhile()
    {
        using Scenario scenario = new(seed: 1, nodes: 4);
        NodeId[] voters = [scenario.Id(0), scenario.Id(1), scenario.Id(2)];
        Want(controller: 0, new TargetMembers([.. voters], []));
        Want(controller: 1, new TargetMembers([.. voters], [scenario.Id(3)]));

        scenario.Lead(0, Metadata);

        Assert.Equal<NodeId>([scenario.Id(3)], scenario.AwaitLeader(Metadata).Core.Membership.Learners);

        void Want(int controller, TargetMembers members)
        {
            scenario.Lead(controller, Metadata);
            ReplicaHost leader = scenario.AwaitLeader(Metadata);
            leader.Node.Do(() => leader.Input(() => leader.Replica.SetTargetMembers(members)));
            scenario.Sim.RunFor(2_000_000);
            Assert.Equal<NodeId>(members.Learners, leader.Core.Membership.Learners);
        }
    }

    private static Scenario Registered(Plant plant)
    {
        Scenario scenario = new(Parameters.Calm(seed: 1) with { IsPlaced = true }, plant);
        scenario.Until(() => scenario.Image().Brokers.Count == 3, "registration of all");
        return scenario;
    }

    private static StopAnswer StopBetweenFollowers(Plant plant)
    {
        using Scenario scenario = Registered(plant);
        scenario.Lead(0, Metadata);
        scenario.Lead(0);
        scenario.Sim.Network.Cut(1, 2);
        scenario.Sim.Network.Cut(2, 1);
        scenario.Sim.RunFor(5_000_000);
        return new RollingRestart(scenario.Sim, new SimRandom(1)).StopIfAllowed(scenario.Nodes[0], asked: scenario.Nodes[0])!;
    }
}
