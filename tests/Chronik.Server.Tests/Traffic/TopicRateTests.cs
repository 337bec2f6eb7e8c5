using System.Buffers;
using System.Text;
using System.Text.Json;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Server.Tests.Api;
using Chronik.Server.Tests.Metrics;
using Chronik.Server.Tests.Page;
using Chronik.WebConsole;

namespace Chronik.Server.Tests.Traffic;

/// <summary>The bytes of topics and partitions, in the API and in metrics.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class TopicRateTests(ConsoleBroker broker) : QueueSteps(broker)
{
    [Fact]
    public async Task A_hot_partition_stands_out_also_from_another_page()
    {
        await Broker.CreateAsync("skewed", 3);
        using KafkaClient client = await ClientListTests.ConnectAsync(Broker.Host, "skewer");
        JsonElement page = await Eventually.GetAsync(
            async () =>
            {
                await ClientListTests.WriteAsync(client, "skewed", partition: 2);
                return await Broker.Api.GetAsync("topics/skewed/partitions?limit=1");
            },
            all => all.Text("busiest.0.isHot") == "True");
        Assert.Equal("skewed 2 False 0", page.Texts("busiest.0.topic", "busiest.0.partition", "rows.0.isHot", "rows.0.perSecond.bytesIn"));
        Assert.True(page.At("busiest.0.perSecond.recordsIn").GetDouble() > 0);
    }

    [Fact]
    public async Task Partitions_are_sorted_by_their_rates()
    {
        await Broker.CreateAsync("ranked", 3);
        using KafkaClient client = await ClientListTests.ConnectAsync(Broker.Host, "ranker");
        await ClientListTests.WriteAsync(client, "ranked", partition: 2);
        await Eventually.TrueAsync(async () =>
        {
            await ClientListTests.WriteAsync(client, "ranked", partition: 2);
            await client.CallAsync(KafkaClient.Produce("ranked", KafkaClient.Batch("a", "b", "c", "d", "e"), partition: 1), 9);
            string[] firsts = await Task.WhenAll(FirstAsync("bytes-in"), FirstAsync("traffic"), FirstAsync("bytes-out"));
            return firsts is ["2", "1", "0"];
        });

        async Task<string> FirstAsync(string order) =>
            (await Broker.Api.GetAsync($"topics/ranked/partitions?order={order}&limit=1")).Texts("rows.0.partition");
    }

    [Fact]
    public async Task Metrics_have_the_bytes_of_a_topic_until_it_is_deleted()
    {
        await Broker.CreateAsync("metered");
        using KafkaClient client = await ClientListTests.ConnectAsync(Broker.Host, "meter");
        int bytes = await ClientListTests.WriteAsync(client, "metered");
        for (int i = 0; i < 2; i++) await client.CallAsync(KafkaClient.Fetch("metered", 0), 12);
        string text = (await Scrape.OfAsync(Broker.Host)).Text;
        Assert.Contains("# TYPE chronik_topic_sent_bytes_total counter\n", text, StringComparison.Ordinal);
        Assert.Contains($"\nchronik_topic_received_bytes_total{{topic=\"metered\"}} {bytes}\n", text, StringComparison.Ordinal);
        Assert.Contains($"\nchronik_topic_sent_bytes_total{{topic=\"metered\"}} {2 * bytes}\n", text, StringComparison.Ordinal);
        Assert.Contains($"\nchronik_topic_size_bytes{{topic=\"metered\"}} {bytes}\n", text, StringComparison.Ordinal);
        await Broker.Api.CallAsync("DELETE", "topics/metered");
        await Eventually.TrueAsync(async () => !(await Scrape.OfAsync(Broker.Host)).Text.Contains("topic=\"metered\""));
    }

    [Fact]
    public async Task Share_fetches_count()
    {
        await PrepareAsync("shared-out", copies: false);
        await RejectAsync("shared-out");
        Assert.True(Broker.Host.Console!.Traffic.Totals().Single(topic => topic.Name == "shared-out").Counts.BytesOut > 0);
    }

    [Fact]
    public async Task The_total_of_a_topic_does_not_fall_when_a_replica_leaves()
    {
        await Broker.CreateAsync("shrinking", 2);
        using KafkaClient client = await ClientListTests.ConnectAsync(Broker.Host, "shrinker");
        int bytes = await ClientListTests.WriteAsync(client, "shrinking", partition: 1);
        List<Partition> replicas =
            [.. Enumerable.Range(0, 2).Select(one => Broker.Host.Node!.Find(new TopicPartition("shrinking", one))!)];
        NodeTraffic traffic = new(() => replicas, _ => true, TimeProvider.System);
        traffic.Step();
        replicas.RemoveAll(replica => replica.Name.Partition == 1);
        for (int i = 0; i < 3; i++) traffic.Step();
        Assert.Equal(new TrafficCounts(1, bytes, 0), Assert.Single(traffic.Totals()).Counts);
        Assert.Empty(traffic.Rates().Partitions);
    }

    [Fact]
    public void Rates_are_summed_over_nodes_and_unknown_if_the_leader_is_too_old()
    {
        TopicImage topic = new() { Name = "t", Id = new(Guid.NewGuid()), Partitions = [new([new(1)]), new([new(2)]), new([new(3)])] };
        ClusterTraffic traffic = new(
            [Reply(1, new(1, 10, 0), 0), Reply(2, new(0, 0, 5), 0, 2), new(new NodeId(3), new NodeAnswer(), null)],
            (_, partition) => new NodeId(partition + 1));
        Assert.Equal([new(1, 10, 5), TrafficRates.Idle, null], Enumerable.Range(0, 3).Select(one => traffic.Of(topic, one)));
        Assert.Null(traffic.Of(topic));

        NodeReply Reply(int node, TrafficRates rates, params int[] partitions)
        {
            RateList list = new([.. partitions.Select(one => new PartitionRates(topic.Id.Value, one, rates))], IsCut: false);
            return new NodeReply(new NodeId(node), new NodeAnswer { Rates = list }, null);
        }
    }

    [Fact]
    public void Only_the_busiest_and_the_largest_topics_have_series()
    {
        ArrayBufferWriter<byte> target = new();
        TopicTotal[] topics = [.. Enumerable.Range(0, 10_000).Select(i => new TopicTotal($"t{i}", new(0, i, 0), Peak: i, 10_000 - i))];
        TopicSeries.Write(target, topics, (_, name) => name != "t9999");
        string[] lines = Encoding.UTF8.GetString(target.WrittenSpan).Split('\n');
        Assert.Equal(3 * TopicSeries.TopicsMax, lines.Count(line => line.Contains("{topic=", StringComparison.Ordinal)));
        Assert.Contains("chronik_topic_received_bytes_total{topic=\"t9998\"} 9998", lines);
        Assert.Contains("chronik_topic_size_bytes{topic=\"t0\"} 10000", lines);
        Assert.Contains("chronik_topic_series_omitted{reason=\"limit\"} 9899", lines);
        Assert.Contains("chronik_topic_series_omitted{reason=\"acl\"} 1", lines);
    }
}
