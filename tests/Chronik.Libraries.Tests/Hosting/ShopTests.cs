using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Akka.Actor;
using Chronik.Client;
using Chronik.Protocol.Messages;
using Chronik.Server.Configuration;
using Confluent.Kafka;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chronik.Hosting.Tests;

public sealed class ShopTests(ITestOutputHelper output) : IDisposable
{
    private readonly string _data = Directory.CreateTempSubdirectory("shop-").FullName;

    public void Dispose() => Directory.Delete(_data, recursive: true);

    [Fact]
    public async Task Actors_write_and_read_and_continue_after_a_restart()
    {
        await using (Shop shop = await Shop.OpenAsync(_data))
        {
            HealthReport health = await shop.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
            Assert.Equal(HealthStatus.Healthy, health.Entries["chronik"].Status);
            Produced[] written = await Task.WhenAll(Enumerable.Range(0, 100).Select(n => shop.OrderAsync("anna", new Order("tea", n))));
            Assert.Equal(Enumerable.Range(0, 100), written.Select(one => (int)one.Offset));
            for (int n = 0; n < 100; n++)
            {
                Received<Order> got = Assert.IsType<Received<Order>>(await shop.NextAsync());
                Assert.Equal(new Received<Order>("orders", written[0].Partition, n, "anna", new Order("tea", n)), got);
            }
        }

        await using Shop next = await Shop.OpenAsync(_data);
        await next.OrderAsync("anna", null);
        Assert.Equal(100, Assert.IsType<Received<Order>>(await next.NextAsync()).Offset);
        foreach (string line in next.Log.Lines) output.WriteLine(line);
        Assert.DoesNotContain(next.Log.Lines, line => line.StartsWith("Error", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Actors_use_a_broker_that_has_only_a_listener_with_logins()
    {
        await using Shop shop = await Shop.OpenAsync(_data, o =>
            (o.Port, o.Settings["chronik.kafka.listeners"]) = (null, "[\"SASL_PLAINTEXT://127.0.0.1:0\"]"));
        await shop.OrderAsync("anna", new Order("tea", 1));
        Assert.Equal("anna", Assert.IsType<Received<Order>>(await shop.NextAsync()).Key);
    }

    [Fact]
    public async Task Aborted_records_are_skipped_and_invalid_ones_reported()
    {
        await using Shop shop = await Shop.OpenAsync(_data, o => o.Settings["chronik.broker.transaction.state.log.num.partitions"] = "1");
        using (IProducer<Null, string> producer = new ProducerBuilder<Null, string>(
            new ProducerConfig { BootstrapServers = shop.Servers, TransactionalId = "shop" }).Build())
        {
            producer.InitTransactions(Eventually.Timeout);
            foreach (string goods in (string[])["nothing", "cups", "nothing", "milk"])
            {
                producer.BeginTransaction();
                producer.Produce(new TopicPartition("orders", 0), new Message<Null, string> { Value = $$"""{"goods":"{{goods}}"}""" });
                producer.Flush(Eventually.Timeout);
                if (goods == "nothing") producer.AbortTransaction();
                else producer.CommitTransaction();
            }

            producer.BeginTransaction();
            producer.Produce(new TopicPartition("orders", 0), new Message<Null, string> { Value = "no order" });
            producer.CommitTransaction();
        }

        Assert.Equal("cups", Assert.IsType<Received<Order>>(await shop.NextAsync()).Value?.Goods);
        Assert.Equal("milk", Assert.IsType<Received<Order>>(await shop.NextAsync()).Value?.Goods);
        Assert.Equal("no order"u8.ToArray(), Assert.IsType<Unreadable>(await shop.NextAsync()).Value.ToArray());
    }

    [Fact]
    public async Task A_new_group_begins_with_the_oldest_record_that_was_not_deleted()
    {
        await using Shop shop = await Shop.OpenAsync(_data);
        for (int n = 0; n < 3; n++)
        {
            await shop.OrderAsync("anna", new Order("tea", n));
            Assert.Equal(n, Assert.IsType<Received<Order>>(await shop.NextAsync()).Offset);
        }

        int partition = (await shop.OrderAsync("anna", new Order("tea", 3))).Partition;
        await shop.NextAsync();
        using (IAdminClient admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = shop.Servers }).Build())
            await admin.DeleteRecordsAsync([new TopicPartitionOffset("orders", partition, 2)]);
        shop.Subscribe("audit");
        Assert.Equal(2, Assert.IsType<Received<Order>>(await shop.NextAsync()).Offset);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Subscriptions_and_Kafka_clients_share_the_partitions_of_a_group()
    {
        await using Shop shop = await Shop.OpenAsync(_data);
        using IConsumer<string, string> client = new ConsumerBuilder<string, string>(new ConsumerConfig
        {
            BootstrapServers = shop.Servers,
            GroupId = "billing",
            PartitionAssignmentStrategy = PartitionAssignmentStrategy.Range,
            AutoOffsetReset = AutoOffsetReset.Earliest,
        }).Build();
        client.Subscribe("orders");
        await Eventually.TrueAsync(() =>
        {
            client.Consume(TimeSpan.Zero); // The client joins only while it polls.
            return client.Assignment.Count is 1 or 2; // With all three, the subscription has yet to join.
        });
        for (int n = 0; n < 20; n++) await shop.OrderAsync($"customer {n}", new Order("tea", n));
        long own = client.Assignment.Sum(partition => client.QueryWatermarkOffsets(partition, Eventually.Timeout).High.Value);
        Assert.InRange(own, 1, 19);
        List<int> got = [];
        while (got.Count < own)
            got.Add(JsonDocument.Parse(client.Consume(Eventually.Timeout).Message.Value).RootElement.GetProperty("count").GetInt32());
        while (got.Count < 20) got.Add(Assert.IsType<Received<Order>>(await shop.NextAsync()).Value!.Count);
        Assert.Equal(Enumerable.Range(0, 20), got.Order());
        client.Close();
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Brokers_beside_applications_form_a_cluster()
    {
        using Socket held = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        using Socket alsoHeld = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        string[] addresses = [.. new[] { held, alsoHeld }.Select(socket =>
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
            return socket.LocalEndPoint!.ToString()!;
        })];
        Shop[] shops = await Task.WhenAll(addresses.Select(OpenAsync));
        await using Shop first = shops[0];
        await using (shops[1]) await first.OrderAsync("customer", new Order("tea", 0));

        // Requests for the other node's partitions wait for it.
        Task<Produced[]> ordering = Task.WhenAll(
            Enumerable.Range(1, 19).Select(n => first.OrderAsync($"customer {n}", new Order("tea", n))));
        await using Shop second = await OpenAsync(addresses[1], 1);
        await ordering;
        HashSet<int> got = []; // When a partition moves to the second shop, the records since the last commit come again.
        while (got.Count < 20)
        {
            // The shop that has stopped may have taken and committed the first order.
            Shop next = await await Task.WhenAny(first.PeekAsync(), second.PeekAsync(), shops[1].PeekAsync());
            got.Add(Assert.IsType<Received<Order>>(await next.NextAsync()).Value!.Count);
        }

        Assert.Equal(Enumerable.Range(0, 20), got.Order());

        Task<Shop> OpenAsync(string address, int i) => Shop.OpenAsync(Path.Combine(_data, $"{i}"), o =>
        {
            o.NodeId = i + 1;
            o.ClusterAddress = address;
            foreach (string seed in addresses) o.Seeds.Add(seed);
        });
    }

    [Fact]
    public async Task Waiting_senders_are_told_when_the_broker_stops()
    {
        Task waiting;
        await using (Shop shop = await Shop.OpenAsync(_data))
        {
            IDialer dialer = IActorCluster.Of(shop.Services.GetRequiredService<ActorSystem>()).Dialer;
            ClientConnection connection = await dialer.OpenAsync(dialer.First.Single(), Timeout.InfiniteTimeSpan, CancellationToken.None);
            await connection.AskAsync(new ApiVersionsRequest(), version: 0);
            waiting = connection.AskAsync(new FetchRequest
            {
                MaxWaitMs = 600_000,
                MinBytes = 1,
                Topics = [new() { Topic = "orders", Partitions = [new() { Partition = 0, PartitionMaxBytes = 1000 }] }],
            }, version: 12);
        }

        await Assert.ThrowsAsync<ConnectionLostException>(() => waiting.WaitAsync(Eventually.Timeout));
    }

    [Fact]
    public async Task The_producer_names_each_failure_and_continues()
    {
        await using Shop shop = await Shop.OpenAsync(_data);
        ActorSystem system = shop.Services.GetRequiredService<ActorSystem>();
        Assert.Equal(0, (await shop.OrderAsync("anna", new Order("tea", 1))).Offset);
        Exception large = await Assert.ThrowsAsync<InvalidOperationException>(() => shop.OrderAsync("anna", new(new('x', 2000), 2)));
        Assert.Contains("MessageTooLarge", large.Message, StringComparison.Ordinal);
        Assert.Equal(1, (await shop.OrderAsync("anna", null)).Offset);
        await shop.NextAsync();
        Assert.Null(Assert.IsType<Received<Order>>(await shop.NextAsync()).Value);

        IActorRef stray = system.ActorOf(ChronikProducer<string>.Props("nosuch"));
        Exception missing = await Assert.ThrowsAsync<InvalidOperationException>(
            () => stray.Ask<Produced>(new Produce<string>(null, "tea"), Eventually.Timeout));
        Assert.StartsWith("There is no topic nosuch", missing.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_broker_stops_after_the_cluster_and_later_records_fail_without_retries()
    {
        Produced? last = null;
        Exception? failure = null;
        await using (Shop shop = await Shop.OpenAsync(_data))
        {
            await shop.OrderAsync("anna", new Order("tea", 1));
            CoordinatedShutdown shutdown = CoordinatedShutdown.Get(shop.Services.GetRequiredService<ActorSystem>());
            shutdown.AddTask(CoordinatedShutdown.PhaseClusterShutdown, "last", async () =>
            {
                last = await shop.OrderAsync("anna", new Order("tea", 2));
                return global::Akka.Done.Instance;
            });
            shutdown.AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "late", async () =>
            {
                while (failure is null) failure = await Xunit.Record.ExceptionAsync(() => shop.OrderAsync("anna", new Order("tea", 3)));
                return global::Akka.Done.Instance;
            });
        }

        Assert.Equal(1, last?.Offset);
        Assert.Contains("the broker has stopped", Assert.IsType<IOException>(failure).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Impossible_requests_say_what_to_do()
    {
        using TcpListener other = new(IPAddress.Loopback, 0);
        other.Start();
        int port = ((IPEndPoint)other.LocalEndpoint).Port;
        ChronikStartException refused = await Assert.ThrowsAsync<ChronikStartException>(() => Shop.OpenAsync(_data, o => o.Port = port));
        Assert.Contains("set Port to another port", refused.Message, StringComparison.Ordinal);

        await using Shop first = await Shop.OpenAsync(_data);
        refused = await Assert.ThrowsAsync<ChronikStartException>(() => Shop.OpenAsync(_data));
        Assert.Contains("Set Data to a folder that only this broker uses", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("chronik.kafka.listeners", "[\"127.0.0.1:9092\"]", "leave one of them out")]
    [InlineData("chronik.data", "elsewhere", "Set Data instead")]
    [InlineData("chronik.groups.max-sise", "1", "did you mean chronik.groups.max-size?")]
    public async Task Invalid_options_say_what_to_do(string key, string value, string advice)
    {
        ChronikStartException refused = await Assert.ThrowsAsync<ChronikStartException>(
            () => Shop.OpenAsync(_data, o => o.Settings[key] = value));
        Assert.Contains(advice, refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("21", -973932308)]
    [InlineData("foobar", -790332482)]
    [InlineData("a-little-bit-long-string", -985981536)]
    [InlineData("abc", 479470107)]
    public void Keys_are_hashed_as_Kafka_does(string key, int hash) =>
        Assert.Equal(hash, (int)Protocol.RecordBatches.Partitioner.Murmur2(System.Text.Encoding.UTF8.GetBytes(key)));
}
