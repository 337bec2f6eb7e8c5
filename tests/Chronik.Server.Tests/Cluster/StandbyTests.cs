using Chronik.Broker.Partitions;
using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Replication;
using Chronik.Server.Tests.Metrics;

namespace Chronik.Server.Tests;

/// <summary>A broker with a copy of everything, which continues alone when the others are lost.</summary>
public sealed class StandbyTests
{
    private const string Offsets = "__consumer_offsets";

    private static readonly NodeId Standby = new(4);

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_standby_has_all_records_without_a_vote_and_continues_alone()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3);
        await cluster.BeginAsync(Standby.Value, 3);
        await cluster[Standby.Value].Ready.WaitAsync(Eventually.Timeout);
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "before", 1, 3);
        await ProduceAsync(cluster, "before", 5);
        await TestCluster.ApplyAsync(cluster[1].Node!, new DrainBroker(Standby, true) { AsStandby = true });
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "after", 1, 3);
        await ProduceAsync(cluster, "after", 7);
        foreach ((string? topic, int count) in new[] { ("before", 5), ("after", 7) })
        {
            await Eventually.TrueAsync(() => PartitionOn(cluster[Standby.Value], topic) is { View: { IsRecovering: false } view }
                && view.HighWatermark.Value == count);
            Partition led = PartitionOn(await cluster.LeaderAsync(topic), topic)!;
            Assert.DoesNotContain(Standby, led.View.Replicas);
            Assert.DoesNotContain(Standby, led.View.Isr);
        }

        await CommitAsync(cluster, 4);
        await Eventually.TrueAsync(() => cluster[Standby.Value].Node!.Metadata.Topics.TryGetValue(Offsets, out TopicImage? offsets)
            && Enumerable.Range(0, offsets.Partitions.Length).All(i => HasAll(cluster, offsets.Id, i)));

        await Eventually.TrueAsync(async () => (await cluster[Standby.Value].Operator!.DescribeAsync()).Nodes
            .Single(node => node.Id == Standby).Standby is { SecondsBehind: >= 0 and < 60, RecordsBehind: 0 });
        string metrics = (await Scrape.OfAsync(cluster[Standby.Value])).Text;
        Assert.Contains("chronik_standby_lag{", metrics, StringComparison.Ordinal);
        Assert.Contains("chronik_standby_lag_time_seconds{", metrics, StringComparison.Ordinal);
        foreach (int id in new[] { 1, 2, 3, Standby.Value }) await cluster.StopAsync(id);
        string[] options = ["--data", cluster.FolderOf(Standby.Value), "--node-id", $"{Standby}"];
        StringWriter said = new();
        Assert.Equal(0, TakeOverCommand.Run(options, said));
        Assert.Contains("Everything that was accepted before", said.ToString(), StringComparison.Ordinal);
        Assert.Contains("Nothing was changed", said.ToString(), StringComparison.Ordinal);
        Assert.Equal(0, TakeOverCommand.Run([.. options, "--yes"], said));

        ChronikHost heir = await cluster.BeginAsync(Standby.Value, 1);
        await Eventually.TrueAsync(() => heir.Node!.Metadata.Brokers.Count > 0);
        Assert.Equal([Standby], heir.Node!.Metadata.Brokers.Keys); // Already the first metadata that clients can see.
        Assert.Empty(heir.Node.Metadata.Standbys);
        await heir.Ready.WaitAsync(Eventually.Timeout);
        foreach ((string? topic, int count) in new[] { ("before", 5), ("after", 7) })
        {
            await Eventually.TrueAsync(() => PartitionOn(heir, topic) is { View.IsLeader: true });
            using KafkaClient client = await KafkaClient.ConnectAsync(heir.KafkaEndpoints[0]);
            FetchResponse.PartitionData found = (await client.CallAsync(KafkaClient.Fetch(topic, 0), 11)).Responses[0].Partitions[0];
            Assert.Equal((0, (long)count), (found.ErrorCode, found.HighWatermark));
            ProduceResponse answer = await client.CallAsync(KafkaClient.Produce(topic, KafkaClient.Batch("new")), 9);
            ProduceResponse.PartitionProduceResponse written = answer.Responses[0].PartitionResponses[0];
            Assert.Equal((0, count + (long)TakeOver.OffsetsLeftOut), (written.ErrorCode, written.BaseOffset));
        }

        Assert.Equal(4, await CommittedAsync(heir));

        // A returning node of the old cluster learns of the take-over, and accepts nothing more.
        StringWriter progress = new();
        ChronikHost old = await cluster.BeginAsync(1, 3, progress);
        Exception gone = await Assert.ThrowsAnyAsync<Exception>(() => old.Ended.WaitAsync(Eventually.Timeout));
        Assert.Contains("has taken over cluster", $"{gone.Message}{progress}", StringComparison.Ordinal);
        await cluster.StopAsync(1);
    }

    private static bool HasAll(TestCluster cluster, TopicId topic, int partition)
    {
        IEnumerable<Partition?> replicas = cluster.Hosts.Select(host => host.Node!.Find(topic, partition));
        Partition? leader = replicas.FirstOrDefault(found => found is { View.IsLeader: true });
        return leader is not null && cluster[Standby.Value].Node!.Find(topic, partition) is { View: { IsRecovering: false } view }
            && view.HighWatermark == leader.View.HighWatermark;
    }

    private static async Task CommitAsync(TestCluster cluster, long offset)
    {
        OffsetCommitRequest commit = new()
        {
            GroupId = "g",
            GenerationIdOrMemberEpoch = -1,
            Topics = [new() { Name = "before", Partitions = [new() { PartitionIndex = 0, CommittedOffset = offset }] }],
        };
        await Eventually.TrueAsync(async () =>
        {
            foreach (ChronikHost host in cluster.Hosts)
            {
                using KafkaClient client = await KafkaClient.ConnectAsync(host.KafkaEndpoints[0]);
                await client.CallAsync(new FindCoordinatorRequest { CoordinatorKeys = ["g"] }, 4);
                if ((await client.CallAsync(commit, 8)).Topics[0].Partitions[0].ErrorCode == 0) return true;
            }

            return false;
        });
    }

    private static async Task<long> CommittedAsync(ChronikHost host)
    {
        long committed = -1;
        await Eventually.TrueAsync(async () =>
        {
            using KafkaClient client = await KafkaClient.ConnectAsync(host.KafkaEndpoints[0]);
            OffsetFetchRequest fetch = new() { GroupId = "g", Topics = [new() { Name = "before", PartitionIndexes = [0] }] };
            OffsetFetchResponse answer = await client.CallAsync(fetch, 7);
            if (answer.ErrorCode != 0) return false;
            committed = answer.Topics[0].Partitions[0].CommittedOffset;
            return true;
        });
        return committed;
    }

    private static async Task ProduceAsync(TestCluster cluster, string topic, int count)
    {
        ChronikHost leader = await cluster.LeaderAsync(topic);
        using KafkaClient client = await KafkaClient.ConnectAsync(leader.KafkaEndpoints[0]);
        for (int i = 0; i < count; i++)
        {
            ProduceResponse answer = await client.CallAsync(KafkaClient.Produce(topic, KafkaClient.Batch($"{i}")), 9);
            Assert.Equal(0, answer.Responses[0].PartitionResponses[0].ErrorCode);
        }
    }

    private static Partition? PartitionOn(ChronikHost host, string topic) => host.Node!.Find(new TopicPartition(topic, 0));
}
