using System.Net;
using System.Net.Sockets;
using Chronik.Server.Configuration;
using Confluent.Kafka;

namespace Chronik.Testing.Tests;

public sealed class BrokerTests(ITestOutputHelper output)
{
    [Fact]
    public async Task A_client_writes_and_reads_and_the_broker_lists_its_requests()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync(o => o.Log = output.WriteLine);
        await broker.CreateTopicAsync("orders", partitions: 3, ("retention.ms", "3600000"));
        using (IProducer<string, string> producer = new ProducerBuilder<string, string>(new ProducerConfig
        {
            BootstrapServers = broker.BootstrapServers,
            ClientId = "shop",
        }).Build())
        {
            await producer.ProduceAsync(new TopicPartition("orders", 1), new Message<string, string> { Key = "anna", Value = "tea" });
        }

        Assert.Equal(1, await broker.ProduceAsync("orders", "anna", "cups", partition: 1));
        using (IConsumer<string, string> consumer = new ConsumerBuilder<string, string>(new ConsumerConfig
        {
            BootstrapServers = broker.BootstrapServers,
            GroupId = "billing",
            AutoOffsetReset = AutoOffsetReset.Earliest,
        }).Build())
        {
            consumer.Subscribe("orders");
            Assert.Equal("tea", consumer.Consume(Eventually.Timeout).Message.Value);
            Assert.Equal("cups", consumer.Consume(Eventually.Timeout).Message.Value);
            consumer.Close();
        }

        foreach (BrokerRequest request in broker.Requests) output.WriteLine(request.ToString());
        Assert.Contains(broker.Requests, request => request is { Api: "Produce", ClientId: "shop", Errors: [] });
    }

    [Fact]
    public async Task Errors_of_answers_are_named()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        InvalidOperationException refused =
            await Assert.ThrowsAsync<InvalidOperationException>(() => broker.ProduceAsync("missing", null, "x"));
        Assert.Contains("CreateTopicAsync", refused.Message, StringComparison.Ordinal);
        Assert.Equal("Produce v9 from test: UnknownTopicOrPartition", Assert.Single(broker.Requests).ToString());
        await broker.CreateTopicAsync("once");
        refused = await Assert.ThrowsAsync<InvalidOperationException>(() => broker.CreateTopicAsync("once"));
        Assert.Contains("TopicAlreadyExists", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Brokers_in_one_process_are_independent()
    {
        ChronikBroker[] brokers = await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => ChronikBroker.StartAsync()));
        Assert.Equal(8, brokers.Select(broker => broker.BootstrapServers).Distinct().Count());
        foreach (ChronikBroker broker in brokers)
        {
            await broker.CreateTopicAsync("orders");
            Assert.Equal(0, await broker.ProduceAsync("orders", null, "first"));
        }

        foreach (ChronikBroker broker in brokers) await broker.DisposeAsync();
    }

    [Fact]
    public async Task A_port_in_use_says_what_to_do()
    {
        using TcpListener other = new(IPAddress.Loopback, 0);
        other.Start();
        int port = ((IPEndPoint)other.LocalEndpoint).Port;
        ChronikStartException refused = await Assert.ThrowsAsync<ChronikStartException>(() => ChronikBroker.StartAsync(o => o.Port = port));
        Assert.StartsWith($"Port {port} is not available: leave Port at 0", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("chronik.kafka.listeners", "[\"127.0.0.1:9092\"]", "set Port instead")]
    [InlineData("chronik.groups.session-timeout-min", "1 h", "must not be above chronik.groups.session-timeout-max")]
    [InlineData("chronik.groups.max-sise", "1", "did you mean chronik.groups.max-size?")]
    public async Task Invalid_settings_say_what_to_do(string key, string value, string advice)
    {
        ChronikStartException refused =
            await Assert.ThrowsAsync<ChronikStartException>(() => ChronikBroker.StartAsync(o => o.Settings[key] = value));
        Assert.Contains(advice, refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_send_that_loses_its_broker_says_what_to_do()
    {
        ChronikBroker broker = await ChronikBroker.StartAsync();
        await broker.CreateTopicAsync("orders");
        Task sends = Task.Run(async () =>
        {
            while (true) await broker.ProduceAsync("orders", null, "x");
        });
        await Eventually.TrueAsync(() => broker.Requests.Count >= 3);
        await broker.DisposeAsync();
        ObjectDisposedException lost = await Assert.ThrowsAsync<ObjectDisposedException>(() => sends.WaitAsync(Eventually.Timeout));
        Assert.Contains("await every send", lost.Message, StringComparison.Ordinal);
    }
}
