using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Chronik.Cli.Tests;
using Chronik.Hosting;
using Chronik.Hosting.Tests;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Client.Tests;

/// <summary>A request that the client has given up arrives after later ones.</summary>
public sealed class FencingTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Theory]
    [InlineData("writes-lost", false)]
    [InlineData("all-lost", true)] // The send then fails while the client looks for a leader.
    public async Task A_failed_send_does_not_land_behind_a_later_one(string topic, bool losesLookups)
    {
        using FaultyNetwork network = new(broker.Broker.BootstrapServers);
        await broker.Broker.CreateTopicAsync(topic);
        await using ChronikClient client = new($"{network.Address};Timeout=00:00:01");
        await SendUntilWrittenAsync("1");

        network.Treat(request => request.Api switch
        {
            ApiKey.Produce => Fate.Late,
            _ => losesLookups && network.LateRequests > 0 ? Fate.Dropped : Fate.Passed,
        });
        await Eventually.TrueAsync(async () => await FailureOfAsync("late") is { MayBeWritten: true } && network.LateRequests > 0);
        network.Treat(_ => Fate.Passed);
        await SendUntilWrittenAsync("2");
        await network.DeliverLateAsync();

        string stored = await broker.OutputAsync($"consume {topic}");
        Assert.Equal(["1", "2"], stored.Split('\n', StringSplitOptions.RemoveEmptyEntries).Distinct());

        async Task<ChronikException?> FailureOfAsync(string value) =>
            (ChronikException?)await Record.ExceptionAsync(() => client.SendAsync(topic, value));

        // A busy machine may need more than the timeout.
        Task SendUntilWrittenAsync(string value) => Eventually.TrueAsync(async () => await FailureOfAsync(value) is null);
    }

    [Fact]
    public async Task The_write_of_a_stopped_actor_does_not_land_behind_that_of_its_successor()
    {
        using FaultyNetwork network = new(broker.Broker.BootstrapServers);
        await using RemoteApp app = await RemoteApp.StartAsync(akka => akka.WithRemoteChronik(network.Address, o => o.Topics["heir"] = 1));
        network.Treat(request => request.Contains("abandoned") ? Fate.Late : Fate.Passed);

        IActorRef first = app.System.ActorOf(ChronikProducer<string>.Props("heir"));
        first.Tell(new Produce<string>(Key: null, "abandoned"));
        await Eventually.TrueAsync(() => network.LateRequests > 0);
        await first.GracefulStop(Eventually.Timeout);
        IActorRef second = app.System.ActorOf(ChronikProducer<string>.Props("heir"));
        await second.Ask<Produced>(new Produce<string>(Key: null, "later"), Eventually.Timeout);
        await network.DeliverLateAsync();

        Assert.Equal("later\n", await broker.OutputAsync("consume heir"));
    }

    [Fact]
    public async Task A_writer_that_stops_during_its_first_lookup_does_not_wait_for_its_own_fences()
    {
        using FaultyNetwork network = new(broker.Broker.BootstrapServers);
        await broker.Broker.CreateTopicAsync("brief");
        await using ChronikClient client = new(network.Address);
        TopicWriter writer = new(client.Cluster, "brief", client.Cluster.Options.ForWriters);
        TaskCompletionSource<Task> stopping = new();
        network.Treat(request =>
        {
            if (request.Api == ApiKey.DescribeConfigs) stopping.TrySetResult(writer.DisposeAsync().AsTask());
            return Fate.Passed;
        });

        Task send = new AwaitedRecord("", new(), new(null), default).SendAsync("x", client.Values, writer, client.Cluster.TracesOf(""));

        await stopping.Task.Unwrap().WaitAsync(Eventually.Timeout);
        Assert.False((await Assert.ThrowsAsync<ChronikException>(() => send)).MayBeWritten);
    }

    [Fact]
    public async Task A_write_that_was_given_up_resets_its_connection()
    {
        using TcpListener silent = new(IPAddress.Loopback, 0);
        silent.Start();
        BrokerSocket socket = new("test");
        (Stream stream, _) = await socket.OpenAsync($"{silent.LocalEndpoint}", Eventually.Timeout, default);
        using Socket accepted = await silent.AcceptSocketAsync();
        using ClientConnection connection =
            new("silent", "test", stream, stream, TimeSpan.FromMilliseconds(50), default) { DropUnsent = socket.DropUnsent };

        byte[] versions = [0, 0, 0, 16, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 8, 0, 8]; // One API: Produce 8.
        await accepted.SendAsync(versions);
        await connection.GreetAsync(Eventually.Timeout);

        // The request is larger than the buffers of both sockets.
        ProduceRequest.PartitionProduceData large = new() { Records = new MemoryRecords(new byte[64 << 20]) };
        ProduceRequest request = new() { TopicData = [new() { Name = "t", PartitionData = [large] }] };
        await Assert.ThrowsAsync<ConnectionLostException>(() => connection.AskAsync(request, version: 8));

        await using NetworkStream received = new(accepted);
        await Assert.ThrowsAsync<IOException>(() => received.CopyToAsync(Stream.Null));
    }
}
