using Chronik.EndToEnd.Tests.Clusters;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Flood;

/// <summary>Healthy nodes with the chart's heap meet more legal work at once than fits into it.</summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "3")]
public sealed class FloodTests(ITestOutputHelper output)
{
    private const int HeapBytes = 768 << 20;

    [Fact]
    public async Task A_node_serves_as_many_connections_as_it_accepts()
    {
        await using TestCluster cluster = await StartAsync(nodes: 1);
        using Crowd crowd = await Crowd.PrepareAsync(cluster, largeBytes: 900_000, writersForLarge: 4);
        await crowd.ConnectAsync(int.MaxValue);
        await Eventually.TrueAsync(() => HasLogged(cluster, "connections are open"));
        await RunAsync(cluster, crowd);
        Assert.Empty(crowd.Failures);
    }

    [Fact]
    public async Task Three_nodes_pass_on_records_of_50_MB()
    {
        await using TestCluster cluster = await StartAsync(nodes: 3);
        using Crowd crowd = await Crowd.PrepareAsync(cluster, largeBytes: 50_000_000, writersForLarge: 1);
        await crowd.ConnectAsync(48);
        await RunAsync(cluster, crowd);
    }

    private static async Task<TestCluster> StartAsync(int nodes)
    {
        TestCluster cluster = new(nodes);
        foreach (NodeProcess node in cluster.Nodes)
        {
            node.Variables["DOTNET_GCHeapHardLimit"] = $"{HeapBytes:x}";
            node.Variables["DOTNET_TC_CallCounting"] = "1"; // As in production. Code that is never optimized would set the pace.
        }

        await cluster.StartAllAsync();
        return cluster;
    }

    private static bool HasLogged(TestCluster cluster, string text) =>
        cluster.Nodes.SelectMany(node => node.Lines).Any(line => line.Contains(text, StringComparison.Ordinal));

    private async Task RunAsync(TestCluster cluster, Crowd crowd)
    {
        try
        {
            output.WriteLine(await crowd.RunAsync());
        }
        finally
        {
            output.WriteLine(cluster.Story());
        }

        Assert.All(cluster.Nodes, node => Assert.True(node.IsRunning));
        Assert.False(HasLogged(cluster, nameof(OutOfMemoryException)));
        Assert.False(HasLogged(cluster, "while others wait"), "a node has closed a connection for lack of memory");
    }
}
