using Confluent.Kafka;

namespace Chronik.Testing.Tests;

public sealed class TimeTests
{
    [Fact]
    public async Task Records_are_deleted_when_their_retention_is_over()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await broker.CreateTopicAsync("orders", partitions: 1, ("retention.ms", "86400000"));
        for (int i = 0; i < 3; i++) await broker.ProduceAsync("orders", null, "x");
        await broker.CreateTopicAsync("hourly", partitions: 1, ("retention.ms", "3600000"));
        await broker.ProduceAsync("hourly", null, "x");
        using IConsumer<Ignore, string> consumer = new ConsumerBuilder<Ignore, string>(
            new ConsumerConfig { BootstrapServers = broker.BootstrapServers, GroupId = "test" }).Build();
        broker.AdvanceTime(TimeSpan.FromHours(23));
        await Eventually.TrueAsync(() => StartOf("hourly") == 1); // The broker has applied retention.
        Assert.Equal(0, StartOf("orders"));
        broker.AdvanceTime(TimeSpan.FromHours(2));
        await Eventually.TrueAsync(() => StartOf("orders") == 3);

        long StartOf(string topic) => consumer.QueryWatermarkOffsets(new TopicPartition(topic, 0), Eventually.Timeout).Low.Value;
    }

    [Fact]
    public async Task A_silent_member_loses_its_partitions_after_its_session_timeout()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await broker.CreateTopicAsync("orders");
        await broker.ProduceAsync("orders", null, "tea");
        IConsumer<Ignore, string> lost = new ConsumerBuilder<Ignore, string>(Config(broker, "lost")).Build();
        lost.Subscribe("orders");
        Assert.Equal("tea", lost.Consume(Eventually.Timeout).Message.Value);

        // It does not commit, and its next heartbeat is an hour away.
        using IConsumer<Ignore, string> next = new ConsumerBuilder<Ignore, string>(Config(broker, "next")).Build();
        next.Subscribe("orders");
        Assert.Null(next.Consume(TimeSpan.FromSeconds(2)));
        broker.AdvanceTime(TimeSpan.FromMinutes(31));
        Assert.Equal("tea", next.Consume(Eventually.Timeout).Message.Value);
        lost.Dispose();
    }

    [Fact]
    public async Task A_transaction_is_aborted_after_its_timeout()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await broker.CreateTopicAsync("orders");
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(new ProducerConfig
        {
            BootstrapServers = broker.BootstrapServers,
            TransactionalId = "shop",
            TransactionTimeoutMs = 600_000,
        }).Build();
        producer.InitTransactions(Eventually.Timeout);
        producer.BeginTransaction();
        await producer.ProduceAsync("orders", new Message<Null, string> { Value = "tea" });
        await broker.ProduceAsync("orders", null, "cups");
        ConsumerConfig config = Config(broker, "reader");
        config.IsolationLevel = IsolationLevel.ReadCommitted;
        using IConsumer<Ignore, string> consumer = new ConsumerBuilder<Ignore, string>(config).Build();
        consumer.Assign(new TopicPartitionOffset("orders", 0, Offset.Beginning));
        Assert.Null(consumer.Consume(TimeSpan.FromSeconds(1)));
        broker.AdvanceTime(TimeSpan.FromMinutes(11));
        Assert.Equal("cups", consumer.Consume(Eventually.Timeout).Message.Value);
        Assert.Throws<KafkaException>(() => producer.CommitTransaction(Eventually.Timeout));
    }

    private static ConsumerConfig Config(ChronikBroker broker, string client) => new()
    {
        BootstrapServers = broker.BootstrapServers,
        ClientId = client,
        GroupId = "billing",
        AutoOffsetReset = AutoOffsetReset.Earliest,
        EnableAutoCommit = false,
        SessionTimeoutMs = 1_800_000,
        HeartbeatIntervalMs = 1_700_000,
        MaxPollIntervalMs = 1_800_000,
    };
}
