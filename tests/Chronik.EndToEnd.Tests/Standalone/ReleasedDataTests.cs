using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>This version must open the complete data folders of the first release.</summary>
[Trait("Tier", "2")]
public sealed class ReleasedDataTests
{
    /// <summary>The release's own result: the number of records, and their <see cref="Digest"/>.</summary>
    private const int Records = 41_053;
    private const string Expected = "4C3256BC8E8BB2399F7A3A7FED2820ABC7A9F1D4";

    [Theory]
    [InlineData("0.1-stopped")]
    [InlineData("0.1-killed")] // With SIGKILL, so most records are only in the write-ahead log.
    public async Task The_data_of_a_release_can_be_read_completely(string name)
    {
        await using BrokerProcess broker = new();
        await ReleasedFolder.StartAsync(broker, name);
        using IConsumer<byte[], byte[]> consumer = new ConsumerBuilder<byte[], byte[]>(new ConsumerConfig
        {
            BootstrapServers = broker.Bootstrap,
            GroupId = "readers",
            EnableAutoCommit = false,
            EnablePartitionEof = true,
        }).Build();

        Assert.Equal((Records, Expected), Digest(consumer));
        List<TopicPartitionOffset> committed = consumer.Committed([new TopicPartition("plain", 2)], Eventually.Timeout);
        Assert.Equal(300, committed.Single().Offset.Value);
    }

    [Fact]
    public async Task A_migrated_folder_has_all_features_and_keeps_its_records()
    {
        await using BrokerProcess broker = new();
        await ReleasedFolder.StartAsync(broker, "0.1-stopped");
        using IAdminClient admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = broker.Bootstrap }).Build();
        TopicSpecification compacted = new()
        {
            Name = "compacted",
            NumPartitions = 1,
            ReplicationFactor = 1,
            Configs = new() { ["cleanup.policy"] = "compact" },
        };
        await admin.CreateTopicsAsync([compacted]);
        using (IProducer<string, string> producer = Producer(broker, "t"))
        {
            producer.InitTransactions(Eventually.Timeout);
            producer.BeginTransaction();
            producer.Produce("compacted", new() { Key = "k", Value = "v" });
            producer.CommitTransaction(Eventually.Timeout);
        }

        await broker.SignalAsync("TERM");
        await broker.StartAsync();
        using IConsumer<byte[], byte[]> consumer = new ConsumerBuilder<byte[], byte[]>(new ConsumerConfig
        {
            BootstrapServers = broker.Bootstrap,
            GroupId = "readers",
            EnablePartitionEof = true,
        }).Build();
        Assert.Equal((Records, Expected), Digest(consumer));
        consumer.Assign(new TopicPartitionOffset("compacted", 0, Offset.Beginning));
        Assert.Equal("v"u8.ToArray(), consumer.Consume(Eventually.Timeout)?.Message.Value);
    }

    private static IProducer<string, string> Producer(BrokerProcess broker, string? transactionalId) =>
        new ProducerBuilder<string, string>(
            new ProducerConfig { BootstrapServers = broker.Bootstrap, TransactionalId = transactionalId }).Build();

    /// <summary>Reads every record of every topic, and hashes its position, time, key, headers and value.</summary>
    private static (int Records, string Digest) Digest(IConsumer<byte[], byte[]> consumer)
    {
        (string Topic, int Partitions)[] topics = [("plain", 3), ("rolled", 2), ("stamped", 2)];
        List<string> lines = new();
        IEnumerable<TopicPartition> all =
            topics.SelectMany(t => Enumerable.Range(0, t.Partitions).Select(p => new TopicPartition(t.Topic, p)));
        foreach (TopicPartition partition in all)
        {
            consumer.Assign(new TopicPartitionOffset(partition, Offset.Beginning));
            while (consumer.Consume(Eventually.Timeout) is { IsPartitionEOF: false } record)
            {
                IEnumerable<string> headers =
                    record.Message.Headers.Select(header => $"{header.Key}={Convert.ToHexString(header.GetValueBytes() ?? [])}");
                lines.Add(string.Create(
                    CultureInfo.InvariantCulture,
                    $"{partition.Topic} {partition.Partition.Value} {record.Offset.Value} {record.Message.Timestamp.UnixTimestampMs} "
                    + $"{Text(record.Message.Key)} {string.Join(',', headers)} {Text(record.Message.Value)}\n"));
            }
        }

        return (lines.Count, Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(string.Concat(lines))))[..Expected.Length]);
    }

    private static string Text(byte[]? bytes) => bytes is null ? "null" : Convert.ToHexString(bytes);
}
