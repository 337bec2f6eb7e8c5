using Chronik.EndToEnd.Tests.Clusters;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.Model;

namespace Chronik.EndToEnd.Tests.Recovery;

/// <summary>The program of the last release writes the object store.</summary>
[Trait("Tier", "3")]
public sealed class ReleasedStoreTests : IDisposable
{
    private readonly string _store = Directory.CreateTempSubdirectory("chronik-released-store-").FullName;

    public void Dispose() => Directory.Delete(_store, recursive: true);

    [OldBuildFact]
    public async Task Its_store_is_restored_and_gets_the_later_records()
    {
        await using (TestCluster old = NewCluster()) await FillAsync(old.Nodes[0]);
        await RestoreAsync("released\n");
        await RestoreAsync("released\nrestored\n");
    }

    [OldBuildFact]
    public async Task An_upgraded_cluster_keeps_its_objects_and_continues_at_both_levels()
    {
        await using (TestCluster cluster = NewCluster())
        {
            NodeProcess node = cluster.Nodes[0];
            await FillAsync(node);
            await node.StopAsync();
            string[] released = Objects();
            await StartAsync(node, Shell.Chronik);
            await WriteAsync(node, "upgraded");
            await node.RunAsync($"cluster level {FeatureLevel.Newest}");
            await WriteAsync(node, "raised");
            await node.RunAsync("cluster verify");
            Assert.Empty(released.Except(Objects()));
        }

        await RestoreAsync("released\nupgraded\nraised\n");
    }

    private static Task StartAsync(NodeProcess node, string program)
    {
        node.Program = program;
        node.Start();
        return node.ReadyAsync();
    }

    private static async Task WriteAsync(NodeProcess node, string value)
    {
        await node.RunAsync("produce orders", value + "\n");
        await node.CopiedAsync();
    }

    private TestCluster NewCluster() => new(1, null, BackedUpCluster.SettingsOf(_store));

    private string[] Objects() => Directory.GetFiles(Path.Combine(_store, "topics"), "0*", SearchOption.AllDirectories);

    private async Task FillAsync(NodeProcess node)
    {
        await StartAsync(node, Requirements.OldBuild!);
        await node.RunAsync("topic create orders -c remote.storage.enable=true");
        await node.RunAsync("produce orders", "released\n");
        await Eventually.TrueAsync(() => Directory.Exists(Path.Combine(_store, "topics")) && Objects().Length > 0);
    }

    private async Task RestoreAsync(string expected)
    {
        await using TestCluster fresh = await BackedUpCluster.StartAsync(1, _store);
        NodeProcess node = fresh.Nodes[0];
        await node.RunAsync("cluster restore --force");
        Assert.Equal(expected, await node.RunAsync("consume orders"));
        await WriteAsync(node, "restored");
        await node.RunAsync("cluster verify");
    }
}
