using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.EndToEnd.Tests.Recovery;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Clusters;

/// <summary>
/// Nodes are replaced by those of the next version, one after the other, under load. This version imitates the old one, and uses only
/// its level. <see cref="Soak.ReleaseUpgradeTests"/> starts from a real release.
/// </summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "2")]
public sealed class UpgradeTests(ITestOutputHelper output)
{
    [Fact]
    public Task A_rolling_upgrade_can_be_reverted_until_the_level_is_raised()
    {
        TestCluster cluster = new(3, null, Scenario.Settings);
        foreach (NodeProcess node in cluster.Nodes) node.IsOld = true;
        return Scenario.RunAsync(output, UpgradeAsync, cluster);
    }

    [Fact]
    public async Task An_empty_replacement_of_a_lost_broker_allows_raising_the_level()
    {
        const string Topic = "t";
        await using TestCluster cluster = new(4);
        foreach (NodeProcess node in cluster.Nodes) node.IsOld = true;
        await cluster.StartAllAsync();
        await cluster.Client.CreateTopicAsync(Topic, partitions: 6, replicas: 3);
        cluster.Nodes[2].Kill();
        foreach (NodeProcess node in cluster.Nodes.Where(node => node.IsRunning).ToList())
        {
            await node.StopAsync();
            node.IsOld = false;
            node.Start();
            await node.ReadyAsync();
        }

        await UntilRaisedAsync(cluster, "broker 3 speaks 8");
        NodeProcess other = cluster.Add(3, name: "-empty");
        other.Start();
        await other.ReadyAsync();
        await UntilRaisedAsync(cluster, null);
        string said = await Shell.RunAsync(
            Shell.Chronik,
            ["cluster", "remove", "3", "--timeout", "60", "--http", cluster.Nodes[0].HttpAddress]);
        output.WriteLine(said);
        Assert.Equal(0, await other.EndedAsync());
        await Eventually.TrueAsync(async () =>
        {
            MetadataResponse all = await cluster.Client.MetadataAsync(Topic);
            return all.Brokers.Select(broker => broker.NodeId).Order().SequenceEqual([1, 2, 4])
                && all.Topics[0].Partitions.TrueForAll(partition => partition.IsrNodes.Order().SequenceEqual([1, 2, 4]));
        }, "the others hold everything");
    }

    /// <summary>Repeats the request for the new level until the answer is as expected: granted, or refused with this text.</summary>
    private async Task UntilRaisedAsync(TestCluster cluster, string? refusal)
    {
        UpdateFeaturesResponse? last = null;
        try
        {
            await Eventually.TrueAsync(async () =>
            {
                last = await RaiseAsync(cluster.Client);
                if (refusal is null) return last.ErrorCode == 0;
                Assert.NotEqual(0, last.ErrorCode);
                return last.ErrorMessage?.Contains(refusal, StringComparison.Ordinal) == true;
            }, $"the level is raised, or refused: {refusal}");
        }
        finally
        {
            output.WriteLine($"{last?.ErrorCode} {last?.ErrorMessage}");
            if (last is null || (refusal is null && last.ErrorCode != 0)) output.WriteLine(cluster.Story());
        }
    }

    [Fact]
    public async Task Killed_nodes_with_old_folders_migrate_once_most_of_them_have_started()
    {
        await using TestCluster cluster = new(3);
        foreach (NodeProcess node in cluster.Nodes) node.IsOld = true;
        await cluster.StartAllAsync();
        await cluster.Client.CreateTopicAsync("t", partitions: 1, replicas: 3);
        await cluster.Nodes[0].RunAsync("produce t", "before\n");
        foreach (NodeProcess node in cluster.Nodes) node.Kill();
        foreach (NodeProcess node in cluster.Nodes)
        {
            File.WriteAllText(IdentityOf(node), File.ReadAllText(IdentityOf(node)).Replace("level=8", "level=5", StringComparison.Ordinal));
            node.IsOld = false;
        }

        NodeProcess first = cluster.Nodes[0];
        first.Start();
        await Eventually.TrueAsync(() => first.Lines.Count(line => line.Contains("it waits for 2, 3", StringComparison.Ordinal)) > 4);
        Assert.Contains("level=5", File.ReadAllText(IdentityOf(first)), StringComparison.Ordinal);
        using HttpClient http = first.NewHttpClient();
        Assert.Contains("waits to migrate", await http.GetStringAsync($"http://{first.HttpAddress}/cluster/status"));
        foreach (NodeProcess node in cluster.Nodes.Skip(1))
        {
            node.Start();
            await node.ReadyAsync();
            Assert.Contains("level=8", File.ReadAllText(IdentityOf(node)), StringComparison.Ordinal);
        }

        await first.ReadyAsync();
        await first.RunAsync("produce t", "after\n");
        Assert.Equal("before\nafter\n", await cluster.Nodes[2].RunAsync("consume t"));
        Assert.DoesNotContain(cluster.Nodes.SelectMany(node => node.Lines), line => line.Contains("was removed", StringComparison.Ordinal));
        cluster.Nodes[2].Kill(); // The metadata still list it.
        Assert.StartsWith("chronik.level\t8\t", await first.RunAsync("cluster level"), StringComparison.Ordinal);

        static string IdentityOf(NodeProcess node) => Path.Combine(node.Data, "chronik.properties");
    }

    private async Task UpgradeAsync(Scenario scenario)
    {
        IReadOnlyList<NodeProcess> nodes = scenario.Cluster.Nodes;
        foreach (NodeProcess node in nodes) await RestartAsync(scenario, node, isOld: false);
        Assert.Equal((FeatureLevel.Newest, FeatureLevel.Oldest), await LevelsAsync(scenario.Cluster.Client));

        await RestartAsync(scenario, nodes[1], isOld: true);
        UpdateFeaturesResponse tooEarly = await RaiseAsync(scenario.Cluster.Client);
        scenario.Say(tooEarly.ErrorMessage ?? "raised too early");
        Assert.NotEqual(0, tooEarly.ErrorCode);
        await RestartAsync(scenario, nodes[1], isOld: false);
        await scenario.ProgressAsync();

        await UntilRaisedAsync(scenario.Cluster, null);
        foreach (NodeProcess node in nodes)
            await Eventually.TrueAsync(
                async () => (await LevelsAsync(new ClusterClient([node.Kafka]))).Finalized == FeatureLevel.Newest,
                $"node {node.Id} is at the new level");
        await scenario.ProgressAsync();

        await nodes[2].StopAsync();
        nodes[2].IsOld = true;
        nodes[2].Start();
        Assert.Equal(1, await nodes[2].EndedAsync());
        string reason = Assert.Single(nodes[2].Lines.Reverse().TakeWhile(line => !line.StartsWith("---", StringComparison.Ordinal)));
        scenario.Say(reason);
        Assert.Contains("chronik.properties has", reason, StringComparison.Ordinal);
        nodes[2].IsOld = false;
        nodes[2].Start();
        await nodes[2].ReadyAsync();
    }

    private static async Task RestartAsync(Scenario scenario, NodeProcess node, bool isOld)
    {
        Assert.Equal(0, await node.StopAsync());
        node.IsOld = isOld;
        node.Start();
        await node.ReadyAsync();
        await Eventually.TrueAsync(async () =>
        {
            MetadataResponse all = await scenario.Cluster.Client.AskAnyAsync(new MetadataRequest { Topics = null }, 12);
            return all.Topics.SelectMany(topic => topic.Partitions)
                .All(partition => partition.ErrorCode == 0 && partition.IsrNodes.Contains(node.Id.Value));
        }, $"node {node.Id} is in sync everywhere");
    }

    /// <summary>The node's newest supported level, and the cluster's level.</summary>
    private static async Task<(int Supported, int Finalized)> LevelsAsync(ClusterClient client)
    {
        ApiVersionsRequest request = new() { ClientSoftwareName = "test", ClientSoftwareVersion = "1" };
        ApiVersionsResponse answer = await client.AskAnyAsync(request, 4);
        return (
            answer.SupportedFeatures.Single(feature => feature.Name == FeatureLevel.Name).MaxVersion,
            answer.FinalizedFeatures.Single(feature => feature.Name == FeatureLevel.Name).MaxVersionLevel);
    }

    private static Task<UpdateFeaturesResponse> RaiseAsync(ClusterClient client) => client.AskAnyAsync(
        new UpdateFeaturesRequest
        {
            TimeoutMs = 10_000,
            FeatureUpdates = [new() { Feature = FeatureLevel.Name, MaxVersionLevel = FeatureLevel.Newest }],
        },
        2);
}
