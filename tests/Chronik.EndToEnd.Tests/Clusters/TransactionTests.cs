using System.Globalization;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Clusters;

/// <summary>
/// Copies numbers from one topic to another, each batch in a transaction with its offsets, while a node is killed every 5 s and the copier
/// sometimes gives up. Each number must arrive once and in order, also for a reader that runs at the same time.
/// </summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "2")]
[Trait("Tier", "3")]
public sealed class TransactionTests(ITestOutputHelper output)
{
    private const string From = "numbers";
    private const string To = "copies";
    private const int Partitions = 3;
    private const int FedAtOnce = 60;
    private const int CopiedAtOnce = 200;

    private static readonly TimeSpan KillEvery = TimeSpan.FromSeconds(5);

    /// <summary>A copier whose call takes longer starts over, while the reader still waits.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(25);

    [Fact]
    public async Task Numbers_are_copied_exactly_once_while_nodes_are_killed_in_turns()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3, Scenario.Settings);
        string bootstrap = string.Join(',', cluster.Nodes.Select(node => $"127.0.0.1:{node.Kafka.Port}"));
        using (IAdminClient admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = bootstrap }).Build())
        {
            await admin.CreateTopicsAsync([.. new[] { From, To }.Select(
                topic => new TopicSpecification { Name = topic, NumPartitions = Partitions, ReplicationFactor = 3 })]);
        }

        using CancellationTokenSource end = new();
        Task<int> feeding = Task.Run(() => Feed(bootstrap, end.Token));
        Task<int> copying = Task.Run(() => Copy(bootstrap, feeding));
        Task<int> reading = Task.Run(() => Check(bootstrap, feeding));
        for (int kill = 0; kill < (Requirements.IsLong ? 24 : 6); kill++)
        {
            Task pause = Task.Delay(KillEvery);
            NodeProcess victim = cluster.Nodes[kill % 3];
            victim.Kill();
            await Task.Delay(TimeSpan.FromSeconds(1));
            victim.Start();
            await victim.ReadyAsync();
            await pause;
        }

        await end.CancelAsync();
        try
        {
            int read = await reading;
            Assert.Equal(await feeding, read);
            output.WriteLine($"{read} numbers copied; the copier began anew {await copying} times");
        }
        catch (Exception e)
        {
            throw new Xunit.Sdk.XunitException($"{e.Message}\n{e.StackTrace}\n{copying.Exception}\n{cluster.Story()}", e);
        }
    }

    /// <summary>Writes numbers, each to the partition of its remainder.</summary>
    private static int Feed(string bootstrap, CancellationToken end)
    {
        ProducerConfig config = new() { BootstrapServers = bootstrap, EnableIdempotence = true, MessageTimeoutMs = 120_000 };
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config).Build();
        int next = 0;
        while (!end.IsCancellationRequested || next % Partitions != 0)
        {
            producer.Produce(new TopicPartition(From, next % Partitions), new() { Value = next.ToString(CultureInfo.InvariantCulture) });
            if (++next % FedAtOnce == 0) Thread.Sleep(100);
        }

        Assert.Equal(0, producer.Flush(Eventually.Timeout));
        return next;
    }

    /// <summary>Copies until all numbers are copied. After a failure, a new copier takes over. Returns the number of copiers.</summary>
    private int Copy(string bootstrap, Task<int> feeding)
    {
        Random random = new(1);
        for (int failures = 0; ; failures++)
        {
            try
            {
                CopyOn(bootstrap, feeding, random);
                return failures;
            }
            catch (KafkaException e)
            {
                output.WriteLine($"{DateTime.UtcNow:O} the copier starts over: {e}");
            }
        }
    }

    private static void CopyOn(string bootstrap, Task<int> feeding, Random random)
    {
        ProducerConfig config = new() { BootstrapServers = bootstrap, TransactionalId = "copier", TransactionTimeoutMs = 20_000 };

        // By default, SendOffsetsToTransaction can hang after the client has lost its brokers (docs/troubleshooting.md).
        config.MetadataRecoveryStrategy = MetadataRecoveryStrategy.None;
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config).Build();
        producer.InitTransactions(CallTimeout);
        IConsumer<Ignore, string> consumer = Reader(bootstrap, "copiers");
        using BackgroundDisposal disposal = new(consumer);
        Dictionary<TopicPartition, long> positions = consumer.Committed(All(From), CallTimeout)
            .ToDictionary(one => one.TopicPartition, one => one.Offset.IsSpecial ? 0 : one.Offset.Value);
        consumer.Assign(positions.Select(one => new TopicPartitionOffset(one.Key, one.Value)));
        Dictionary<TopicPartition, Offset> next = [];
        while (true)
        {
            next.Clear();
            for (int taken = 0; taken < CopiedAtOnce && consumer.Consume(100) is { } read; taken++)
            {
                if (next.Count == 0) producer.BeginTransaction();
                next[read.TopicPartition] = positions[read.TopicPartition] = read.Offset + 1;
                producer.Produce(new TopicPartition(To, read.Partition), new() { Value = read.Message.Value });
            }

            if (next.Count == 0)
            {
                if (!feeding.IsCompleted) continue;
                if (positions.All(one => one.Value >= consumer.QueryWatermarkOffsets(one.Key, CallTimeout).High)) return;
                continue;
            }

            producer.SendOffsetsToTransaction(
                next.Select(one => new TopicPartitionOffset(one.Key, one.Value)), consumer.ConsumerGroupMetadata, CallTimeout);
            if (random.Next(20) == 0)
            {
                producer.AbortTransaction(CallTimeout);
                throw new KafkaException(ErrorCode.Local_Intr); // The copier gives up, and starts over.
            }

            producer.CommitTransaction(CallTimeout);
        }
    }

    /// <summary>Reads the copies as they arrive.</summary>
    private static int Check(string bootstrap, Task<int> feeding)
    {
        IConsumer<Ignore, string> consumer = Reader(bootstrap, "checkers");
        using BackgroundDisposal disposal = new(consumer);
        consumer.Assign(All(To).Select(partition => new TopicPartitionOffset(partition, Offset.Beginning)));
        int[] next = [.. Enumerable.Range(0, Partitions)];
        int read = 0;
        DateTime last = DateTime.UtcNow;
        while (!feeding.IsCompleted || read < feeding.Result)
        {
            Assert.True(DateTime.UtcNow - last < Eventually.Timeout, $"nothing more is copied behind {read} numbers");
            if (consumer.Consume(100) is not { } result) continue;
            int partition = result.Partition.Value;
            Assert.Equal(next[partition].ToString(CultureInfo.InvariantCulture), result.Message.Value);
            next[partition] += Partitions;
            read++;
            last = DateTime.UtcNow;
        }

        Assert.Null(consumer.Consume(1_000));
        return read;
    }

    private static IConsumer<Ignore, string> Reader(string bootstrap, string group) => new ConsumerBuilder<Ignore, string>(
        new ConsumerConfig
        {
            BootstrapServers = bootstrap,
            GroupId = group,
            IsolationLevel = IsolationLevel.ReadCommitted,
            EnableAutoCommit = false,
        }).Build();

    private static List<TopicPartition> All(string topic) =>
        [.. Enumerable.Range(0, Partitions).Select(partition => new TopicPartition(topic, partition))];
}
