using Chronik.Model;
using Chronik.Replication;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>Clusters that grow from one node, and then restart their nodes in turn.</summary>
public sealed class GrowthTests
{
    [Fact]
    [Trait("Tier", "2")]
    public void A_grown_cluster_lets_a_node_stop_only_if_all_partitions_work_without_it() => Scenario.Seeds(RunKind.Growing, 12);

    [Fact]
    public void A_returning_controller_keeps_the_members_that_joined_meanwhile()
    {
        const int Metadata = 0;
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
            leader.Node.Do(() => leader.Input(() => leader.Replica.TargetMembers(members)));
            scenario.Sim.RunFor(2_000_000);
            Assert.Equal<NodeId>(members.Learners, leader.Core.Membership.Learners);
        }
    }
}
