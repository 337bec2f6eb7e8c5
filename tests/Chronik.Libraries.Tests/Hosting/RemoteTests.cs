using System.Text.Json;
using Akka.Serialization;
using Akka.Streams.Dsl;
using Chronik.Server.Configuration;
using Chronik.Testing;

namespace Chronik.Hosting.Tests;

[Collection(nameof(RemoteApplications))]
public sealed class RemoteTests(RemoteFixture remote)
{
    private static readonly Order Tea = new("tea", 1);

    [Fact]
    public async Task Headers_timestamps_and_typed_keys_arrive()
    {
        await using RemoteApp app = await remote.StartAsync("typed");
        Produce<int, Order> sent = new(42, Tea)
        {
            Headers = [RecordHeader.Of("id", "ä"), new("id", null), new("empty", [])],
            Timestamp = DateTimeOffset.FromUnixTimeSeconds(DateTimeOffset.UtcNow.ToUnixTimeSeconds() - 60),
        };
        await Assert.ThrowsAsync<InvalidOperationException>(() => app.WriteAsync(sent with { Timestamp = DateTimeOffset.MinValue }));
        await Assert.ThrowsAsync<InvalidOperationException>(() => app.WriteAsync(sent with { Headers = [new(null!, [])] }));
        await app.WriteAsync(AsAkkaRemoteSends(sent));
        await app.WriteAsync(new Produce<Order>(null, Tea));
        app.Subscribe(ChronikSubscription.Props<int, Order>("typed", "typed"));
        Received<int, Order> got = AsAkkaRemoteSends(await app.NextAsync<Received<int, Order>>());
        Assert.Equal((42, Tea, sent.Timestamp), (got.Key, got.Value, got.Timestamp));
        Assert.Equal(sent.Headers, got.Headers);
        Assert.Contains("no key", (await app.NextAsync<Unreadable>()).Reason, StringComparison.Ordinal);

        T AsAkkaRemoteSends<T>(T message)
        {
            Serializer serializer = app.System.Serialization.FindSerializerFor(message);
            return serializer.FromBinary<T>(serializer.ToBinary(message));
        }
    }

    [Fact]
    public async Task The_application_chooses_the_format()
    {
        JsonSerializerOptions json = new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseUpper };
        await using RemoteApp app = await remote.StartAsync("own", akka => akka.WithChronikJson(json).WithChronikSerializer(new OneByte()));
        await app.WriteAsync(new Produce<int, Order>('A', Tea));
        _ = ChronikSource.Create<string>("own", "text").RunForeach(one => app.Add(one.Record), app.System);
        Assert.Equal(new("own", 0, 0, "A", """{"GOODS":"tea","COUNT":1}"""), await app.NextAsync<Received<string>>());
        _ = ChronikSource.Create<int, Order>("own", "own").RunForeach(one => app.Add(one.Record), app.System);
        Assert.Equal(new("own", 0, 0, 'A', Tea), await app.NextAsync<Received<int, Order>>());
    }

    [Fact]
    public async Task Wrong_security_options_stop_the_start_with_their_cause()
    {
        await AssertRefusedAsync(o => o.Password = "guess", "refuses the login");
        await AssertRefusedAsync(o => o.CaPem = null, "no TLS");
        await AssertRefusedAsync(o => o.CaPem = "ca.pem", "has no certificate");
        await AssertRefusedAsync(o => o.Tls = false, "need Tls");
        await AssertRefusedAsync(o => o.User = null, "both User and Password");

        async Task AssertRefusedAsync(Action<RemoteChronikOptions> change, string cause)
        {
            Exception refused = await Assert.ThrowsAsync<ChronikStartException>(() => remote.StartAsync("refused", change: change));
            Assert.Contains(cause, refused.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task Each_record_arrives_once_while_each_node_is_lost_in_turn()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync();
        await cluster.CreateTopicAsync("orders", partitions: 3);
        string first = cluster.BootstrapServers.Split(',')[0];
        await using RemoteApp app = await RemoteApp.StartAsync(akka => akka.WithRemoteChronik(first).WithChronikProducer<Order>("orders"));
        app.Subscribe(ChronikSubscription.Props<Order>("orders", "billing"));
        await ExchangeAsync(0);
        for (int node = 1; node <= 3; node++)
        {
            await cluster.LoseNodeAsync(node);
            await ExchangeAsync(node * 100);
            await cluster.BringBackAsync(node);
        }

        async Task ExchangeAsync(int from)
        {
            int[] sent = [.. Enumerable.Range(from, 30)];
            await Task.WhenAll(sent.Select(n => app.WriteAsync(new Produce<Order>($"{n}", new Order("tea", n)))));
            List<int> got = [];
            while (got.Count < sent.Length) got.Add((await app.NextAsync<Received<Order>>()).Value!.Count);
            Assert.Equal(sent, got.Order());
        }
    }

    private sealed class OneByte : IRecordSerializer<int>
    {
        public byte[] Serialize(int value) => [(byte)value];

        public int Deserialize(ReadOnlySpan<byte> bytes) => bytes[0];
    }
}

[CollectionDefinition(nameof(RemoteApplications))]
public sealed class RemoteApplications : ICollectionFixture<RemoteFixture>;
