using Chronik.Metadata;
using Chronik.Model;
using Chronik.Simulation.World;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>Partitions that move to other nodes, and the ISR during the move.</summary>
public sealed class MoveTests
{
    private const long Long = 300_000_000;

    /// <summary>Planted faults that are found only by one of these tests, or by very many seeds.</summary>
    public static readonly string[] OwnPlants = [nameof(ShellFault.ChangeUnconfirmed), nameof(ShellFault.AdmitUninformed)];

    private static readonly Comparer<NodeId> ById = Comparer<NodeId>.Create((a, b) => a.Value.CompareTo(b.Value));

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public void All_replicas_of_a_partition_are_replaced_while_the_network_is_cut_and_nodes_crash() => Scenario.Each(20, seed =>
    {
        using Scenario scenario = new(Faulty(seed, nodes: 6, partitions: 2));
        NodeId[] before = [.. scenario.Placement().Replicas];
        NodeId[] target = [.. scenario.Nodes.Select(node => node.Self).Except(before)];
        scenario.Produce(20);
        scenario.Sim.Clients.Begin();
        scenario.Sim.Faults.Begin();
        PartitionId moved = scenario.Sim.Groups[Scenario.Partition].Id;
        Move(scenario, 0, target);
        scenario.Until(() => scenario.Sim.Leader(0)?.Metadata!.Image.Find(moved) is { IsMoving: false }, "end of the move", Long);
        Assert.Equal<NodeId>(target, scenario.Placement().Replicas);
        scenario.Sim.Faults.Stop();
        scenario.Sim.Clients.Stop();
        scenario.Finish();
        Assert.All(before, node => Assert.False(scenario.Nodes[node.Value].Hosted.Hosts(Scenario.Partition)));
        Assert.Contains(scenario.AwaitLeader().Node.Self, target);
    });

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public void A_move_can_be_cancelled_at_any_time() => Scenario.Each(20, seed =>
    {
        using Scenario scenario = new(Faulty(seed, nodes: 6, partitions: 1));
        NodeId[] before = [.. scenario.Placement().Replicas];
        NodeId[] target = [.. scenario.Nodes.Select(node => node.Self).Except(before)];
        scenario.Produce(20);
        scenario.Sim.Clients.Begin();
        scenario.Sim.Faults.Begin();
        Move(scenario, 0, target);
        scenario.Sim.RunFor((long)seed * 100_000);
        PartitionId moved = scenario.Sim.Groups[Scenario.Partition].Id;
        Reassignment back = new(Topics.Data, 0, null);
        scenario.Ask(new AlterReassignments([back]), image => image.Find(moved) is { IsMoving: false }, Long);
        scenario.Sim.Faults.Stop();
        scenario.Sim.Clients.Stop();
        scenario.Finish();
        NodeId[] after = [.. scenario.Placement().Replicas];
        Assert.True(after.SequenceEqual(before) || after.SequenceEqual(target)); // The move may have ended before the cancellation.
    });

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public void The_balancer_empties_a_draining_node_despite_faults() => Scenario.Each(10, seed =>
    {
        using Scenario scenario = new(Faulty(seed, nodes: 5, partitions: 6) with { CommandEvery = 0 });
        NodeId drained = scenario.Placement().Replicas[0];
        scenario.Sim.Clients.Begin();
        scenario.Until(() => scenario.Image().Brokers.Count == 5, "registration of all");
        scenario.Ask(new DrainBroker(drained, IsDraining: true), image => image.Brokers[drained].IsDraining);
        scenario.Sim.Faults.Begin();
        long next = 0;
        scenario.Until(
            () =>
            {
                if (scenario.Sim.Leader(0) is not { } leader) return false;
                if (scenario.Sim.Now >= next)
                {
                    next = scenario.Sim.Now + 1_000_000;
                    leader.Node.Do(leader.Commands.Balance);
                }

                return leader.Metadata!.Image.ReplicaCounts.GetValueOrDefault(drained) == 0;
            },
            "empty node",
            Long);
        scenario.Sim.Faults.Stop();
        scenario.Sim.Clients.Stop();
        scenario.Finish();
        Assert.DoesNotContain(Enumerable.Range(1, 6), group => scenario.Nodes[drained.Value].Hosted.Hosts(group));
    });

    [Fact]
    [Trait("Tier", "2")]
    public void Partitions_move_all_the_time_among_five_nodes() => Scenario.Seeds(30, drawn => drawn with
    {
        Nodes = 5,
        IsPlaced = true,
        MoveEvery = 500_000,
        PartitionEvery = 2_000_000,
        KillEvery = 3_000_000,
        TransferEvery = 2_000_000,
    });

    [Fact]
    public void A_leader_with_old_metadata_does_not_continue_an_ended_move()
    {
        Scenario.Each(10, seed => LeadLate(seed, Plant.None));
        Plant goesOn = Plant.Find(nameof(ShellFault.ChangeUnconfirmed))!;
        Assert.Throws<SimulationFailure>(() => Scenario.Each(10, seed => LeadLate(seed, goesOn)));
    }

    private static void LeadLate(ulong seed, Plant plant)
    {
        using Scenario scenario = new(Parameters.Calm(seed, nodes: 4) with { Replicas = 3, IsPlaced = true }, plant);
        NodeId[] before = [.. scenario.Placement().Replicas];
        NodeId added = scenario.Nodes.Select(node => node.Self).Except(before).Single();
        (NodeId leader, NodeId late) = (before[0], before[1]);
        scenario.Until(() => scenario.Image().Brokers.Count == 4, "registration of all");
        scenario.Produce(5);
        scenario.Lead(leader.Value);
        scenario.Nodes[late.Value].Metadata.Lag(12_000_000);
        scenario.Nodes[added.Value].Crash(CrashKind.Kill);
        NodeId[] first = [leader, late, added];
        Move(scenario, 0, first);
        scenario.Sim.RunFor(8_000_000);
        scenario.Nodes[added.Value].Start();
        AwaitMoved();
        NodeId[] after = [.. first, before[2]];
        Move(scenario, 0, after);
        AwaitMoved();
        scenario.Until(() => scenario.Nodes[late.Value].Metadata.Followed.Find(Moved())!.IsMoving, "move at the late node");
        scenario.Lead(late.Value);
        scenario.Produce(5);
        scenario.Sim.RunFor(2_000_000);
        // The leader still sees the first move.
        Assert.Equal<NodeId>(first, scenario.Nodes[late.Value].Metadata.Followed.Find(Moved())!.Target);
        Assert.Equal(after.Order(ById), scenario.AwaitLeader().Core.Membership.Voters.Order(ById));
        scenario.Finish();
        Assert.Equal<NodeId>(after, scenario.Placement().Replicas);

        PartitionId Moved() => scenario.Sim.Groups[Scenario.Partition].Id;
        void AwaitMoved() => scenario.Until(() => scenario.Placement() is { IsMoving: false }, "end of the move");
    }

    [Fact]
    public void A_node_gets_a_replica_back_only_after_it_has_read_of_its_removal()
    {
        Scenario.Each(10, seed => MoveBack(seed, Plant.None));
        Plant admits = Plant.Find(nameof(ShellFault.AdmitUninformed))!;
        Assert.Throws<SimulationFailure>(() => Scenario.Each(10, seed => MoveBack(seed, admits)));
    }

    private static void MoveBack(ulong seed, Plant plant)
    {
        using Scenario scenario = new(Parameters.Calm(seed, nodes: 4) with { Replicas = 3, IsPlaced = true }, plant);
        NodeId[] before = [.. scenario.Placement().Replicas];
        PartitionId moved = scenario.Sim.Groups[Scenario.Partition].Id;
        NodeId late = before[1];
        scenario.Produce(5);
        scenario.Lead(before[0].Value);
        scenario.Nodes[late.Value].Metadata.Lag(5_000_000);
        Move(scenario, 0, [.. before.Where(node => node != late)]);
        scenario.Until(() => scenario.Placement() is { IsMoving: false }, "end of the move");
        Assert.True(scenario.Nodes[late.Value].Hosted.Hosts(Scenario.Partition)); // The node does not know yet.
        Move(scenario, 0, before);
        scenario.Sim.RunFor(2_000_000);
        Assert.DoesNotContain(late, scenario.AwaitLeader().Core.Membership.Voters);
        scenario.Until(() => scenario.Image().Find(moved) is { IsMoving: false }, "end of the move");
        scenario.Finish();
        Assert.Contains(late, scenario.AwaitLeader().Core.Membership.Voters);
    }

    [Fact]
    public void The_ISR_is_recorded_and_reports_of_earlier_leaders_are_refused() => Scenario.Each(10, seed =>
    {
        using Scenario scenario = new(Parameters.Calm(seed) with { IsPlaced = true, ProduceEvery = 20_000 });
        PartitionId partitionId = scenario.Sim.Groups[Scenario.Partition].Id;
        NodeId[] all = [.. scenario.Placement().Replicas];
        ReplicaHost first = scenario.AwaitLeader();
        scenario.Sim.Clients.Begin();
        NodeId silent = scenario.Id(scenario.Other(first.Node.Id));
        long before = scenario.Sim.Now;
        scenario.Nodes[silent.Value].Crash(CrashKind.PowerLoss);
        AwaitInSync(all.Where(node => node != silent));
        Assert.True(scenario.Sim.Now - before >= scenario.Sim.Parameters.InSyncMicros * 9 / 10);
        Assert.Equal(first.Core.Term.ToLeaderEpoch(), scenario.Placement().IsrEpoch);
        scenario.Nodes[silent.Value].Start();
        AwaitInSync(all);

        scenario.Isolate(first.Node.Id);
        ReplicaHost second = scenario.AwaitLeader(Scenario.Partition, first.Node.Id);
        AwaitInSync(all.Where(node => node != first.Node.Self));
        Assert.Equal(second.Core.Term.ToLeaderEpoch(), scenario.Placement().IsrEpoch);
        ReplicaHost controller = scenario.AwaitLeader(0, first.Node.Id);
        TopicId topic = scenario.Sim.Groups[Scenario.Partition].Id.Topic;
        PartitionIsr late = new(topic, 0, new LeaderEpoch(scenario.Placement().IsrEpoch.Value - 1), [first.Node.Self]);
        controller.Node.Do(() => controller.Commands.Submit(new ChangeIsr(first.Node.Self, [late])));
        scenario.Sim.RunFor(500_000);
        Assert.Equal<NodeId>(all.Where(node => node != first.Node.Self), scenario.Placement().Isr);
        scenario.Sim.Network.RestoreAll();
        AwaitInSync(all);
        scenario.Sim.Clients.Stop();
        scenario.Finish();

        void AwaitInSync(IEnumerable<NodeId> expected) => scenario.Until(
            () => scenario.Sim.Leader(0)?.Metadata!.Image.Find(partitionId)!.Isr.SequenceEqual(expected) == true,
            $"record that {string.Join(' ', expected)} are in sync");
    });

    private static void Move(Scenario scenario, int partition, NodeId[] target)
    {
        PartitionId partitionId = scenario.Sim.Groups[1 + partition].Id;
        scenario.Ask(
            new AlterReassignments([new Reassignment(Topics.Data, partition, target)]),
            image => image.Find(partitionId) is { } found && (found.IsMoving || found.Replicas.SequenceEqual(target)),
            Long);
    }

    private static Parameters Faulty(ulong seed, int nodes, int partitions) => Parameters.Calm(seed, nodes, partitions) with
    {
        Replicas = 3,
        IsPlaced = true,
        Loss = 0.02,
        Duplication = 0.02,
        ProduceEvery = 10_000,
        IdempotentEvery = 20_000,
        ReadEvery = 50_000,
        CommandEvery = 500_000,
        ChunkBytes = 2 << 10,
        ChunksUnderWay = 4,
        PartitionEvery = 1_500_000,
        PartitionMax = 1_500_000,
        KillEvery = 2_000_000,
        PowerLossEvery = 3_000_000,
        DownMax = 1_000_000,
    };
}
