using System.Diagnostics;
using System.Diagnostics.Metrics;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Gateway.Tests;

/// <summary>All clients here are the user ANONYMOUS with the client id "test".</summary>
public sealed class QuotaTests
{
    private const double MegabytePerSecond = 1_000_000;

    internal static readonly QuotaEntity Anonymous = new("ANONYMOUS");

    /// <summary>Each connection sends its next request as soon as its pause is over. The clock jumps there.</summary>
    [Theory]
    [InlineData(ApiKey.Produce, 1)]
    [InlineData(ApiKey.Produce, 4)]
    [InlineData(ApiKey.Fetch, 4)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    internal async Task Connections_of_one_user_share_its_bytes_per_second(ApiKey api, int connections)
    {
        const int SecondsBefore = 20; // At the start, clients may use what they have saved.
        const int Seconds = 60;
        FakeTimeProvider clock = new();
        await using GatewayHost host = await GatewayHost.StartAsync(time: clock);
        host.Node.CreateTopic("t");
        byte[] batch = KafkaClient.Batch(new string('x', 400_000));
        KafkaClient[] clients = [.. await Task.WhenAll(Enumerable.Range(0, connections).Select(_ => host.ConnectAsync()))];
        await clients[0].CallAsync(KafkaClient.Produce("t", batch), 9);
        Set(host, Anonymous, api == ApiKey.Produce ? QuotaKeys.ProducerByteRate : QuotaKeys.ConsumerByteRate, MegabytePerSecond);

        PriorityQueue<KafkaClient, long> next = new(clients.Select(client => (client, 0L)));
        long total = 0;
        while (next.TryDequeue(out KafkaClient? client, out long now) && now < 1000 * (SecondsBefore + Seconds))
        {
            clock.SetUtcNow(clock.Start.AddMilliseconds(now));
            (int bytes, int pause) = api == ApiKey.Produce ? await ProduceAsync(client) : await FetchAsync(client);
            if (now >= 1000 * SecondsBefore) total += bytes;
            next.Enqueue(client, now + pause + 1);
        }

        Assert.InRange(total / MegabytePerSecond / Seconds, 0.9, 1.1);
        foreach (KafkaClient client in clients) client.Dispose();

        async Task<(int Bytes, int Pause)> ProduceAsync(KafkaClient client) =>
            (batch.Length, (await client.CallAsync(KafkaClient.Produce("t", batch), 9)).ThrottleTimeMs);

        async Task<(int Bytes, int Pause)> FetchAsync(KafkaClient client)
        {
            FetchResponse response = await client.CallAsync(KafkaClient.Fetch("t", 0), 12);
            int bytes = response.Responses.Sum(topic => topic.Partitions.Sum(partition => partition.Records!.Length));
            Assert.True(bytes > 0 || response.ThrottleTimeMs > 0);
            return (bytes, response.ThrottleTimeMs);
        }
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task The_answer_leaves_at_once_and_the_next_request_waits_for_the_end_of_the_pause()
    {
        GatewayLimits limits = new() { MaxIdle = TimeSpan.FromSeconds(3) }; // A pause is longer, and does not count as idle.
        await using GatewayHost host = await GatewayHost.StartAsync(limits);
        host.Node.CreateTopic("t");
        Set(host, Anonymous, QuotaKeys.ProducerByteRate, 10_000);
        byte[] batch = KafkaClient.Batch(new string('x', 150_000));
        using KafkaClient client = await host.ConnectAsync();
        Stopwatch watch = Stopwatch.StartNew();
        int pause = (await client.CallAsync(KafkaClient.Produce("t", batch), 9)).ThrottleTimeMs;
        Assert.InRange(pause, 4_500, 5_500); // 50,000 bytes more than 10 s allow.
        await client.CallAsync(new MetadataRequest { Topics = [] }, 9);
        Assert.True(watch.ElapsedMilliseconds >= pause, $"answered after {watch.ElapsedMilliseconds} of {pause} ms");
    }

    [Fact]
    public async Task A_batch_for_a_schedule_also_counts_for_its_delivery()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(time: new FakeTimeProvider());
        host.Node.CreateTopic("t");
        host.Node.CreateTopic("later", 1, KeyValuePair.Create("schedule.target", (string?)"t"));
        Set(host, Anonymous, QuotaKeys.ProducerByteRate, 10_000);
        using KafkaClient client = await host.ConnectAsync();
        ProduceResponse answer = await client.CallAsync(KafkaClient.Produce("later", KafkaClient.Batch(new string('x', 75_000))), 9);
        Assert.InRange(answer.ThrottleTimeMs, 4_500, 5_500);
    }

    [Fact]
    public async Task A_changed_quota_holds_from_the_next_request_on_and_the_most_specific_one_counts()
    {
        FakeTimeProvider clock = new();
        await using GatewayHost host = await GatewayHost.StartAsync(time: clock);
        host.Node.CreateTopic("t");
        using KafkaClient client = await host.ConnectAsync();
        Assert.False(await IsThrottledAsync());
        Set(host, new(null, QuotaEntity.Default), QuotaKeys.ProducerByteRate, 1_000);
        Assert.True(await IsThrottledAsync());
        Set(host, new(null, "test"), QuotaKeys.ProducerByteRate, 1e9);
        Assert.False(await IsThrottledAsync());
        Set(host, new(QuotaEntity.Default), QuotaKeys.ProducerByteRate, 1_000);
        Assert.True(await IsThrottledAsync());
        Set(host, Anonymous, QuotaKeys.ProducerByteRate, 1e9);
        Assert.False(await IsThrottledAsync());
        Set(host, new("ANONYMOUS", "test"), QuotaKeys.ProducerByteRate, 1_000);
        Assert.True(await IsThrottledAsync());
        Set(host, new("ANONYMOUS", "test"), QuotaKeys.ProducerByteRate, null);
        Assert.False(await IsThrottledAsync());

        async Task<bool> IsThrottledAsync()
        {
            clock.Advance(TimeSpan.FromMilliseconds(1_000_000));
            return (await client.CallAsync(KafkaClient.Produce("t", KafkaClient.Batch(new string('x', 50_000))), 9)).ThrottleTimeMs > 0;
        }
    }

    [Fact]
    public async Task A_fetch_above_the_quota_keeps_its_session()
    {
        FakeTimeProvider clock = new();
        await using GatewayHost host = await GatewayHost.StartAsync(time: clock);
        host.Node.CreateTopic("t");
        using KafkaClient client = await host.ConnectAsync();
        await client.CallAsync(KafkaClient.Produce("t", KafkaClient.Batch(new string('x', 9_000))), 9);
        Set(host, Anonymous, QuotaKeys.ConsumerByteRate, 1_000);
        FetchRequest full = KafkaClient.Fetch("t", 0);
        full.SessionEpoch = 0;
        FetchResponse first = await client.CallAsync(full, 12);
        Assert.Equal((0, 1), (first.ThrottleTimeMs, first.Responses.Count));

        // Java's client asks for a new session after an answer without one.
        clock.Advance(TimeSpan.FromMilliseconds(1_000));
        FetchResponse refused = await client.CallAsync(full, 12);
        Assert.Equal((0, 0), (refused.SessionId, refused.Responses.Count));
        Assert.InRange(refused.ThrottleTimeMs, 7_000, 8_000);

        FetchRequest more = new() { SessionId = first.SessionId, SessionEpoch = 1, MinBytes = 1 };
        clock.Advance(TimeSpan.FromMilliseconds(refused.ThrottleTimeMs - 1_000));
        using KafkaClient other = await host.ConnectAsync();
        refused = await other.CallAsync(more, 12);
        Assert.Equal((first.SessionId, 0), (refused.SessionId, refused.Responses.Count));
        clock.Advance(TimeSpan.FromMilliseconds(refused.ThrottleTimeMs));
        more.SessionEpoch = 2;
        FetchResponse second = await other.CallAsync(more, 12);
        Assert.Equal((0, first.SessionId, 1), (second.ThrottleTimeMs, second.SessionId, second.Responses.Count));
    }

    [Fact]
    public async Task Changes_of_topics_above_the_quota_are_refused_or_wait()
    {
        FakeTimeProvider clock = new();
        await using GatewayHost host = await GatewayHost.StartAsync(time: clock);
        Set(host, Anonymous, QuotaKeys.ControllerMutationRate, 1);
        using KafkaClient client = await host.ConnectAsync();

        // The first is larger than 11 s allow, which overdraws the quota by 9 s.
        CreateTopicsResponse created = await client.CallAsync(Create(("a", 20), ("b", 1)), 7);
        Assert.Equal([0, (short)KafkaError.ThrottlingQuotaExceeded], created.Topics.Select(topic => topic.ErrorCode));
        Assert.Equal(9_000, created.ThrottleTimeMs);
        Assert.False(host.Node.Metadata.Topics.ContainsKey("b"));

        clock.Advance(TimeSpan.FromMilliseconds(8_000));
        CreatePartitionsRequest more = new() { Topics = [new() { Name = "a", Count = 21 }], TimeoutMs = 1_000 };
        using KafkaClient second = await host.ConnectAsync();
        CreatePartitionsResponse grown = await second.CallAsync(more, 3);
        Assert.Equal((1_000, (short)KafkaError.ThrottlingQuotaExceeded), (grown.ThrottleTimeMs, grown.Results[0].ErrorCode));
        using KafkaClient third = await host.ConnectAsync();
        DeleteTopicsResponse deleted = await third.CallAsync(new DeleteTopicsRequest { TopicNames = ["a"] }, 5);
        Assert.Equal((1_000, (short)KafkaError.ThrottlingQuotaExceeded), (deleted.ThrottleTimeMs, deleted.Responses[0].ErrorCode));

        // Older versions are carried out, and then the client waits.
        using KafkaClient old = await host.ConnectAsync();
        created = await old.CallAsync(Create(("b", 1)), 5);
        Assert.Equal((2_000, 0), (created.ThrottleTimeMs, created.Topics[0].ErrorCode));
        Assert.True(host.Node.Metadata.Topics.ContainsKey("b"));

        static CreateTopicsRequest Create(params (string Name, int Partitions)[] topics) => new()
        {
            Topics = [.. topics.Select(topic => new CreateTopicsRequest.CreatableTopic
            {
                Name = topic.Name, NumPartitions = topic.Partitions, ReplicationFactor = 1,
            })],
            TimeoutMs = 1_000,
        };
    }

    [Fact]
    public async Task Metrics_show_the_clients_with_quotas()
    {
        FakeTimeProvider clock = new() { AutoAdvanceAmount = TimeSpan.FromMilliseconds(1) }; // So each request takes time.
        await using GatewayHost host = await GatewayHost.StartAsync(time: clock);
        host.Node.CreateTopic("t");
        Set(host, Anonymous, QuotaKeys.ProducerByteRate, 1_000);
        Set(host, new("ANONYMOUS", "test"), QuotaKeys.RequestPercentage, 0.001);
        using KafkaClient client = await host.ConnectAsync();
        Assert.Equal(1_000, (await client.CallAsync(new MetadataRequest { Topics = [] }, 9)).ThrottleTimeMs);
        clock.Advance(TimeSpan.FromMilliseconds(1_000));
        await client.CallAsync(KafkaClient.Produce("t", KafkaClient.Batch(new string('x', 20_000))), 9);

        Dictionary<(string Name, string Series), double> seen = [];
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Name.StartsWith("chronik.client.", StringComparison.Ordinal)) self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) =>
            seen[(instrument.Name, string.Join(',', tags.ToArray().Select(tag => tag.Value)))] = value);
        listener.Start();
        listener.RecordObservableInstruments();
        Assert.InRange(seen[("chronik.client.byte.rate", "Produce,ANONYMOUS,")], 1_900, 2_200);
        Assert.InRange(seen[("chronik.client.throttle.time", "Produce,ANONYMOUS,")], 9, 11);
        Assert.True(seen[("chronik.client.request.time", "Request,ANONYMOUS,test")] > 0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_client_id_of_brokers_has_no_quota_only_where_brokers_forward(bool forwards)
    {
        await using GatewayHost host = await GatewayHost.StartAsync(settings: new GatewaySettings { Forward = forwards });
        host.Node.CreateTopic("t");
        Set(host, Anonymous, QuotaKeys.ProducerByteRate, 1_000);
        using KafkaClient client = await host.ConnectAsync();
        client.ClientId = "chronik-forwarded-by-9";
        ProduceResponse answer = await client.CallAsync(KafkaClient.Produce("t", KafkaClient.Batch(new string('x', 20_000))), 9);
        Assert.Equal(forwards, answer.ThrottleTimeMs == 0);
    }

    private static void Set(GatewayHost host, QuotaEntity entity, string key, double? limit) =>
        host.Node.Apply(new QuotaChanged(entity, key, limit));
}
