using Chronik.Model;
using Chronik.Raft;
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
        RestartWithLateMetadata(scenario);

        ReplicaHost leader = scenario.AwaitLeader();

        Assert.Equal(3, leader.View.Isr.Count());
        scenario.Produce(1);
    }

    [Fact]
    public void A_sleeping_leader_without_settings_lets_no_batch_wait()
    {
        using Scenario scenario = new(Parameters.Calm(1).WithOperator());
        scenario.Produce(1);
        ReplicaHost elected = RestartWithLateMetadata(scenario);
        scenario.Sim.Builder.Clear();
        ClientAppend append = elected.Begin(new ClientAppend(elected, elected.NewKey(scenario.Sim.Builder, []), records: 1));

        scenario.Until(() => append.Error is not null, "answer");

        Assert.Equal(KafkaError.NotLeaderOrFollower, append.Error);
        scenario.Produce(1);
    }

    /// <summary>Returns the partition's leader, which sleeps and does not serve yet.</summary>
    private static ReplicaHost RestartWithLateMetadata(Scenario scenario)
    {
        foreach (Node node in scenario.Nodes)
        {
            node.Crash(CrashKind.Kill);
            node.Metadata.Lag(10_000_000);
        }

        scenario.Sim.Start();
        scenario.Until(() => Sleeping() is not null, "sleeping leader");
        return Sleeping()!;

        ReplicaHost? Sleeping() => scenario.Nodes.Select(node => scenario.Replica(node.Id))
            .FirstOrDefault(host => host is { IsLeading: false, Core: { Role: RaftRole.Leader, IsAsleep: true } });
    }
}
