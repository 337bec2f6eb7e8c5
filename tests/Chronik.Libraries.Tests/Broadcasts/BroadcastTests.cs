using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Chronik.Cli.Tests;
using Chronik.Server.Configuration;
using Confluent.Kafka;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Chronik.Client.Tests;

/// <summary>Which records a broadcast reads, and when it has caught up.</summary>
public sealed class BroadcastTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private readonly string _topic = $"b{Guid.NewGuid():N}";

    private string Servers => broker.Broker.BootstrapServers;

    [Fact]
    public async Task Each_instance_gets_all_records_and_tombstones_without_a_group()
    {
        await using ChronikClient sender = ClientApp.Connect(Servers, _topic, partitions: 5, "cleanup.policy=compact");
        await sender.SendAsync(_topic, "3", new() { Key = "tea" });
        await using TestBroadcast<string> first = new(_topic), second = new(_topic);
        await first.StartAsync(Servers);
        Assert.Equal("3", await first.CatchUpAsync());
        await sender.SendAsync<string>(_topic, null, new() { Key = "tea" });
        await second.StartAsync(Servers);
        Assert.Equal(("3 -tea", "3 -tea"), (await first.CatchUpAsync(), await second.CatchUpAsync()));
        Assert.DoesNotContain(broker.Broker.Requests, request => request.Api is "JoinGroup" or "ShareGroupHeartbeat" or "OffsetCommit");
    }

    [Theory]
    [InlineData("segment.ms=60000", false, "-1")]
    [InlineData("segment.ms=60000", true, "604800000")]
    [InlineData("retention.ms=604800000", false, "604800000")]
    public async Task A_topic_that_each_start_reads_keeps_its_records_unless_its_retention_was_chosen(
        string setting, bool fromEnd, string retention)
    {
        await broker.OutputAsync($"topic create {_topic} -c {setting}");
        await using TestBroadcast<string> cache = new(_topic);
        await cache.StartAsync(Servers, $"Chronik:Broadcasts:{_topic}:FromEnd={fromEnd}");
        await cache.CatchUpAsync();
        Assert.Matches($@"(?m)^retention\.ms\s+{retention}\b", await broker.OutputAsync($"topic config {_topic}"));
    }

    [Fact]
    public async Task It_is_unhealthy_until_the_handler_has_finished_the_last_record()
    {
        await FillAsync("a", "b");
        TaskCompletionSource began = TestQueue.NewGate(), gate = TestQueue.NewGate();
        await using TestBroadcast<string> cache = new(_topic)
        {
            Handle = job => job.Value == "b" && began.TrySetResult() ? gate.Task : Task.CompletedTask,
        };
        await cache.StartAsync(Servers);
        Task<string> caughtUp = cache.CatchUpAsync();
        await began.Task.WaitAsync(Eventually.Timeout);
        await cache.AwaitProblemAsync(HealthStatus.Unhealthy, "is catching up: at most 2 records are left");
        Assert.False(caughtUp.IsCompleted);
        gate.SetResult();
        Assert.Equal(("a b", HealthStatus.Healthy), (await caughtUp, await cache.HealthAsync()));
    }

    [Theory]
    [InlineData(true, "open behind")]
    [InlineData(false, "behind")]
    public async Task It_waits_for_a_record_behind_an_open_transaction_but_not_for_markers(bool commits, string last)
    {
        await broker.Broker.CreateTopicAsync(_topic, 2);
        ProducerConfig config = new() { BootstrapServers = Servers, TransactionalId = _topic, TransactionTimeoutMs = 600_000 };
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config).Build();
        producer.InitTransactions(Eventually.Timeout);
        foreach (string end in (string[])["committed", "aborted", "open"])
        {
            producer.BeginTransaction();
            await producer.ProduceAsync(new TopicPartition(_topic, 0), new() { Value = end });
            if (end == "committed") producer.CommitTransaction();
            if (end == "aborted") producer.AbortTransaction();
        }

        await broker.Broker.ProduceAsync(_topic, null, "behind");
        await using TestBroadcast<string> cache = new(_topic), news = new(_topic);
        await cache.StartAsync(Servers);
        await news.StartAsync(Servers, $"Chronik:Broadcasts:{_topic}:FromEnd=true");
        Task<string> caughtUp = cache.CatchUpAsync();
        await cache.AwaitProblemAsync(HealthStatus.Unhealthy, $"{_topic}-0 has an open transaction");
        await news.AwaitProblemAsync(HealthStatus.Unhealthy, $"{_topic}-0 has an open transaction");
        Assert.False(caughtUp.IsCompleted);
        if (commits) producer.CommitTransaction();
        else producer.AbortTransaction();
        Assert.Equal(($"committed {last}", last), (await caughtUp, await news.CatchUpAsync()));
    }

    [Fact]
    public async Task A_missing_or_emptied_topic_is_healthy()
    {
        await using TestBroadcast<string> first = new(_topic), second = new(_topic);
        await first.StartAsync(Servers);
        await first.AwaitHealthyAsync();
        await broker.Broker.ProduceAsync(_topic, null, "a");
        await broker.OutputAsync($"topic empty {_topic} --yes");
        await second.StartAsync(Servers);
        Assert.Equal("", await second.CatchUpAsync());
        Assert.DoesNotContain(second.App.Log.Lines, line => line.Contains("deleted", StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task From_the_end_skips_old_records_but_not_those_of_an_added_partition()
    {
        await FillAsync("old");
        await using TestBroadcast<string> news = new(_topic);
        await news.StartAsync(Servers, $"Chronik:Broadcasts:{_topic}:FromEnd=true");
        await news.CatchUpAsync();
        await broker.OutputAsync($"topic partitions {_topic} 2");
        await broker.Broker.ProduceAsync(_topic, null, "new", partition: 1);
        Assert.Equal("new", await news.CatchUpAsync());
    }

    [Fact]
    public async Task Offsets_that_were_deleted_before_they_were_read_stop_the_host()
    {
        await FillAsync("a");
        TaskCompletionSource began = TestQueue.NewGate(), gate = TestQueue.NewGate();
        await using TestBroadcast<string> cache = new(_topic) { Handle = _ => began.TrySetResult() ? gate.Task : Task.CompletedTask };
        await cache.StartAsync(Servers);
        await began.Task.WaitAsync(Eventually.Timeout);
        await broker.OutputAsync($"produce {_topic}", "b\nc");
        await broker.OutputAsync($"topic empty {_topic} --yes");
        await broker.Broker.ProduceAsync(_topic, null, "d");
        gate.SetResult();
        Assert.StartsWith($"{_topic}-0: offsets 1 to 2 were deleted before the broadcast could read them", await cache.AwaitFailureAsync());
        Assert.Equal("a", cache.Values);
    }

    [Fact]
    public async Task A_topic_that_is_created_again_stops_the_host()
    {
        await FillAsync("a");
        await using TestBroadcast<string> cache = new(_topic);
        await cache.StartAsync(Servers);
        await cache.CatchUpAsync();
        await broker.OutputAsync($"topic delete {_topic} --yes");
        await cache.AwaitProblemAsync(HealthStatus.Unhealthy, "there is no such topic");
        await FillAsync("x", "y");
        Assert.Contains("was deleted and created again", await cache.AwaitFailureAsync());
        IHostApplicationLifetime host = cache.App.Services.GetRequiredService<IHostApplicationLifetime>();
        await Eventually.TrueAsync(() => host.ApplicationStopping.IsCancellationRequested);
        Assert.Contains("must start again", (await Assert.ThrowsAsync<ChronikException>(cache.CatchUpAsync)).Message);
        Assert.Equal("a", cache.Values);
    }

    [Fact]
    public async Task A_leader_from_before_the_last_epoch_proves_a_loss_only_if_no_newer_one_is_found()
    {
        await FillAsync("a");
        await using ChronikClient client = new(Servers);
        using CancellationTokenSource stop = new(Eventually.Timeout);
        using KafkaCluster connections = new(client.Cluster.Dialer, Eventually.Timeout, stop.Token);
        Dictionary<int, int> epochs = new() { [0] = 99 };
        Fetcher fetcher = new(connections, _topic, TimeSpan.FromSeconds(1)) { LastEpochs = epochs };
        Assert.Empty(await fetcher.FetchAsync(new Dictionary<int, long> { [0] = 2 }));
        Assert.Equal(0, (await fetcher.FetchAsync(partition: 0, offset: 2)).RestartAt);
    }

    [Fact]
    public async Task A_client_without_a_host_reads_an_answer_that_expands_to_several_pages()
    {
        await broker.Broker.CreateTopicAsync(_topic);
        await using ChronikClient client = new($"{Servers};Compression=zstd");
        await Task.WhenAll(Enumerable.Range(0, 100).Select(n => client.SendAsync(_topic, $"{n}".PadRight(100_000))));
        List<string> values = [];
        using CancellationTokenSource stop = new(Eventually.Timeout);
        Task running = client.ProcessBroadcastAsync<string>(
            _topic, (job, _) => Task.Run(() => values.Add(job.Value.TrimEnd()), stop.Token), cancellationToken: stop.Token);
        await client.CatchUpAsync(_topic, stop.Token);
        await stop.CancelAsync();
        await running;
        Assert.Equal(Enumerable.Range(0, 100).Select(n => $"{n}"), values);
        await Assert.ThrowsAsync<InvalidOperationException>(() => client.CatchUpAsync(_topic));
    }

    [Theory]
    [InlineData("Broadcasts:price:FromEnd=true", "no AddBroadcast has this topic; did you mean prices?")]
    [InlineData("Broadcasts:prices:FromEnds=true", "did you mean FromEnd?")]
    public async Task A_misspelt_option_fails_the_start(string setting, string cause)
    {
        await using TestBroadcast<string> cache = new("prices");
        Task start = cache.StartAsync(Servers, $"Chronik:{setting}");
        Assert.Contains(cause, (await Assert.ThrowsAsync<ChronikStartException>(() => start)).Message);
    }

    [Fact]
    public async Task A_record_continues_its_trace_and_is_counted()
    {
        using ActivityListener spans = new()
        {
            ShouldListenTo = source => source.Name == ClientTelemetry.Name,
            Sample = (ref options) => options.Name.EndsWith(_topic, StringComparison.Ordinal) ? ActivitySamplingResult.AllData : default,
        };
        ActivitySource.AddActivityListener(spans);
        Activity? span = null;
        await using TestBroadcast<string> cache = new(_topic) { Handle = _ => Task.FromResult(span = Activity.Current) };
        await cache.StartAsync(Servers);
        ConcurrentQueue<string> counted = new();
        IMeterFactory own = cache.App.Services.GetRequiredService<IMeterFactory>();
        using MeterListener meters = new();
        meters.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Scope == own) meters.EnableMeasurementEvents(instrument);
        };
        meters.SetMeasurementEventCallback<long>((instrument, _, _, _) => counted.Enqueue(instrument.Name));
        meters.Start();

        using Activity request = new Activity("request").Start();
        await cache.App.Client().SendAsync(_topic, "a");
        await cache.CatchUpAsync();
        Assert.Equal(($"process {_topic}", request.TraceId, true), (span!.DisplayName, span.TraceId, span.IsStopped));
        Assert.Single(counted, "messaging.client.consumed.messages");
    }

    private async Task FillAsync(params string[] values)
    {
        await broker.Broker.CreateTopicAsync(_topic);
        await broker.OutputAsync($"produce {_topic}", string.Join('\n', values));
    }
}
