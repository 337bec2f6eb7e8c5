using System.Text;
using System.Text.RegularExpressions;
using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Server.Tests.Metrics;
using Chronik.Storage;
using Chronik.Storage.Tests;

namespace Chronik.Server.Tests;

[Trait("Tier", "3")]
public sealed class OldFolderTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_sets_aside_the_records_and_the_topic_that_the_others_have_lost(bool needsSnapshot)
    {
        // A snapshot shows the leader's metadata before it replaces the node's own. A slow disk widens that gap.
        await using TestCluster cluster = new() { Disks = _ => new HookedDisk(new FileDisk()) { CreatingDirectory = DelayIfForMetadata } };
        for (int id = 1; id <= 3; id++) await cluster.BeginAsync(id, expect: 3);
        foreach (ChronikHost host in cluster.Hosts) await host.Ready.WaitAsync(Eventually.Timeout);
        int?[] ports = [.. cluster.Hosts.Select(host => host.AkkaPort)];
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "known", 1, 3);
        await WriteAsync(cluster, "known", "first");
        await cluster.StopAsync(2);
        Copy(cluster.FolderOf(2), cluster.FolderOf(2) + "-old");
        await StartAsync(2);
        await WriteAsync(cluster, "known", "second");
        await cluster.StopAsync(3);
        await WriteAsync(cluster, "known", "lost record");

        // A deletion makes a checkpoint, so node 1 still knows after its restart that the record was committed.
        await (await cluster.LeaderAsync("known")).Node!.Find(new TopicPartition("known", 0))!.DeleteRecordsAsync(new KafkaOffset(1));
        NewTopic added = new() { Name = "added", Assignments = [new PartitionAssignment(0, [new NodeId(1), new NodeId(2)])] };
        await TestCluster.ApplyAsync(cluster[1].Node!, new CreateTopics([added]), KafkaError.TopicAlreadyExists);
        await WriteAsync(cluster, "added", "lost topic");
        await cluster.StopAsync(1);
        await cluster.StopAsync(2);

        await StartAsync(2, "2-old");
        await StartAsync(3);
        await WriteAsync(cluster, "known", "other");
        await cluster[2].Ready.WaitAsync(Eventually.Timeout);
        if (needsSnapshot) await Task.WhenAll(cluster.Hosts.Select(TestCluster.CheckpointMetadataAsync));
        await StartAsync(1);

        string aside = Path.Combine(cluster.FolderOf(1), "set-aside");
        await Eventually.TrueAsync(() => Directory.Exists(aside) && IsAside("lost record") && IsAside("lost topic"));
        await WriteAsync(cluster, "known", "last");
        await cluster[1].Ready.WaitAsync(Eventually.Timeout);
        Assert.Matches(@"\nchronik_storage_aside_bytes\S* [1-9]", (await Scrape.OfAsync(cluster[1])).Text);
        Directory.Delete(aside, recursive: true);
        await Eventually.TrueAsync(async () => Regex.IsMatch((await Scrape.OfAsync(cluster[1])).Text, @"_aside_bytes\S* 0\b"));

        Task StartAsync(int id, string? folder = null) => cluster.BeginAsync(id, 3, null, folder, TestCluster.AkkaAt(ports[id - 1]));

        bool IsAside(string value) => Directory.GetFiles(aside, "*.log", SearchOption.AllDirectories)
            .Any(file => File.ReadAllText(file, Encoding.Latin1).Contains(value, StringComparison.Ordinal));
    }

    private static void DelayIfForMetadata(string folder)
    {
        if (folder.Contains($"set-aside/{PartitionId.Metadata}", StringComparison.Ordinal)) Thread.Sleep(TimeSpan.FromSeconds(1));
    }

    /// <summary>Writes a record, and waits until all running nodes show it.</summary>
    private static async Task WriteAsync(TestCluster cluster, string topic, string value)
    {
        long offset = -1;
        await Eventually.TrueAsync(async () =>
        {
            using KafkaClient client = await KafkaClient.ConnectAsync((await cluster.LeaderAsync(topic)).KafkaEndpoints[0]);
            ProduceResponse response = await client.CallAsync(KafkaClient.Produce(topic, KafkaClient.Batch(value)), 9);
            offset = response.Responses[0].PartitionResponses[0].BaseOffset;
            return offset >= 0;
        });
        await Eventually.TrueAsync(
            () => cluster.Hosts.All(host => host.Node?.Find(new TopicPartition(topic, 0))?.View.HighWatermark.Value > offset));
    }

    private static void Copy(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (string file in Directory.GetFiles(from)) File.Copy(file, Path.Combine(to, Path.GetFileName(file)));
        foreach (string folder in Directory.GetDirectories(from)) Copy(folder, Path.Combine(to, Path.GetFileName(folder)));
    }
}
