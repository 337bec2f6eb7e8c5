using System.Collections.Concurrent;
using Chronik.Cli.Tests;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Client.Tests;

public sealed class SharedConnectionTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task Many_topics_share_a_few_connections()
    {
        using FaultyNetwork network = new(broker.Broker.BootstrapServers);
        await using ChronikClient client = new(network.Address, o => o.Timeout = Eventually.Timeout);
        string[] topics = [.. Enumerable.Range(0, 20).Select(i => $"tenant-{i}")];
        await Task.WhenAll(topics.Select(topic => broker.Broker.CreateTopicAsync(topic, 1, ("key.index", "on"))));

        await Task.WhenAll(topics.Select(topic => client.SendAsync(topic, topic, new() { Key = "k" })));
        foreach (string topic in topics) Assert.Equal(topic, (await client.GetAsync<string>(topic, "k"))!.Value);

        Assert.InRange(network.Accepted, 4, 5); // One is the reader's, and a busy machine may stall a write.
    }

    [Fact]
    public async Task A_stalled_topic_leaves_the_connection_of_the_others()
    {
        using FaultyNetwork network = new(broker.Broker.BootstrapServers);
        await using ChronikClient client = new(network.Address, o => o.Timeout = Eventually.Timeout);
        ConcurrentQueue<int> stalledOn = new();
        TaskCompletionSource<Fate> held = new();
        int healthyOn = 0;
        network.Decide = async request =>
        {
            if (request.Contains("healthy value")) healthyOn = request.Connection;
            if (!request.Contains("stalled value")) return Fate.Passed;
            stalledOn.Enqueue(request.Connection);
            if (stalledOn.Count > 1) return await held.Task;
            await Task.Delay(500);
            return Fate.Dropped;
        };

        Task stalled = client.SendAsync("stalled", "stalled value");
        await Eventually.TrueAsync(() => stalledOn.Count > 1);
        await client.SendAsync("healthy", "healthy value");

        Assert.Equal(2, stalledOn.Count);
        Assert.DoesNotContain(healthyOn, stalledOn);
        held.SetResult(Fate.Passed);
        await stalled;
    }

    [Fact]
    public async Task A_topic_that_waits_for_the_controller_delays_no_lookup_of_another()
    {
        using FaultyNetwork network = new(broker.Broker.BootstrapServers);
        await broker.Broker.CreateTopicAsync("known", 1, ("key.index", "on"));
        await using ChronikClient client = new(network.Address, o => o.Timeout = Eventually.Timeout);
        TaskCompletionSource<Fate> held = new();
        int asked = 0;
        network.Decide = request => request.Api == ApiKey.InitProducerId && ++asked == 1 ? held.Task : Task.FromResult(Fate.Passed);

        Task waiting = client.SendAsync("known", "x");
        await Eventually.TrueAsync(() => asked > 0);
        Assert.Null(await client.GetAsync<string>("known", "k"));

        Assert.Equal((1, false), (asked, waiting.IsCompleted));
        held.SetResult(Fate.Passed);
        await waiting;
    }

    [Fact]
    public async Task Overlapping_requests_get_their_own_answers_and_an_idle_connection_is_closed()
    {
        using FaultyNetwork network = new(broker.Broker.BootstrapServers);
        using SharedConnections shared = new(DialerOf(network), Eventually.Timeout) { MaxIdle = TimeSpan.FromMilliseconds(500) };
        using KafkaCluster cluster = new(shared.For(Traffic.Lookups), Eventually.Timeout, default) { RetriesFromStart = true };
        string[] names = [.. Enumerable.Range(0, 200).Select(i => $"missing-{i}")];

        MetadataResponse[] answers = await Task.WhenAll(names.Select(name => Task.Run(() => cluster.MetadataAsync([name]))));

        Assert.Equal(names, answers.Select(answer => answer.Topics[0].Name));
        await Eventually.TrueAsync(() => network.Open == 0);
        Assert.Single(await cluster.BrokerIdsAsync());
    }

    [Fact]
    public async Task A_broker_that_is_away_is_dialled_once_for_all_users_and_less_and_less_often()
    {
        using FaultyNetwork network = new(broker.Broker.BootstrapServers);
        using SharedConnections shared = new(DialerOf(network), Eventually.Timeout);
        network.Treat(_ => Fate.Dropped);
        int calls = 0;
        for (; network.Accepted < 4; calls++, await Task.Delay(1))
            await Assert.ThrowsAsync<ConnectionLostException>(() => shared.GetAsync(network.Address, Traffic.Writes, default).AsTask());

        Assert.True(calls > network.Accepted);
        Assert.InRange(RetryTimeout.BackoffAfter(failures: 1).TotalMilliseconds, 80, 120);
        Assert.InRange(RetryTimeout.BackoffAfter(failures: 100_000).TotalMilliseconds, 800, 1_200);
        Assert.True(Enumerable.Range(0, 10).Select(_ => RetryTimeout.BackoffAfter(failures: 5)).Distinct().Count() > 1);
        network.Treat(_ => Fate.Passed);
        await Eventually.TrueAsync(async () =>
            await Record.ExceptionAsync(() => shared.GetAsync(network.Address, Traffic.Writes, default).AsTask()) is null);
    }

    [Fact]
    public async Task A_silent_broker_loses_all_its_connections()
    {
        using FaultyNetwork network = new(broker.Broker.BootstrapServers);
        using SharedConnections shared = new(DialerOf(network), Eventually.Timeout);
        ClientConnection writes = await shared.GetAsync(network.Address, Traffic.Writes, default);
        ClientConnection lookups = await shared.GetAsync(network.Address, Traffic.Lookups, default);
        network.Decide = _ => new TaskCompletionSource<Fate>().Task;

        ApiVersionsRequest request = new();
        Task[] asked = [writes.AskAsync(request, version: 0, TimeSpan.FromMilliseconds(50)), writes.AskAsync(request, version: 0)];

        foreach (Task one in asked)
            Assert.Contains("no answer within", (await Assert.ThrowsAsync<ConnectionLostException>(() => one)).Message);
        Assert.Contains("no answer within", await lookups.Closed.WaitAsync(Eventually.Timeout));
    }

    private static ExternalDialer DialerOf(FaultyNetwork network) => new(network.Address, new ChronikClientOptions());
}
