using System.Collections.Immutable;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Simulation.World;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>Nodes of two versions in one cluster, until its level is raised.</summary>
public sealed class UpgradeTests
{
    private static readonly ProtocolVersions Old = new(FeatureLevel.Oldest, FeatureLevel.Oldest);
    private static readonly ProtocolVersions New = ProtocolVersions.Current;

    [Fact]
    public void A_rolling_upgrade_can_be_reverted_until_the_level_is_raised() => Scenario.Each(10, seed =>
    {
        using Scenario scenario = new(Parameters.Calm(seed, nodes: 4, partitions: 3) with
        {
            Replicas = 3,
            IsPlaced = true,
            Level = FeatureLevel.Oldest,
            Loss = 0.02,
            ProduceEvery = 10_000,
            IdempotentEvery = 20_000,
            ReadEvery = 50_000,
        });
        for (int group = 0; group <= 3; group++) scenario.AwaitLeader(group);
        scenario.Sim.Clients.Begin();
        ChangeLevel raise = new(FeatureLevel.Newest);
        Replace(0, New);
        Replace(1, New);
        Replace(0, Old);
        Replace(2, New);
        Replace(0, New);

        // One node still has the old version, so the level stays.
        ImmutableArray<NodeId> before = scenario.Placement().Replicas;
        NodeId[] target = [.. scenario.Nodes.Select(node => node.Self).Except(before), .. before.Skip(1)];
        AlterReassignments move = new([new Reassignment(Topics.Data, 0, target)]);
        ReplicaHost controller = scenario.AwaitLeader(0);
        controller.Node.Do(() => controller.Commands.Submit(raise));
        scenario.Sim.RunFor(2_000_000);
        Assert.Equal(FeatureLevel.Oldest, scenario.Image().Level);

        Replace(3, New);
        scenario.Ask(raise, image => image.Level == FeatureLevel.Newest);
        scenario.Ask(move, image => image.Find(scenario.Sim.Groups[Scenario.Partition].Id)!.Replicas.SequenceEqual(target));
        scenario.Until(() => scenario.Nodes.All(node => node.Metadata.Level == FeatureLevel.Newest), "level everywhere");

        // After that, no node can return to the old version, because its disk has the new level.
        Node late = scenario.Nodes[2];
        scenario.Stop(late.Id);
        late.Metadata.Speaks = Old;
        Assert.Throws<SimulationFailure>(late.Start);
        late.Crash(CrashKind.Kill);
        late.Metadata.Speaks = New;
        late.Start();
        scenario.Sim.Clients.Stop();
        scenario.Finish();

        void Replace(int node, ProtocolVersions speaks)
        {
            scenario.Stop(node);
            scenario.Nodes[node].Metadata.Speaks = speaks;
            scenario.Sim.RunFor(200_000);
            scenario.Nodes[node].Start();
            scenario.Until(
                () => scenario.Sim.Leader(0)?.Metadata!.Image.Brokers.GetValueOrDefault(scenario.Id(node))?.Protocol == speaks
                    && scenario.Nodes[node].Replicas.All(replica => replica is null || !replica.IsAhead),
                "return");
        }
    });
}
