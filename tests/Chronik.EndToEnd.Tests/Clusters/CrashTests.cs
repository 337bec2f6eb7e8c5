using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Work;
using Chronik.Model;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Clusters;

/// <summary>Processes that end without warning (SIGKILL), one at a time and all at once, and one that is suspended (SIGSTOP).</summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "2")]
public sealed class CrashTests(ITestOutputHelper output)
{
    /// <summary>One cluster serves for all four, because starting it takes longer than a kill.</summary>
    [Fact]
    [Trait("Tier", "3")]
    public Task Nothing_is_lost_when_a_leader_a_follower_the_coordinator_or_the_controller_is_killed() =>
        Scenario.RunAsync(output, async scenario =>
        {
            await KillAsync(scenario, "leader killed", scenario.LeaderAsync);
            await KillAsync(scenario, "follower killed", async () =>
            {
                NodeId leader = await scenario.LeaderAsync();
                return scenario.Cluster.Nodes.Select(node => node.Id).First(id => id != leader);
            });
            await KillAsync(scenario, "coordinator killed", scenario.CoordinatorAsync);
            await KillAsync(scenario, "controller killed", scenario.Cluster.Client.ControllerAsync);
        });

    [Fact]
    [Trait("Tier", "3")]
    public Task Nothing_is_lost_when_all_nodes_are_killed_at_once() => Scenario.RunAsync(output, async scenario =>
    {
        for (int round = 0; round < Requirements.Rounds; round++)
        {
            foreach (NodeProcess node in scenario.Cluster.Nodes) node.Kill();
            await scenario.Cluster.StartAllAsync();
            await scenario.ProgressAsync();
        }
    });

    [Fact]
    [Trait("Tier", "3")]
    public Task Nothing_is_lost_when_a_leader_is_suspended_and_resumed() => Scenario.RunAsync(output, async scenario =>
    {
        NodeId victim = await scenario.LeaderAsync();
        await scenario.MeasureAsync("leader stopped", victim, async node =>
        {
            await node.PauseAsync();
            await Task.Delay(Requirements.Outage); // The length of the suspension.
        });
        await scenario.Cluster[victim].ResumeAsync();
        await scenario.ProgressAsync();
    });

    [Fact]
    [Trait("Tier", "3")]
    public Task Writes_wait_while_most_nodes_are_down_and_continue_afterwards() => Scenario.RunAsync(output, async scenario =>
    {
        NodeProcess survivor = scenario.Cluster[await scenario.LeaderAsync()];
        NodeProcess[] victims = [.. scenario.Cluster.Nodes.Where(node => node != survivor)];
        foreach (NodeProcess victim in victims) victim.Kill();
        await scenario.StandsStillAsync(Requirements.Outage);

        // The remaining node still answers from its metadata; it only acknowledges no writes.
        Assert.Equal(3, (await scenario.Cluster.Client.MetadataAsync(Workload.Topic)).Brokers.Count);
        Assert.True(survivor.IsRunning);
        foreach (NodeProcess victim in victims) await scenario.BringBackAsync(victim.Id, isLast: victim == victims[^1]);
    });

    [Fact]
    public Task Five_replicas_lose_nothing_when_two_nodes_die() => Scenario.RunAsync(output, async scenario =>
    {
        NodeId[] victims = [.. (await scenario.Cluster.Client.LeadersAsync(Workload.Topic)).Distinct().Take(2)];
        foreach (NodeId victim in victims)
        {
            await scenario.MeasureAsync("one of five killed", victim, node =>
            {
                node.Kill();
                return Task.CompletedTask;
            });
        }

        foreach (NodeId victim in victims) await scenario.BringBackAsync(victim);
    }, new TestCluster(5, null, [.. Scenario.Settings, "--set", "chronik.broker.offsets.topic.replication.factor=5"]), replicas: 5);

    private static async Task KillAsync(Scenario scenario, string what, Func<Task<NodeId>> choose)
    {
        for (int round = 0; round < Requirements.Rounds; round++)
        {
            NodeId victim = await choose();
            await scenario.MeasureAsync(what, victim, node =>
            {
                node.Kill();
                return Task.CompletedTask;
            });
            await scenario.BringBackAsync(victim);
        }
    }
}
