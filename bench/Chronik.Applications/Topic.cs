using Chronik.Client;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Chronik.Applications;

/// <summary>The topic of one load. It counts what is written, to compare that with what a reader gets.</summary>
internal sealed class Topic(Brokers brokers, string name)
{
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private long _written;
    private long _writtenBytes;
    private long _read;
    private long _readBytes;
    private long _nextOffset;

    public string Name => name;

    public TopicPartition Partition { get; } = new(name, 0);

    public long Unread => _written - _read;

    public static async Task<Topic> CreateAsync(Brokers brokers, string name)
    {
        using IAdminClient admin = new AdminClientBuilder(Configure(new AdminClientConfig(), brokers)).Build();
        TopicSpecification topic = new() { Name = name, NumPartitions = 1, ReplicationFactor = (short)brokers.Pids.Length };
        await admin.CreateTopicsAsync([topic]);
        return new Topic(brokers, name);
    }

    public IProducer<Null, byte[]> Producer(ProducerConfig config)
    {
        config.EnableIdempotence = true;
        config.MessageTimeoutMs = (int)Patience.TotalMilliseconds;
        return new ProducerBuilder<Null, byte[]>(Configure(config, brokers)).Build();
    }

    public ChronikClient Client(string? codec = null) => new(brokers.Address, options =>
    {
        (options.Timeout, options.Compression) = (Patience, codec);
        (options.Tls, options.CaFile) = (brokers.CaFile is not null, brokers.CaFile);
    });

    public IConsumer<Null, byte[]> Consumer(ConsumerConfig config) => Consumer<Null>(config);

    public IConsumer<TKey, byte[]> Consumer<TKey>(ConsumerConfig config)
    {
        config.GroupId = name;
        config.EnableAutoCommit = false;
        config.AutoOffsetReset = AutoOffsetReset.Earliest;
        config.IsolationLevel = IsolationLevel.ReadCommitted;
        return new ConsumerBuilder<TKey, byte[]>(Configure(config, brokers)).Build();
    }

    /// <summary>Returns the bytes of the records. Only the last one is awaited; a reader would miss any other that failed.</summary>
    public async Task<int> WriteAsync(IProducer<Null, byte[]> producer, int records)
    {
        int bytes = 0;
        for (int left = records; left > 0; left--)
        {
            Message<Null, byte[]> message = new() { Value = Orders.At(Interlocked.Increment(ref _written)) };
            bytes += message.Value.Length;
            if (left > 1) producer.Produce(Partition, message);
            else await producer.ProduceAsync(Partition, message);
        }

        Interlocked.Add(ref _writtenBytes, bytes);
        return bytes;
    }

    /// <summary>Returns the bytes of the record.</summary>
    public async Task<int> SendAsync(ChronikClient client)
    {
        byte[] value = Orders.At(Interlocked.Increment(ref _written));
        await client.SendAsync(name, value);
        Interlocked.Add(ref _writtenBytes, value.Length);
        return value.Length;
    }

    public ConsumeResult<Null, byte[]> Read(IConsumer<Null, byte[]> consumer)
    {
        ConsumeResult<Null, byte[]> result = consumer.Consume(Patience) ?? throw Mismatch();
        if (result.IsPartitionEOF) return result;
        _read++;
        _readBytes += result.Message.Value.Length;
        _nextOffset = result.Offset + 1;
        return result;
    }

    /// <summary>Reads what is new. The reader exists only meanwhile, so that its fetches cost the brokers nothing in a turn.</summary>
    public void Check()
    {
        using IConsumer<Null, byte[]> consumer =
            Consumer(new() { EnablePartitionEof = true, CheckCrcs = true, FetchWaitMaxMs = 5, FetchQueueBackoffMs = 5 });
        consumer.Assign(new TopicPartitionOffset(Partition, _nextOffset));

        // The end may come too early, because a transaction becomes visible a moment after its commit.
        bool isComplete = false;
        while (!isComplete) isComplete = Read(consumer).IsPartitionEOF && Unread <= 0;
        if (Unread != 0 || _readBytes != _writtenBytes) throw Mismatch();
    }

    private static ClientConfig Configure(ClientConfig config, Brokers brokers)
    {
        config.BootstrapServers = brokers.Address;
        if (brokers.CaFile is not null) (config.SecurityProtocol, config.SslCaLocation) = (SecurityProtocol.Ssl, brokers.CaFile);
        config.Set("log_level", "3"); // Errors only: a new cluster causes warnings until its coordinators are ready.
        return config;
    }

    private InvalidDataException Mismatch() =>
        new($"{name}: wrote {_written} records with {_writtenBytes} bytes, but read {_read} with {_readBytes}");
}
