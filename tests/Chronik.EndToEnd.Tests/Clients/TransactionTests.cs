using System.Globalization;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Clients;

[Collection(BrokerCollection.Name)]
[Trait("Tier", "2")]
public sealed class TransactionTests(BrokerFixture broker)
{
    private readonly string _topic = BrokerFixture.NewName("transactions");

    [Fact]
    public void Only_committed_records_and_offsets_are_read()
    {
        string group = BrokerFixture.NewName("group");
        using IConsumer<Ignore, string> consumer = Consumer(group);
        using (IProducer<Null, string> producer = Producer(_topic))
        {
            for (int i = 0; i < 30; i++)
            {
                producer.BeginTransaction();
                producer.Produce(_topic, Message(i));
                producer.Produce(_topic, Message(i));
                if (i % 3 == 1) producer.Flush(Eventually.Timeout);
                producer.SendOffsetsToTransaction(
                    [new TopicPartitionOffset(_topic, 0, i)], consumer.ConsumerGroupMetadata, Eventually.Timeout);
                if (i % 3 == 1) producer.AbortTransaction(Eventually.Timeout);
                else producer.CommitTransaction(Eventually.Timeout);
            }
        }

        Assert.Equal(29, consumer.Committed([new TopicPartition(_topic, 0)], Eventually.Timeout)[0].Offset.Value);
        consumer.Assign(new TopicPartitionOffset(_topic, 0, Offset.Beginning));
        IEnumerable<string> expected = Enumerable.Range(0, 30).Where(i => i % 3 != 1).SelectMany(i => new[] { $"{i}", $"{i}" });
        Assert.Equal(expected, Read(consumer, 40));
    }

    [Fact]
    public void A_second_producer_with_the_same_id_fences_the_first()
    {
        using IProducer<Null, string> first = Producer(_topic);
        first.BeginTransaction();
        first.Produce(_topic, Message(1));
        first.Flush(Eventually.Timeout);
        using IProducer<Null, string> second = Producer(_topic);
        Assert.ThrowsAny<KafkaException>(() => first.CommitTransaction(Eventually.Timeout));
        second.BeginTransaction();
        second.Produce(_topic, Message(2));
        second.CommitTransaction(Eventually.Timeout);
        using IConsumer<Ignore, string> consumer = Consumer(BrokerFixture.NewName("group"));
        consumer.Assign(new TopicPartitionOffset(_topic, 0, Offset.Beginning));
        Assert.Equal(["2"], Read(consumer, 1));
    }

    [ClientFact(Client.KafkaJs)]
    public Task Kafkajs_commits_and_aborts() => Shell.RunAsync(
        "node", [Path.Combine(AppContext.BaseDirectory, "Scripts", "kafkajs_transactions.js"), broker.Bootstrap, _topic]);

    [ClientFact(Client.Java)]
    public async Task Kafkas_own_tools_show_transactions_and_committed_records()
    {
        using IProducer<Null, string> producer = Producer(_topic);
        producer.BeginTransaction();
        producer.Produce(_topic, Message(1));
        producer.CommitTransaction(Eventually.Timeout);
        producer.BeginTransaction();
        producer.Produce(_topic, Message(2));
        producer.Flush(Eventually.Timeout);
        Assert.Matches($@"{_topic}\s+\d+\s+\d+\s+Ongoing", await ToolAsync("TransactionsCommand", "list"));
        string described = await ToolAsync("TransactionsCommand", "describe-producers", "--topic", _topic, "--partition", "0");
        Assert.Matches(@"\s2\s*$", described.TrimEnd('\n')); // The start of the open transaction: after a record and its marker.
        string hanging = await ToolAsync("TransactionsCommand", "find-hanging", "--broker-id", "1");
        Assert.DoesNotContain(_topic, hanging, StringComparison.Ordinal);
        producer.AbortTransaction(Eventually.Timeout);
        Assert.Matches($@"{_topic}\s+\d+\s+\d+\s+CompleteAbort", await ToolAsync("TransactionsCommand", "list"));
        producer.BeginTransaction();
        producer.Produce(_topic, Message(3));
        producer.CommitTransaction(Eventually.Timeout);
        string read = await ToolAsync(
            "consumer.ConsoleConsumer", "--topic", _topic, "--from-beginning", "--isolation-level", "read_committed",
            "--max-messages", "2", "--timeout-ms", "30000");
        Assert.StartsWith("1\n3\n", read, StringComparison.Ordinal); // The rest is the tool's own output.
    }

    private static Message<Null, string> Message(int i) => new() { Value = i.ToString(CultureInfo.InvariantCulture) };

    private static List<string> Read(IConsumer<Ignore, string> consumer, int count)
    {
        List<string> values = [];
        while (values.Count < count && consumer.Consume(Eventually.Timeout) is { } result)
            if (!result.IsPartitionEOF) values.Add(result.Message.Value);
        return values;
    }

    private Task<string> ToolAsync(string tool, params string[] arguments)
    {
        string[] to = ["--bootstrap-server", broker.Bootstrap];
        string[] all = tool == "TransactionsCommand" ? [.. to, .. arguments] : [.. arguments, .. to];
        return Shell.RunAsync("java", [.. Installed.JavaOptions, $"org.apache.kafka.tools.{tool}", .. all]);
    }

    private IProducer<Null, string> Producer(string id)
    {
        // A transaction stays open while three of Kafka's tools run. On a busy machine, that takes longer than the default minute.
        ProducerConfig config =
            new() { BootstrapServers = broker.Bootstrap, TransactionalId = id, LingerMs = 1, TransactionTimeoutMs = 900_000 };
        IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config).Build();
        producer.InitTransactions(Eventually.Timeout);
        return producer;
    }

    private IConsumer<Ignore, string> Consumer(string group) => new ConsumerBuilder<Ignore, string>(new ConsumerConfig
    {
        BootstrapServers = broker.Bootstrap,
        GroupId = group,
        IsolationLevel = IsolationLevel.ReadCommitted,
        EnableAutoCommit = false,
    }).Build();
}
