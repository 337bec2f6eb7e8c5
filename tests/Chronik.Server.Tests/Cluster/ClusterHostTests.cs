using Chronik.Broker;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Server.Configuration;

namespace Chronik.Server.Tests;

/// <summary>Several nodes in this process that reach each other over loopback, like processes.</summary>
public sealed class ClusterHostTests : IAsyncLifetime
{
    private readonly TestCluster _cluster = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Three_nodes_form_a_cluster_and_each_answers_all_requests()
    {
        StringWriter progress = new();
        ChronikHost first = await _cluster.BeginAsync(1, 3, progress: TextWriter.Synchronized(progress));
        await Eventually.TrueAsync(() => progress.ToString().Contains("chronik: waiting for 2 of 3 nodes", StringComparison.Ordinal));
        ChronikHost second = await _cluster.BeginAsync(2, 3);
        ChronikHost third = await _cluster.BeginAsync(3, 3);
        ChronikHost[] hosts = [first, second, third];
        foreach (ChronikHost host in hosts) await host.Ready.WaitAsync(Eventually.Timeout);
        Assert.Matches(@", cluster \S{22} with 3 nodes at 127\.0\.0\.1:\d+, data ", first.ReadyLine);
        await TestCluster.CreateTopicAsync(third.Node!, "at-once", partitions: 1, replicas: -1);
        Assert.Equal(3, third.Node!.Metadata.Topics["at-once"].ReplicationFactor);
        Assert.Single(hosts.Select(host => host.Node!.ClusterId).Distinct());
        await Eventually.TrueAsync(() => hosts.All(host => host.Node!.Metadata.LiveCount == 3));
        await TestCluster.ControllerAsync(hosts);

        // Each node changes the metadata through the controller, and sees its own change at once.
        for (int i = 0; i < 3; i++)
        {
            IBrokerNode node = hosts[i].Node!;
            await TestCluster.CreateTopicAsync(node, $"t{i}", partitions: 3, replicas: 3);
            TopicImage topic = node.Metadata.Topics[$"t{i}"];
            await Eventually.TrueAsync(() => Enumerable.Range(0, 3).All(p => node.Locate(topic.Id, p)!.Leader.IsSome));
            Assert.Equal([1, 2, 3], topic.Partitions.Select(partition => partition.Replicas[0].Value).Order());
        }

        List<long> blocks = new();
        foreach (ChronikHost host in hosts)
        {
            IReadOnlyList<ItemResult>? block = null;
            await Eventually.TrueAsync(
                async () => (block = await TestCluster.SubmitAsync(host.Node!, new AllocateProducerIds(10))) is not null);
            blocks.Add(((ProducerIdsResult)block![0]).First);
        }

        Assert.Equal(3, blocks.Distinct().Count());

        // All nodes name the same coordinator of a group.
        HashSet<NodeId> coordinators = new();
        foreach (ChronikHost host in hosts)
        {
            (KafkaError Error, NodeId Coordinator) found = default;
            await Eventually.TrueAsync(async () => (found = await host.Node!.FindGroupCoordinatorAsync("g")).Error == KafkaError.None);
            coordinators.Add(found.Coordinator);
        }

        Assert.Single(coordinators);
        Assert.Equal(3, first.Node!.Metadata.Topics[TopicNames.ConsumerOffsets].ReplicationFactor);

        // The controller stops, and another node takes over.
        ChronikHost controller = await TestCluster.ControllerAsync(hosts);
        List<ChronikHost> others = hosts.Where(host => host != controller).ToList();
        NodeId former = controller.Node!.Id;
        await _cluster.StopAsync(former.Value);
        await Eventually.TrueAsync(() => others.All(host => host.Node!.Controller.IsSome && host.Node.Controller != former));
        CreateTopics after = new([new NewTopic { Name = "after", PartitionCount = 1, ReplicationFactor = 3 }]);
        await Eventually.TrueAsync(async () => await TestCluster.SubmitAsync(others[0].Node!, after)
            is [{ Error: KafkaError.None or KafkaError.TopicAlreadyExists }]);
        await Eventually.TrueAsync(() => others[1].Node!.Metadata.Topics.ContainsKey("after"));
        TopicImage created = others[1].Node!.Metadata.Topics["after"];
        Assert.Equal(others.Select(host => host.Node!.Id.Value), created.Partitions[0].Isr.Select(node => node.Value).Order());
        await Eventually.TrueAsync(() => others.All(host => host.Node!.Locate(created.Id, 0)!.Leader.IsSome));

        // A node without a majority reports that until there is one again.
        ChronikHost left = others[0];
        await _cluster.StopAsync(others[1].Node!.Id.Value);
        await Eventually.TrueAsync(() => left.WhyNotReady?.StartsWith("No controller is known", StringComparison.Ordinal) == true);
        Assert.Equal(1, ((ChronikNode)left.Node!).LiveBrokers);
        string[] status = ["status", "--http", $"{left.HttpAddress}"];
        (int code, _, string errors) = await ClusterShell.RunAsync(status);
        Assert.Equal(1, code);
        Assert.Contains("chronik: No controller is known", errors, StringComparison.Ordinal);
        await _cluster.BeginAsync(former.Value, 3);
        await Eventually.TrueAsync(() => left.WhyNotReady is null);
        Assert.Equal(0, (await ClusterShell.RunAsync(status)).Code);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_new_leader_and_a_new_controller_record_the_ISR()
    {
        (string, string) hasty = ("chronik.broker.replica.lag.time.max.ms", "5000");
        ChronikHost first = await _cluster.BeginAsync(1, 3, more: hasty);
        ChronikHost second = await _cluster.BeginAsync(2, 3, more: hasty);
        ChronikHost third = await _cluster.BeginAsync(3, 3, more: hasty);
        List<ChronikHost> hosts = [first, second, third];
        foreach (ChronikHost host in hosts) await host.Ready.WaitAsync(Eventually.Timeout);
        await Eventually.TrueAsync(() => hosts.All(host => host.Node!.Metadata.LiveCount == 3));
        await TestCluster.CreateTopicAsync(first.Node!, "t", partitions: 6, replicas: 3);
        Assert.All(Partitions(first), partition => Assert.Equal((3, LeaderEpoch.Unknown), (partition.Isr.Length, partition.IsrEpoch)));

        // The node that leads the metadata and a third of the partitions dies. A new leader and a new controller must detect and record
        // that.
        ChronikHost dead = await TestCluster.ControllerAsync(hosts);
        NodeId id = dead.Node!.Id;
        await _cluster.StopAsync(id.Value);
        hosts.Remove(dead);
        await Eventually.TrueAsync(
            () => hosts.SelectMany(Partitions).All(partition => partition.Isr.Length == 2 && !partition.Isr.Contains(id)));
        await Eventually.TrueAsync(() => hosts.All(host => host.Node!.Locate(host.Node.Metadata.Topics["t"].Id, 0)!.Isr.Count == 2));

        // The node returns with all records, and is in sync again. The metadata that it reads at its start says so, too.
        hosts.Add(await _cluster.BeginAsync(id.Value, 3, more: hasty));
        await hosts[2].Ready.WaitAsync(Eventually.Timeout);
        await Eventually.TrueAsync(() => hosts.All(host => Partitions(host).All(partition => partition.Isr.Length == 3))
            && Partitions(hosts[2]).All(partition => partition.IsrEpoch != LeaderEpoch.Unknown));
    }

    [Fact]
    public async Task A_node_that_cannot_be_in_the_cluster_says_why_and_stops()
    {
        ChronikHost first = await _cluster.BeginAsync(1, 1);
        await first.Ready.WaitAsync(Eventually.Timeout);
        ChronikHost twin = await _cluster.BeginAsync(1, 1, folder: "twin");
        ChronikStartException refused = await Assert.ThrowsAsync<ChronikStartException>(() => twin.Ready.WaitAsync(Eventually.Timeout));
        Assert.Contains("node id 1 is taken", refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', refused.Message);
        await Assert.ThrowsAsync<ChronikStartException>(() => twin.Ended.WaitAsync(Eventually.Timeout));
        Assert.False(first.Ended.IsCompleted);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_later_node_joins_and_gets_new_partitions()
    {
        ChronikHost first = await _cluster.BeginAsync(1, 1);
        await first.Ready.WaitAsync(Eventually.Timeout);
        ChronikHost second = await _cluster.BeginAsync(2, 1);
        await second.Ready.WaitAsync(Eventually.Timeout);
        Assert.Equal(first.Node!.ClusterId, second.Node!.ClusterId);
        Assert.Equal(first, await TestCluster.ControllerAsync([first, second]));
        await TestCluster.CreateTopicAsync(second.Node, "t", partitions: 4, replicas: 2);
        await Eventually.TrueAsync(() => first.Node.Metadata.Topics.ContainsKey("t"));
    }

    private static IEnumerable<PartitionImage> Partitions(ChronikHost host) => host.Node!.Metadata.Topics["t"].Partitions;
}
