using Chronik.Broker.Operations;
using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Replication;
using Chronik.Server.Configuration;

namespace Chronik.Server.Tests;

/// <summary>A node that is no standby takes over.</summary>
public sealed class SurvivorTests
{
    private const long Gap = TakeOver.OffsetsLeftOut;

    [Fact]
    [Trait("Tier", "2")]
    public async Task The_status_says_that_an_only_replica_was_lost_with_its_disk()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3);
        NewTopic single = new() { Name = "single", Assignments = [new(0, [new NodeId(3)])] };
        await TestCluster.ApplyAsync(cluster[1].Node!, new CreateTopics([single]), KafkaError.TopicAlreadyExists);
        await cluster.LeaderAsync("single");
        await cluster.StopAsync(3);
        await cluster.BeginAsync(3, 3, folder: "empty");
        await Eventually.TrueAsync(async () => (await cluster[1].Operator!.DescribeAsync()).UnderReplicated
            .Any(one => one.Reason.EndsWith("the data of node 3 is gone", StringComparison.Ordinal)));
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task The_last_of_three_disks_continues_and_topics_return_to_their_factors()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3, TestCluster.NoBalancer);
        NewTopic elsewhere = new() { Name = "elsewhere", Assignments = [new(0, [new NodeId(2), new NodeId(3)])] };
        await TestCluster.ApplyAsync(cluster[1].Node!, new CreateTopics([elsewhere]), KafkaError.TopicAlreadyExists);
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "kept", 1, 3);
        await ProduceAsync(cluster, "kept");
        await Eventually.TrueAsync(() => EndOf(cluster[1], "kept") == 1);
        int[] lost = [2, 3];
        foreach (int id in lost) await cluster.StopAsync(id);
        foreach (int id in lost) await cluster.BeginAsync(id, 3, folder: $"empty-{id}");
        await Eventually.TrueAsync(async () => (await cluster[1].Operator!.DescribeAsync()).UnderReplicated
            .Count(one => one.Reason.StartsWith("the majority is lost", StringComparison.Ordinal)) == 2);
        foreach (int id in lost) await cluster.StopAsync(id);

        Assert.Contains("so they start empty:\n  elsewhere: 0\n", await TakeOverAsync(cluster));
        Assert.Equal(Gap + 1, await ProduceAsync(cluster, "kept"));
        Assert.Equal((0, false), await FetchAsync(cluster, "elsewhere", offset: 5)); // A consumer of the lost log waits.
        Assert.Equal(1_001 * Gap, await ProduceAsync(cluster, "elsewhere"));
        Assert.Equal((0, true), await FetchAsync(cluster, "elsewhere", offset: 5));
        await Eventually.TrueAsync(async () => await ShownCommitAsync(cluster, "elsewhere", offset: 5) == 1_000 * Gap);
        Assert.Equal(2, (await cluster[1].Operator!.DescribeAsync()).Partitions.UnderReplicated);

        foreach (int id in lost) await cluster.BeginAsync(id, 1, folder: $"new-{id}");
        await Eventually.TrueAsync(() => cluster.Hosts.All(host => EndOf(host, "kept") == Gap + 2));
        await Eventually.TrueAsync(() => cluster.Hosts.Count(host => EndOf(host, "elsewhere") > 1_001 * Gap) == 2);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_single_broker_skips_offsets_with_each_take_over_also_beyond_32_bits()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1);
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "t", 1, 1);
        await ProduceAsync(cluster, "t");
        for (int i = 0; i < 3; i++)
        {
            Assert.Contains("It has 1 of the 1 partitions", await TakeOverAsync(cluster));
            await cluster.LeaderAsync("t");
        }

        Assert.Equal(((1 + 2 + 3) * Gap) + 1, await ProduceAsync(cluster, "t"));
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task The_plan_names_the_topics_that_may_lack_deliveries()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1);
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "orders", 1, 1);
        NewTopic later = new() { Name = "later", PartitionCount = 1, Configs = [new(ScheduleConfigs.Target, "orders")] };
        NewTopic dead = new() { Name = "dead", PartitionCount = 1, Configs = [new(DeadLetterConfigs.Consent, "true")] };
        await TestCluster.ApplyAsync(cluster[1].Node!, new CreateTopics([later, dead]), KafkaError.TopicAlreadyExists);

        string plan = await TakeOverAsync(cluster);

        Assert.Contains("  orders: to get them again, run `chronik topic config later schedule.resume.at=TIME`\n", plan);
        Assert.Contains("  dead: to get its dead letters again", plan);
    }

    [Fact]
    public async Task A_damaged_folder_is_refused_and_stays_as_it_is()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1);
        await cluster.StopAsync(1);
        string folder = cluster.FolderOf(1);
        await File.WriteAllTextAsync(Path.Combine(folder, "checkpoints", $"{PartitionId.Metadata}.checkpoint"), "damage");
        string[] before = Contents(folder);
        Assert.Throws<ChronikStartException>(() => TakeOverCommand.Run(["--data", folder, "--yes"], TextWriter.Null));
        Assert.Equal(before, Contents(folder));
    }

    /// <summary>Returns the plan that the command prints.</summary>
    private static async Task<string> TakeOverAsync(TestCluster cluster)
    {
        await cluster.StopAsync(1);
        string folder = cluster.FolderOf(1);
        string[] before = Contents(folder);
        StringWriter said = new() { NewLine = "\n" };
        Assert.Equal(0, TakeOverCommand.Run(["--data", folder], said));
        Assert.Equal(before, Contents(folder));
        Assert.Equal(0, TakeOverCommand.Run(["--data", folder, "--yes"], TextWriter.Null));
        await (await cluster.BeginAsync(1, 1)).Ready.WaitAsync(Eventually.Timeout);
        return said.ToString();
    }

    private static string[] Contents(string folder) =>
    [
        .. new DirectoryInfo(folder).EnumerateFiles("*", SearchOption.AllDirectories)
            .Select(file => $"{file.FullName} {file.Length} {file.LastWriteTimeUtc.Ticks}").Order(StringComparer.Ordinal),
    ];

    private static long? EndOf(ChronikHost host, string topic) => host.Node?.Find(new TopicPartition(topic, 0))?.View.HighWatermark.Value;

    private static async Task<(int Error, bool HasRecords)> FetchAsync(TestCluster cluster, string topic, long offset)
    {
        using KafkaClient client = await KafkaClient.ConnectAsync((await cluster.LeaderAsync(topic)).KafkaEndpoints[0]);
        FetchResponse answer = await client.CallAsync(KafkaClient.Fetch(topic, offset, maxWaitMs: 0), 12);
        FetchResponse.PartitionData data = answer.Responses[0].Partitions[0];
        return (data.ErrorCode, data.Records!.Length > 0);
    }

    private static async Task<long> ShownCommitAsync(TestCluster cluster, string topic, long offset)
    {
        TopicPartition name = new(topic, 0);
        Dictionary<TopicPartition, HiddenJump> jumps = await cluster[1].Node!.FindHiddenJumpsAsync([name]);
        return jumps.GetValueOrDefault(name).Show(offset);
    }

    private static async Task<long> ProduceAsync(TestCluster cluster, string topic)
    {
        using KafkaClient client = await KafkaClient.ConnectAsync((await cluster.LeaderAsync(topic)).KafkaEndpoints[0]);
        ProduceResponse answer = await client.CallAsync(KafkaClient.Produce(topic, KafkaClient.Batch("x")), 9);
        Assert.Equal(0, answer.Responses[0].PartitionResponses[0].ErrorCode);
        return answer.Responses[0].PartitionResponses[0].BaseOffset;
    }
}
