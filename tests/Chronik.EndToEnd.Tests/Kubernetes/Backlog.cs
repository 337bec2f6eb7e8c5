using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Kubernetes;

/// <summary>Large records that a new or restarted node must copy before it is in sync.</summary>
internal sealed class Backlog(string brokers)
{
    public const string Topic = "backlog";

    private const int RecordBytes = 256 << 10;

    private int _acknowledged;

    public async Task WriteAsync(int mebibytes)
    {
        ProducerConfig config = new() { BootstrapServers = brokers, EnableIdempotence = true };
        using IProducer<int, byte[]> producer = new ProducerBuilder<int, byte[]>(config).SetLogHandler((_, _) => { }).Build();
        byte[] value = new byte[RecordBytes];
        int count = (mebibytes << 20) / RecordBytes;
        await Task.WhenAll(Enumerable.Range(_acknowledged, count).Select(number => producer.ProduceAsync(Topic, new()
        {
            Key = number,
            Value = value,
        }))).WaitAsync(Eventually.Timeout);
        _acknowledged += count;
    }

    /// <summary>Every acknowledged record must exist once.</summary>
    public Task CheckAsync(int partitions) => Task.Run(() =>
    {
        ConsumerConfig config = new() { BootstrapServers = brokers, GroupId = Topic, EnableAutoCommit = false, EnablePartitionEof = true };
        using IConsumer<int, Ignore> consumer = new ConsumerBuilder<int, Ignore>(config).SetLogHandler((_, _) => { }).Build();
        consumer.Assign(Enumerable.Range(0, partitions).Select(one => new TopicPartitionOffset(Topic, one, Offset.Beginning)));
        List<int> numbers = [];
        HashSet<int> ended = [];
        while (ended.Count < partitions)
        {
            ConsumeResult<int, Ignore> read = consumer.Consume(Eventually.Timeout) ?? throw new TimeoutException($"{Topic} has no end");
            if (read.IsPartitionEOF) ended.Add(read.Partition);
            else numbers.Add(read.Message.Key);
        }

        Assert.Equal(Enumerable.Range(0, _acknowledged), numbers.Order());
    });
}
