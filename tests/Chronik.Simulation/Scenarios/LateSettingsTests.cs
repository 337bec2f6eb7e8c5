using Chronik.Simulation.World;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>After a restart, groups elect leaders at once. A leader serves only when its node has read the topic's settings.</summary>
public sealed class LateSettingsTests
{
    [Fact]
    public void A_leader_that_gets_its_settings_in_its_sleep_finds_its_followers_in_sync()
    {
        using Scenario scenario = new(Parameters.Calm(1).WithOperator() with { MinInsyncReplicas = 3 });
        scenario.Produce(1);
        scenario.Nodes[scenario.Other(scenario.AwaitLeader().Node.Id)].Crash(CrashKind.Kill);
        scenario.Until(() => scenario.Sim.Leader(0)?.Metadata!.Image.Topics[Topics.Data].Partitions[0].Isr.Length == 2, "smaller ISR");
        foreach (Node node in scenario.Nodes)
        {
            node.Crash(CrashKind.Kill);
            node.Metadata.Lag(10_000_000);
        }

        scenario.Sim.Start();
        ReplicaHost leader = scenario.AwaitLeader();

        Assert.True(leader.Core.IsAsleep);
        Assert.Equal(3, leader.View.Isr.Count());
        scenario.Produce(1);
    }
}
