using Chronik.EndToEnd.Tests.Clusters.Processes;

namespace Chronik.EndToEnd.Tests.Recovery;

/// <summary>A broker with no setting but its store. The default upload interval copies nothing by itself during a test.</summary>
[Trait("Tier", "2")]
public sealed class WholeUndoTests : IDisposable
{
    private readonly string _store = Directory.CreateTempSubdirectory("chronik-whole-undo-").FullName;

    public void Dispose() => Directory.Delete(_store, recursive: true);

    [Fact]
    public async Task Groups_of_both_kinds_continue_where_they_were_at_the_deletion()
    {
        await using TestCluster cluster = await StartAsync();
        NodeProcess node = cluster.Nodes[0];
        await node.RunAsync("group config workers share.auto.offset.reset=earliest");
        string[] readers = ["consume orders -g billing", "consume orders --share-group workers"];
        await node.RunAsync("produce orders", "tea\n");
        foreach (string reader in readers) Assert.Equal("tea\n", await node.RunAsync(reader));
        await node.BackUpAsync();
        await node.RunAsync("produce orders", "rye\n");
        foreach (string reader in readers) Assert.Equal("rye\n", await node.RunAsync(reader));
        await node.RunAsync("produce orders", "oat\n");

        await node.RunAsync("topic delete orders");
        await node.RunAsync("topic restore orders --as orders");

        foreach (string reader in readers) Assert.Equal("oat\n", await node.RunAsync(reader));
    }

    [Fact]
    public async Task An_emptied_topic_comes_back_with_its_last_records()
    {
        await using TestCluster cluster = await StartAsync();
        NodeProcess node = cluster.Nodes[0];
        await node.RunAsync("produce orders", "tea\n");
        await node.BackUpAsync();
        await node.RunAsync("produce orders", "rye\n");

        await node.RunAsync("topic empty orders");
        await node.RunAsync("topic restore orders --as back");

        Assert.Equal("tea\nrye\n", await node.RunAsync("consume back"));
    }

    [Fact]
    public async Task A_share_group_gets_the_unfinished_jobs_of_an_emptied_topic()
    {
        await using TestCluster cluster = await StartAsync();
        NodeProcess node = cluster.Nodes[0];
        await node.RunAsync("group config workers errors.deadletterqueue.topic.name=");
        await node.RunAsync("produce orders", "bad\n");
        await node.RunAsync("consume orders --share-group workers --reject"); // It counts as dropped, but no deletion has dropped it.
        await node.RunAsync("produce orders", "tea\n");
        Assert.Equal("tea\n", await node.RunAsync("consume orders --share-group workers"));
        await node.RunAsync("produce orders", "rye\noat\n");

        await node.RunAsync("topic empty orders");
        await node.RunAsync("topic delete orders");
        await node.RunAsync("topic restore orders --as orders");

        Assert.Equal("rye\noat\n", await node.RunAsync("consume orders --share-group workers"));
    }

    private Task<TestCluster> StartAsync() => TestCluster.StartAsync(1, "--set", $"chronik.remote.store={_store}");
}
