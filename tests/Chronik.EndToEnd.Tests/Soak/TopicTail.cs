using Chronik.EndToEnd.Tests.Clusters;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>Reads the committed records of a topic from its beginning.</summary>
internal sealed class TopicTail : IDisposable
{
    private readonly IConsumer<string, byte[]> _consumer;
    private readonly HashSet<int> _ended = [];

    /// <param name="start">By default offset 0, so that deleted records are an error.</param>
    public TopicTail(string brokers, string topic, int partitions = 1, Offset start = default)
    {
        _consumer = new ConsumerBuilder<string, byte[]>(new ConsumerConfig
        {
            BootstrapServers = brokers,
            GroupId = "tails",
            EnableAutoCommit = false,
            EnablePartitionEof = true,
            AutoOffsetReset = AutoOffsetReset.Error,
            ReconnectBackoffMaxMs = 1_000,
        }).SetLogHandler((_, _) => { }).Build();
        _consumer.Assign(Enumerable.Range(0, partitions).Select(partition => new TopicPartitionOffset(topic, partition, start)));
    }

    public static async Task<List<ConsumeResult<string, byte[]>>> ReadAllAsync(
        string brokers, string topic, int partitions = 1, Offset start = default)
    {
        using TopicTail tail = new(brokers, topic, partitions, start);
        List<ConsumeResult<string, byte[]>> records = [];
        await Eventually.TrueAsync(() =>
        {
            records.AddRange(tail.Take());
            return tail._ended.Count == partitions;
        }, $"{topic} is read to its end");
        return records;
    }

    /// <summary>The records that have arrived since the last call.</summary>
    public List<ConsumeResult<string, byte[]>> Take()
    {
        List<ConsumeResult<string, byte[]>> records = [];
        while (_consumer.Consume(0) is { } result)
        {
            if (result.IsPartitionEOF) _ended.Add(result.Partition);
            else records.Add(result);
        }

        return records;
    }

    public void Dispose() => BackgroundDisposal.Start(_consumer);
}
