using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Server.Tests;

/// <summary>Nodes that find their cluster again, and nodes that were removed from it.</summary>
public sealed class MembershipTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_broker_removed_while_it_was_cut_off_stops_when_it_meets_a_member(bool isReplaced)
    {
        StringWriter log = new();
        await using TestCluster cluster = new();
        ChronikHost removed = await cluster.BeginAsync(1, 3, TextWriter.Synchronized(log)); // It is older than the other nodes.
        ChronikHost second = await cluster.BeginAsync(2, 3);
        ChronikHost third = await cluster.BeginAsync(3, 3);
        foreach (ChronikHost host in cluster.Hosts) await host.Ready.WaitAsync(Eventually.Timeout);
        cluster.CutOff(removed);
        await UnregisterAsync(second, removed.Node!.Id);
        if (isReplaced)
        {
            // If it met its replacement first, it would be told that its id is taken.
            int port = FreePort.Next();
            removed.BrokenLinks.Break($"127.0.0.1:{port}");
            ChronikHost successor = await cluster.BeginAsync(
                1, 3, folder: "successor", more: [TestCluster.SeedAt(second.AkkaPort), TestCluster.AkkaAt(port)]);
            await successor.Ready.WaitAsync(Eventually.Timeout);
        }

        cluster.CutOff(removed, isBroken: false);
        await removed.Ended.WaitAsync(Eventually.Timeout);
        Assert.Contains("this node was removed from its cluster", log.ToString(), StringComparison.Ordinal);
        Assert.Equal(isReplaced, third.Node!.Metadata.Brokers.ContainsKey(removed.Node.Id));
        Assert.DoesNotContain(cluster.Hosts, host => host != removed && host.Ended.IsCompleted);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_removed_broker_without_a_link_to_the_controller_learns_of_it_from_another_node()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3);
        ChronikHost controller = await TestCluster.ControllerAsync(cluster.Hosts);
        ChronikHost removed = cluster.Hosts.First(host => host != controller);
        TestCluster.SetLink(controller, removed, isBroken: true);
        await UnregisterAsync(controller, removed.Node!.Id);
        await removed.Ended.WaitAsync(Eventually.Timeout);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_broker_removed_while_it_was_down_joins_again_as_an_empty_one()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3);
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "old", partitions: 1, replicas: 3);
        int? port = cluster[2].AkkaPort;
        await cluster.StopAsync(3);
        await TestCluster.ApplyAsync(
            cluster[1].Node!, new DeleteTopics([TopicReference.ByName("old")]), KafkaError.UnknownTopicOrPartition);
        await UnregisterAsync(cluster[1], new NodeId(3));
        StringWriter log = new();
        ChronikHost again = await cluster.BeginAsync(3, 3, TextWriter.Synchronized(log), more: TestCluster.SeedAt(port));
        await again.Ready.WaitAsync(Eventually.Timeout);
        Assert.False(again.Node!.Metadata.Topics.ContainsKey("old"));
        Assert.Contains("this node was removed from its cluster", log.ToString(), StringComparison.Ordinal);
        Assert.True(again.Node.Metadata.Brokers.ContainsKey(new NodeId(3)));
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Non_seed_nodes_find_each_other_while_another_one_is_away()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(4);
        (string, string) seed = TestCluster.SeedAt(cluster[2].AkkaPort);
        (int Id, int? Port)[] others = [(3, cluster[3].AkkaPort), (4, cluster[4].AkkaPort)];
        cluster.CutOff(cluster[1]);
        foreach ((int id, _) in others) await cluster.StopAsync(id);
        foreach ((int id, int? port) in others) await cluster.BeginAsync(id, 4, more: [seed, TestCluster.AkkaAt(port)]);
        await Eventually.TrueAsync(
            () => cluster[3].Node!.IsReachable(new NodeId(4)) && cluster[4].Node!.IsReachable(new NodeId(3)));
    }

    [Fact]
    public async Task Nodes_find_each_other_without_their_lost_seed_node()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3);
        (string, string) seed = TestCluster.SeedAt(cluster[1].AkkaPort);
        (int Id, int? Port)[] others = [(2, cluster[2].AkkaPort), (3, cluster[3].AkkaPort)];
        foreach (int id in new[] { 1, 2, 3 }) await cluster.StopAsync(id);
        foreach ((int id, int? port) in others)
            await cluster.BeginAsync(id, 3, more: [seed, TestCluster.AkkaAt(port)]);
        foreach (ChronikHost host in cluster.Hosts) await host.Ready.WaitAsync(Eventually.Timeout);
        await Eventually.TrueAsync(() => cluster.Hosts.All(host => host.Node!.Controller.IsSome));
    }

    /// <summary>The controller refuses until the broker counts as down. An attempt may succeed without an answer.</summary>
    private static Task UnregisterAsync(ChronikHost asked, NodeId broker)
    {
        bool mayBeDone = false;
        return Eventually.TrueAsync(async () =>
        {
            IReadOnlyList<ItemResult>? results = await TestCluster.SubmitAsync(asked.Node!, new UnregisterBroker(broker));
            mayBeDone |= results is null;
            return results is [{ Error: KafkaError.None }] || (mayBeDone && results is [{ Error: KafkaError.BrokerIdNotRegistered }]);
        });
    }
}
