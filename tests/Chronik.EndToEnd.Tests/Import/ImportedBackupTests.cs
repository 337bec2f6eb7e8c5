using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Recovery;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Import;

/// <summary>Backups, tiering and moves treat a copy of a transactional topic like any other topic, during and after its import.</summary>
public sealed class ImportedBackupTests : IAsyncLifetime
{
    private const string Finished = "finished";
    private const string Unfinished = "unfinished";
    private const string ReadBoth = $@"consume {Finished} {Unfinished} --format %t,%o,%d,%k,%v\n";
    private const string Tiering = "-c remote.storage.enable=true -c local.retention.bytes=1 -c segment.ms=1";

    private readonly string _store = Directory.CreateTempSubdirectory("chronik-import-").FullName;
    private readonly TestCluster _source = new(1, null, ImportedTopic.Settings);

    private string From => $"--from {_source.Brokers}";

    public Task InitializeAsync() => _source.StartAllAsync();

    public async Task DisposeAsync()
    {
        await _source.DisposeAsync();
        Directory.Delete(_store, recursive: true);
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task Copies_are_tiered_moved_and_restored_and_an_unfinished_one_then_stops()
    {
        string records = await ImportAndLoseAsync();

        await using TestCluster fresh = await BackedUpCluster.StartAsync(1, _store);
        NodeProcess node = fresh.Nodes[0];
        Assert.Contains("as of the restore point", await node.RunAsync("cluster restore --force"), StringComparison.Ordinal);
        Assert.Equal(records, await node.RunAsync(ReadBoth));
        await node.RunAsync($"produce {Finished}", "new\n");
        foreach (string command in (string[])["run", "status", "finish"])
        {
            InvalidOperationException refusal =
                await Assert.ThrowsAsync<InvalidOperationException>(() => node.RunAsync($"import {command} {Unfinished} {From}"));
            Assert.Contains("a restore or a take-over has skipped the offsets", refusal.Message, StringComparison.Ordinal);
        }
    }

    private static async Task WriteAsync(IProducer<string, string?> producer, string value, params string[] topics)
    {
        TopicPartition[] partitions = [.. topics.Select(topic => new TopicPartition(topic, 0))];
        await producer.WriteAsync(isCommit: false, "aborted", partitions);
        await producer.WriteAsync(isCommit: true, value, partitions);
        await producer.WriteAsync(isCommit: false, "aborted", partitions);
    }

    /// <summary>Moves the only replica to a node that has not had it, and waits until that node serves records from the store.</summary>
    private static async Task BackUpAndMoveAsync(TestCluster cluster, string records)
    {
        NodeProcess node = cluster.Nodes[0];
        await node.RunAsync("cluster backup");
        await Eventually.GetAsync(() => node.RunAsync("cluster status"), text => text.Contains("restorable to", StringComparison.Ordinal));
        NodeProcess next = cluster.Nodes[(await cluster.Client.LeadersAsync(Finished))[0].Value % cluster.Nodes.Count];
        await node.RunAsync($"partition move {Finished} 0 {next.Id}");
        await Eventually.TrueAsync(async () =>
        {
            Assert.Equal(records, await node.RunAsync(ReadBoth));
            return Metrics.Value(await next.MetricsAsync(), "chronik_remote_read_bytes_total") > 0;
        });
    }

    /// <summary>Returns the records that the lost cluster had.</summary>
    private async Task<string> ImportAndLoseAsync()
    {
        string[] settings = ["--set", "chronik.retention-check-interval=200ms", "--set", "chronik.balancer.enabled=false"];
        await using TestCluster cluster = await TestCluster.StartAsync(3, [.. BackedUpCluster.SettingsOf(_store), .. settings]);
        NodeProcess node = cluster.Nodes[0];
        await _source.Nodes[0].RunAsync($"topic create {Finished} {Unfinished} -p 1");
        using IProducer<string, string?> producer = Transactions.NewProducer(new() { BootstrapServers = _source.Brokers }, "writer");
        await WriteAsync(producer, "before", Finished, Unfinished);
        using Background importer = new(Shell.Chronik, $"import run {Tiering} {From} -b {cluster.Brokers}".Split(' '));
        await importer.PrintsAsync("caught up");
        await BackUpAndMoveAsync(cluster, await CaughtUpAsync(node));

        await WriteAsync(producer, "during", Finished, Unfinished);
        string imported = await CaughtUpAsync(node);
        await node.RunAsync($"import finish {Finished} --quiet-for 0s {From}");
        Assert.Equal(imported, await node.RunAsync(ReadBoth));

        using IProducer<string, string?> moved = Transactions.NewProducer(new() { BootstrapServers = cluster.Brokers }, "writer");
        await WriteAsync(moved, "after", Finished);
        string records = await Eventually.GetAsync(() => node.RunAsync(ReadBoth), text => text.Contains("after", StringComparison.Ordinal));
        await BackUpAndMoveAsync(cluster, records);
        return records;
    }

    /// <summary>Waits until the copies have the source's last markers, and returns the source's records.</summary>
    private async Task<string> CaughtUpAsync(NodeProcess node)
    {
        await Eventually.GetAsync(
            () => node.RunAsync($"import status {From}"), text => text == $"{Finished}\timporting\t0\t0\n{Unfinished}\timporting\t0\t0\n");
        return await _source.Nodes[0].RunAsync(ReadBoth);
    }
}
