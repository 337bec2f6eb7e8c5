using Chronik.EndToEnd.Tests.Clusters.Processes;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Recovery;

/// <summary>Clients read restored partitions that have no new record yet.</summary>
public sealed class RestoredReadersTests : IDisposable
{
    private const long AfterJump = 1_000_000_003;

    private readonly string _store = Directory.CreateTempSubdirectory("chronik-readers-").FullName;

    public void Dispose() => Directory.Delete(_store, recursive: true);

    [Fact]
    [Trait("Tier", "2")]
    public async Task Commands_see_the_end_of_the_restored_records()
    {
        await using TestCluster cluster = await RestoreAsync();
        NodeProcess node = cluster.Nodes[0];
        Assert.Equal("b\nc\n", await node.RunAsync("consume plain -o -2"));
        Assert.Contains("plain\t0\t3\t3\t0", await node.RunAsync("group describe done"), StringComparison.Ordinal);
        Assert.Equal("a\n", await node.RunAsync("consume aborted"));
        Assert.Equal("", await node.RunAsync($"consume plain -o {AfterJump}"));

        using IProducer<Null, string> producer = await BeginAsync(cluster, "new", "plain");
        Assert.Equal("a\nb\nc\n", await node.RunAsync("consume plain"));
        producer.CommitTransaction(Eventually.Timeout);
        Assert.Equal("new\n", await node.RunAsync("consume plain -g done -f -n 1"));
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_group_inside_the_jump_is_shown_at_the_end_by_each_coordinator()
    {
        await using TestCluster cluster = await RestoreAsync(nodes: 3);
        NodeProcess node = cluster.Nodes[0];
        TopicPartition plain = new("plain", 0);

        // These groups have different coordinators, and only one node has the partition.
        foreach (string group in (string[])["a", "b"])
        {
            ConsumerConfig config = new() { BootstrapServers = cluster.Brokers, GroupId = group };
            using IConsumer<Null, string> consumer = new ConsumerBuilder<Null, string>(config).Build();
            foreach ((long committed, long shown) in ((long, long)[])[(2, 2), (AfterJump + 1, AfterJump + 1), (50, 3), (AfterJump, 3)])
            {
                consumer.Commit([new TopicPartitionOffset(plain, committed)]);
                await Eventually.TrueAsync(() => consumer.Committed([plain], Eventually.Timeout).Single().Offset.Value == shown);
            }

            await Eventually.GetAsync(
                () => node.RunAsync($"group describe {group}"), text => text.Contains("plain\t0\t3\t3\t0", StringComparison.Ordinal));
        }

        await node.RunAsync("produce plain", "new\n");
        Assert.Equal("new\n", await node.RunAsync("consume plain -g a -f -n 1"));
    }

    [ClientFact(Client.KafkaJs)]
    [Trait("Tier", "3")]
    public async Task Kafkajs_reads_each_record_once_and_waits_without_a_lag()
    {
        await using TestCluster cluster = await RestoreAsync();
        string script = Path.Combine(AppContext.BaseDirectory, "Scripts", "kafkajs_quiet.js");
        Assert.Equal("a\nb\nc\n", await Shell.RunAsync("node", [script, cluster.Brokers, "plain"]));
        Assert.Equal("a\n", await Shell.RunAsync("node", [script, cluster.Brokers, "aborted"]));
    }

    /// <summary>Writes the producer's name in a transaction that stays open.</summary>
    private static async Task<IProducer<Null, string>> BeginAsync(TestCluster cluster, string name, string topic)
    {
        ProducerConfig config = new() { BootstrapServers = cluster.Brokers, TransactionalId = name };
        IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config).Build();
        producer.InitTransactions(Eventually.Timeout);
        producer.BeginTransaction();
        await producer.ProduceAsync(topic, new Message<Null, string> { Value = name });
        return producer;
    }

    private async Task<TestCluster> RestoreAsync(int nodes = 1)
    {
        await using (TestCluster old = await BackedUpCluster.StartAsync(1, _store))
        {
            NodeProcess node = old.Nodes[0];
            await node.RunAsync("topic create plain aborted -c remote.storage.enable=true");
            await node.RunAsync("produce plain", "a\nb\nc\n");
            await node.RunAsync("produce aborted", "a\n");
            await node.RunAsync("group reset done -t plain --to end --kind consumer --execute");
            await node.RunAsync("cluster backup");

            // The open transaction keeps the other one's marker from the store, so the restore writes a marker after the jump.
            using IProducer<Null, string> aborted = await BeginAsync(old, "aborted", "aborted");
            using IProducer<Null, string> open = await BeginAsync(old, "open", "aborted");
            aborted.AbortTransaction(Eventually.Timeout);
            string topics = Path.Combine(_store, "topics");
            await Eventually.TrueAsync(() => Directory.EnumerateFiles(topics, $"{1:D19}-{2:D19}-*", SearchOption.AllDirectories).Any());
        }

        TestCluster fresh = await BackedUpCluster.StartAsync(nodes, _store);
        await fresh.Nodes[0].RunAsync("cluster restore --force --point");
        return fresh;
    }
}
