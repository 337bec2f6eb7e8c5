using Chronik.Cli.Tests;
using Chronik.Protocol;

namespace Chronik.Client.Tests;

/// <summary>The time and the memory of sends that have to wait.</summary>
public sealed class SendLimitTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task Sends_behind_a_silent_request_end_without_waiting_for_it()
    {
        using FaultyNetwork network = new(broker.Broker.BootstrapServers);
        await broker.Broker.CreateTopicAsync("silent", 1, ("max.message.bytes", "1000"));
        await using ChronikClient client = new(network.Address, o => o.Timeout = Eventually.Timeout);
        await using TopicWriter writer = HastyWriter(client, "silent", TimeSpan.FromSeconds(2));
        await WarmUpAsync(client, writer);

        // The first attempt fails, and the second one gets no answer.
        int attempts = 0;
        network.Decide = request => request.Api != ApiKey.Produce ? Task.FromResult(Fate.Passed)
            : ++attempts == 1 ? Task.FromResult(Fate.Dropped) : new TaskCompletionSource<Fate>().Task;
        Task front = SendAsync(client, writer);
        ChronikException failure = await Assert.ThrowsAsync<ChronikException>(() => SendAsync(client, writer));

        Assert.Equal((true, false), (failure.IsTransient, failure.MayBeWritten));
        Assert.False(attempts > 1 && front.IsCompleted);
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_backlog_that_shrinks_may_last_longer_than_the_timeout_and_survives_a_failure()
    {
        using FaultyNetwork network = new(broker.Broker.BootstrapServers);
        await broker.Broker.CreateTopicAsync("backlog", 1, ("max.message.bytes", "1000"));
        await using ChronikClient client = new(network.Address, o => o.Timeout = Eventually.Timeout);
        await using TopicWriter writer = HastyWriter(client, "backlog", TimeSpan.FromSeconds(4));
        await WarmUpAsync(client, writer);
        int writes = 0;
        network.Decide = async request =>
        {
            if (request.Api != ApiKey.Produce) return Fate.Passed;
            await Task.Delay(250);
            return ++writes == 18 ? Fate.Dropped : Fate.Passed;
        };

        RecordPosition[] written = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => SendAsync(client, writer)));

        Assert.Equal(19, written[^1].Offset - written[0].Offset);
    }

    [Fact]
    public async Task Cancelled_sends_free_their_memory_while_the_broker_is_away()
    {
        using FaultyNetwork network = new(broker.Broker.BootstrapServers);
        network.Treat(_ => Fate.Dropped);
        await using ChronikClient client = new(network.Address, o => o.Timeout = TimeSpan.FromHours(1));
        using CancellationTokenSource cancel = new();
        Task patient = client.SendAsync("away", "first");
        Task impatient = Task.WhenAll(Enumerable.Range(0, 100).Select(_ => client.SendAsync("away", new byte[10_000], null, cancel.Token)));
        Assert.True(client.Cluster.Shared.Buffer.Used > 1_000_000);

        await cancel.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => impatient);
        await Eventually.TrueAsync(() => client.Cluster.Shared.Buffer.Used < 10_000);
        network.Treat(_ => Fate.Passed);
        await patient;
        Assert.Equal(0, client.Cluster.Shared.Buffer.Used);
        Assert.Equal("first\n", await broker.OutputAsync("consume away"));
    }

    [Fact]
    public async Task A_stalled_topic_is_refused_at_the_limit_and_leaves_room_for_others()
    {
        using FaultyNetwork network = new(broker.Broker.BootstrapServers);
        network.Treat(_ => Fate.Dropped);
        await using ChronikClient client = new($"{network.Address};MaxBufferedBytes=100000;Timeout=01:00:00");

        Task[] stalled = [.. Enumerable.Range(0, 10).Select(_ => client.SendAsync("large", new byte[10_000]))];
        Task other = client.SendAsync("small", new byte[10_000]);

        Assert.Equal(3, stalled.Count(send => send.IsFaulted));
        ChronikException full = await Assert.ThrowsAsync<ChronikException>(() => stalled[^1]);
        ChronikException huge = await Assert.ThrowsAsync<ChronikException>(() => client.SendAsync("small", new byte[80_000]));
        Assert.Contains("MaxBufferedBytes = 100000", full.Message);
        Assert.Equal((true, false, false), (full.IsTransient, full.MayBeWritten, huge.IsTransient));
        network.Treat(_ => Fate.Passed);
        await Task.WhenAll([other, .. stalled[..7]]);
        await client.SendAsync("large", new byte[10_000]);
    }

    // A client with such a timeout would also give up on a silent broker sooner.
    private static TopicWriter HastyWriter(ChronikClient client, string topic, TimeSpan timeout) =>
        new(client.Cluster, topic, client.Cluster.Options.ForWriters with { DeliveryTimeout = timeout });

    private static Task WarmUpAsync(ChronikClient client, TopicWriter writer) =>
        Eventually.TrueAsync(async () => await Record.ExceptionAsync(() => SendAsync(client, writer)) is null);

    /// <summary>Each of these records needs a batch of its own.</summary>
    private static Task<RecordPosition> SendAsync(ChronikClient client, TopicWriter writer) =>
        new AwaitedRecord("", new(), new(null), default).SendAsync(new byte[600], client.Values, writer, client.Cluster.TracesOf(""));
}
