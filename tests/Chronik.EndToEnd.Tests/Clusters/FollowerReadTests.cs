using System.Diagnostics;
using System.Text;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Confluent.Kafka;
using Xunit.Sdk;

namespace Chronik.EndToEnd.Tests.Clusters;

/// <summary>Every read that starts after an acknowledged write must return it, from any replica.</summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "2")]
public sealed class FollowerReadTests
{
    private const string Topic = "reads";
    private const short ProduceVersion = 9;
    private const short FetchVersion = 12;

    private static readonly string[] Settings =
    [
        "--set", "chronik.broker.default.replication.factor=3", "--set", "chronik.follower-read.read-index-timeout=500ms",
    ];

    private long _end;

    [NetworkFact]
    public async Task Every_replica_returns_acknowledged_writes_and_isolated_ones_return_nothing_old()
    {
        const int Nodes = 3;
        await using Namespaces network = await Namespaces.CreateAsync(Nodes);
        await using TestCluster cluster = new(Nodes, network.PlaceOf, Settings);
        await cluster.StartAllAsync();
        try
        {
            await cluster.Client.CreateTopicAsync(Topic, 1, Nodes);
            await WriteAndReadAsync(cluster, 100, cluster.Nodes);

            NodeId cutOff = (await cluster.Client.LeadersAsync(Topic))[0];
            NodeProcess[] others = [.. cluster.Nodes.Where(node => node.Id != cutOff)];
            foreach (NodeProcess other in others) await CutAsync(network, cutOff, other.Id);
            await WriteAndReadAsync(cluster, 20, others);
            (long watermark, bool hasRecords) = await AskAsync(cluster[cutOff], _end - 1);
            // Clients can still reach this replica. It cannot confirm reads, so it returns nothing.
            Assert.Equal((-1, false), (watermark, hasRecords));
            foreach (NodeProcess other in others) await HealAsync(network, cutOff, other.Id);
            await WriteAndReadAsync(cluster, 20, cluster.Nodes);

            NodeProcess stopped = cluster[(await cluster.Client.LeadersAsync(Topic))[0]];
            await stopped.PauseAsync();
            await WriteAndReadAsync(cluster, 20, [.. cluster.Nodes.Where(node => node != stopped)]);
            await stopped.ResumeAsync();
            (watermark, hasRecords) = await AskAsync(stopped, _end - 1); // It believes that it leads until it hears of the new leader.
            Assert.Contains((watermark, hasRecords), new[] { (-1L, false), (_end, true) });
            await WriteAndReadAsync(cluster, 20, cluster.Nodes);
        }
        catch (Exception e)
        {
            throw new XunitException($"{e.Message}\n{e.StackTrace}\n{cluster.Story()}", e);
        }
    }

    [ClientFact(Client.Kcat)]
    public async Task A_consumer_reads_from_the_replica_in_its_rack()
    {
        await using TestCluster cluster = new(3, node => TestCluster.OnLoopback() with { Rack = $"rack-{node}" }, Settings);
        await cluster.StartAllAsync();
        await cluster.Client.CreateTopicAsync(Topic, 1, 3);
        NodeId leader = (await cluster.Client.LeadersAsync(Topic))[0];
        NodeProcess follower = cluster.Nodes.First(node => node.Id != leader);
        for (int i = 0; i < 20; i++) _end = await WriteAsync(cluster, cluster.Nodes, $"{i}") + 1;
        string broker = $"{cluster[leader].Kafka.Host}:{cluster[leader].Kafka.Port}";
        string options = $"-b {broker} -C -t {Topic} -p 0 -o beginning -u -X client.rack=rack-{follower.Id}";
        ProcessStartInfo kcat = new("kcat", options) { RedirectStandardOutput = true };
        using Process consumer = Process.Start(kcat)!;
        try
        {
            // The leader names a follower only once that has caught up, which a node that has just started may not have.
            int next = 0;
            await Eventually.TrueAsync(async () =>
            {
                for (int end = next + 40; next < end; next++)
                {
                    Assert.Equal($"{next}", await consumer.StandardOutput.ReadLineAsync().WaitAsync(TimeSpan.FromSeconds(60)));
                    if (next >= 19) await WriteAsync(cluster, cluster.Nodes, $"{next + 1}");
                }

                return Metrics.Value(await follower.MetricsAsync(), "chronik_follower_reads_total") > 0;
            });
        }
        catch (Exception e)
        {
            throw new XunitException($"{e.Message}\n{e.StackTrace}\n{cluster.Story()}", e);
        }
        finally
        {
            consumer.Kill();
        }
    }

    [Fact]
    public async Task A_follower_returns_only_committed_transactions_with_read_committed()
    {
        await using TestCluster cluster = new(3, node => TestCluster.OnLoopback() with { Rack = $"rack-{node}" }, Settings);
        await cluster.StartAllAsync();
        await cluster.Client.CreateTopicAsync(Topic, 1, 3);
        NodeId leader = (await cluster.Client.LeadersAsync(Topic))[0];
        NodeProcess follower = cluster.Nodes.First(node => node.Id != leader);
        string bootstrap = $"{cluster[leader].Kafka.Host}:{cluster[leader].Kafka.Port}";
        TimeSpan timeout = TimeSpan.FromSeconds(60);
        try
        {
            using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(
                new ProducerConfig { BootstrapServers = bootstrap, TransactionalId = "t" }).Build();
            producer.InitTransactions(timeout);
            for (int i = 0; i < 20; i++)
            {
                Write(producer, $"{i}");
                if (i % 2 == 0) producer.CommitTransaction(timeout);
                else producer.AbortTransaction(timeout);
            }

            Write(producer, "open");
            using IConsumer<Ignore, string> consumer = new ConsumerBuilder<Ignore, string>(new ConsumerConfig
            {
                BootstrapServers = bootstrap,
                GroupId = "readers",
                ClientRack = $"rack-{follower.Id}",
                IsolationLevel = IsolationLevel.ReadCommitted,
            }).Build();
            consumer.Assign(new Confluent.Kafka.TopicPartitionOffset(Topic, 0, Offset.Beginning));
            for (int i = 0; i < 20; i += 2) Assert.Equal($"{i}", consumer.Consume(timeout)?.Message.Value);
            Assert.Null(consumer.Consume(2_000));
            producer.CommitTransaction(timeout);
            Assert.Equal("open", consumer.Consume(timeout)?.Message.Value);

            // The consumer is sent there when the replica is in sync.
            await Eventually.TrueAsync(async () =>
            {
                if (Metrics.Value(await follower.MetricsAsync(), "chronik_follower_reads_total") >= 5) return true;
                Write(producer, "aborted");
                producer.AbortTransaction(timeout);
                Write(producer, "committed");
                producer.CommitTransaction(timeout);
                Assert.Equal("committed", consumer.Consume(timeout)?.Message.Value);
                return false;
            }, "the consumer reads from the follower");
        }
        catch (Exception e)
        {
            throw new XunitException($"{e.Message}\n{e.StackTrace}\n{cluster.Story()}", e);
        }

        void Write(IProducer<Null, string> producer, string value)
        {
            producer.BeginTransaction();
            producer.Produce(Topic, new() { Value = value });
            producer.Flush(timeout);
        }
    }

    private static Task CutAsync(Namespaces network, NodeId one, NodeId other) =>
        Task.WhenAll(network.CutAsync(one.Value, other.Value), network.CutAsync(other.Value, one.Value));

    private static Task HealAsync(Namespaces network, NodeId one, NodeId other) =>
        Task.WhenAll(network.HealAsync(one.Value, other.Value), network.HealAsync(other.Value, one.Value));

    /// <summary>Writes values one by one, and reads each from every node after its acknowledgement.</summary>
    private async Task WriteAndReadAsync(TestCluster cluster, int count, IReadOnlyList<NodeProcess> readers)
    {
        for (int i = 0; i < count; i++)
        {
            long offset = await WriteAsync(cluster, readers, $"{_end}");
            Assert.True(offset >= _end);
            _end = offset + 1;
            foreach (NodeProcess reader in readers)
            {
                // A replica may return nothing while it cannot confirm reads. But any answer must contain all acknowledged values.
                await Eventually.TrueAsync(async () =>
                {
                    (long watermark, bool hasRecords) = await FetchAsync(reader, offset);
                    if (watermark < 0) return false;
                    Assert.True(watermark >= _end, $"node {reader.Id} shows {watermark}, {_end} are acknowledged");
                    Assert.True(hasRecords, $"node {reader.Id} does not show offset {offset}");
                    return true;
                }, $"node {reader.Id} shows offset {offset}");
            }
        }
    }

    private static async Task<long> WriteAsync(TestCluster cluster, IReadOnlyList<NodeProcess> reachable, string value)
    {
        byte[] batch = new RecordBatchBuilder().Add(1_000, null, Encoding.UTF8.GetBytes(value)).Build();
        long offset = -1;
        await Eventually.TrueAsync(async () =>
        {
            foreach (NodeProcess node in reachable)
            {
                using Connection connection = await Connection.OpenAsync(node.Kafka);
                ProduceRequest request = new()
                {
                    Acks = -1,
                    TimeoutMs = 2_000,
                    TopicData = [new() { Name = Topic, PartitionData = [new() { Index = 0, Records = new MemoryRecords(batch) }] }],
                };
                ProduceResponse response = await connection.CallAsync(request, ProduceVersion);
                ProduceResponse.PartitionProduceResponse answer = response.Responses[0].PartitionResponses[0];
                if (answer.ErrorCode != 0) continue;
                offset = answer.BaseOffset;
                return true;
            }

            return false;
        }, $"{value} is written");
        return offset;
    }

    private static async Task<(long HighWatermark, bool HasRecords)> AskAsync(NodeProcess node, long offset)
    {
        (long, bool) answer = default;
        await Eventually.TrueAsync(async () =>
        {
            answer = await FetchAsync(node, offset);
            return true;
        }, $"node {node.Id} answers");
        return answer;
    }

    private static async Task<(long HighWatermark, bool HasRecords)> FetchAsync(NodeProcess node, long offset)
    {
        using Connection connection = await Connection.OpenAsync(node.Kafka);
        FetchRequest request = new()
        {
            MaxWaitMs = 0,
            MinBytes = 1,
            Topics = [new() { Topic = Topic, Partitions = [new() { FetchOffset = offset, PartitionMaxBytes = 1 << 20 }] }],
        };
        FetchResponse.PartitionData data =
            (await connection.CallAsync(request, FetchVersion, TimeSpan.FromSeconds(10))).Responses[0].Partitions[0];
        return data.ErrorCode == 0 ? (data.HighWatermark, data.Records is { Length: > 0 }) : (-1, false);
    }
}
