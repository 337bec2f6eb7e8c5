using System.Text;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>Nodes of different versions in one cluster, and a node whose version changes.</summary>
public sealed class LevelTests : IAsyncLifetime
{
    private static readonly ProtocolVersions Old = new(FeatureLevel.Oldest, FeatureLevel.Oldest);

    private readonly BootstrapWorld _world = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _world.DisposeAsync();

    [Fact]
    public async Task A_cluster_is_created_at_the_highest_common_level()
    {
        BootstrapNode[] nodes = [_world.Start(1), _world.Start(2), _world.Start(3)];
        _world.Introduce(nodes);
        await BootstrapWorld.FormedAsync(nodes);
        Assert.All(nodes, node => Assert.Equal(FeatureLevel.Newest, node.Storage.Identity.Level));

        BootstrapNode later = _world.Start(4);
        _world.Introduce(nodes[1], later);
        await BootstrapWorld.FormedAsync(later);
        Assert.Equal(FeatureLevel.Newest, later.Storage.Identity.Level);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task One_old_node_keeps_the_level_of_a_new_cluster_low(int old)
    {
        BootstrapNode[] nodes = [.. Enumerable.Range(1, 3).Select(id => _world.Start(id, protocol: id == old ? Old : null))];
        _world.Introduce(nodes);
        await BootstrapWorld.FormedAsync(nodes);
        Assert.All(nodes, node => Assert.Equal(FeatureLevel.Oldest, node.Storage.Identity.Level));
    }

    [Fact]
    public async Task A_new_node_that_is_too_old_for_the_cluster_is_refused_with_one_reason()
    {
        BootstrapNode[] nodes = await ThreeAsync();
        BootstrapNode late = _world.Start(4, protocol: Old);
        _world.Introduce(nodes[0], late);
        Assert.Equal(
            $"the cluster is at chronik.level {FeatureLevel.Newest}, node 4 speaks 8: it needs a newer version",
            await late.Refused.Task.WaitAsync(Eventually.Timeout));
        Assert.False(late.Storage.Identity.IsFormed);
        Assert.All(nodes, node => Assert.False(node.Refused.Task.IsCompleted));
    }

    [Fact]
    public async Task A_node_too_old_for_the_raised_level_exits()
    {
        BootstrapNode[] nodes = [.. Enumerable.Range(1, 3).Select(id => _world.Start(id, protocol: Old))];
        _world.Introduce(nodes);
        await BootstrapWorld.FormedAsync(nodes);
        foreach (BootstrapNode node in nodes) await _world.StopAsync(node);

        BootstrapNode old = _world.Start(3, disk: nodes[2].Disk.Crash(), protocol: Old);
        BootstrapNode[] raised = [.. nodes.Take(2).Select((node, i) => _world.Start(i + 1, disk: node.Disk.Crash()))];
        foreach (BootstrapNode node in raised) node.Storage.Owner.Raise(FeatureLevel.Newest);
        _world.Introduce([old, .. raised]);
        string refusal = await old.Refused.Task.WaitAsync(Eventually.Timeout);
        Assert.Contains($"chronik.level {FeatureLevel.Newest}", refusal, StringComparison.Ordinal);
        foreach (BootstrapNode node in raised) await Eventually.TrueAsync(() => node.Others.All.Count > 0);
        Assert.All(raised, node => Assert.False(node.Refused.Task.IsCompleted));
    }

    [Fact]
    public async Task An_upgrade_can_be_reverted_until_the_level_is_raised()
    {
        MemoryDisk disk = new();
        await using (NodeFixture old = await NodeFixture.StartAsync(disk, newestLevel: FeatureLevel.Oldest))
        {
            Assert.Equal(FeatureLevel.Oldest, old.Node.Metadata.Level);
            ItemResult refused = Assert.Single(await old.Node.SubmitAsync(new ChangeLevel(FeatureLevel.Newest), Eventually.Timeout));
            Assert.Equal(KafkaError.InvalidUpdateVersion, refused.Error);
            await old.AppendAsync(await old.CreateAsync("t"), "a");
            Assert.Contains("cluster.level=8\n", Properties(disk), StringComparison.Ordinal);
        }

        await using (NodeFixture upgraded = await NodeFixture.StartAsync(disk))
        {
            Assert.Equal(FeatureLevel.Oldest, upgraded.Node.Metadata.Level);
            await upgraded.AppendAsync(upgraded.Node.Find(new TopicPartition("t", 0))!, "b");
        }

        await using (NodeFixture back = await NodeFixture.StartAsync(disk, newestLevel: FeatureLevel.Oldest))
            await back.AppendAsync(back.Node.Find(new TopicPartition("t", 0))!, "c");

        await using (NodeFixture raised = await NodeFixture.StartAsync(disk))
        {
            ItemResult granted = Assert.Single(await raised.Node.SubmitAsync(new ChangeLevel(FeatureLevel.Newest), Eventually.Timeout));
            Assert.Equal(KafkaError.None, granted.Error);
            Assert.Equal(FeatureLevel.Newest, raised.Node.Metadata.Level);
            Assert.Equal(["a", "b", "c"], NodeFixture.Values(raised.Node.Find(new TopicPartition("t", 0))!));
            Assert.Contains("cluster.level=9\n", Properties(disk), StringComparison.Ordinal);
        }

        StorageException tooOld = await Assert.ThrowsAsync<StorageException>(
            () => NodeFixture.StartAsync(disk, newestLevel: FeatureLevel.Oldest));
        string refusal = $"/data/chronik.properties has cluster.level = {FeatureLevel.Newest}, this program speaks chronik.level up to 8";
        Assert.Equal(refusal, tooOld.Message.WithSlashes());
        await using NodeFixture again = await NodeFixture.StartAsync(disk);
        Assert.Equal(FeatureLevel.Newest, again.Node.Metadata.Level);
    }

    private static string Properties(MemoryDisk disk)
    {
        using IDiskFile file = disk.Open("/data/chronik.properties", DiskOpen.Read);
        byte[] bytes = new byte[file.Length];
        file.Read(bytes, 0);
        return Encoding.UTF8.GetString(bytes);
    }

    private async Task<BootstrapNode[]> ThreeAsync()
    {
        BootstrapNode[] nodes = [_world.Start(1), _world.Start(2), _world.Start(3)];
        _world.Introduce(nodes);
        await BootstrapWorld.FormedAsync(nodes);
        return nodes;
    }
}
