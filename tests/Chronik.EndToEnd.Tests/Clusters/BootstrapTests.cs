using Chronik.EndToEnd.Tests.Clusters.Processes;

namespace Chronik.EndToEnd.Tests.Clusters;

/// <summary>Nodes that die before the cluster is created.</summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "2")]
public sealed class BootstrapTests
{
    [Fact]
    public async Task A_node_killed_before_the_cluster_exists_is_replaced()
    {
        await using TestCluster cluster = new(3);
        NodeProcess first = cluster.Nodes[0], second = cluster.Nodes[1], third = cluster.Nodes[2], fourth = cluster.Add(4);
        first.Start();
        second.Start();
        await Eventually.TrueAsync(
            () => Task.FromResult(first.Lines.Any(line => line.Contains("met 2 at", StringComparison.Ordinal))), "the first two have met");
        second.Kill(); // No cluster is created without the first seed node.
        third.Start();
        fourth.Start();
        foreach (NodeProcess node in (NodeProcess[])[first, third, fourth]) await node.ReadyAsync();
        await Eventually.TrueAsync(
            async () => (await cluster.Client.MetadataAsync()).Brokers.Select(broker => broker.NodeId).Order().SequenceEqual([1, 3, 4]),
            "the three are a cluster");

        second.Start();
        await second.ReadyAsync();
        await Eventually.TrueAsync(
            async () => (await cluster.Client.MetadataAsync()).Brokers.Exists(broker => broker.NodeId == 2), "the second has joined it");
    }
}
