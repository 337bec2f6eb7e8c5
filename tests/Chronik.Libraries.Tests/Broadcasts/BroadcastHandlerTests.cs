using System.Text;
using System.Text.Json.Serialization;
using Chronik.Cli.Tests;
using Chronik.Hosting;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chronik.Client.Tests;

/// <summary>What a broadcast does with a record that its handler does not finish.</summary>
public sealed class BroadcastHandlerTests(BrokerFixture broker) : IClassFixture<BrokerFixture>, IAsyncLifetime
{
    private readonly string _topic = $"b{Guid.NewGuid():N}";

    private string Servers => broker.Broker.BootstrapServers;

    public Task InitializeAsync() => broker.Broker.CreateTopicAsync(_topic);

    public Task DisposeAsync() => Task.CompletedTask;

    [Theory]
    [InlineData(true, false, HealthStatus.Unhealthy)]
    [InlineData(false, false, HealthStatus.Unhealthy)]
    [InlineData(false, true, HealthStatus.Degraded)]
    public async Task A_failed_record_is_retried_and_later_ones_wait(bool isOld, bool fromEnd, HealthStatus status)
    {
        TaskCompletionSource mended = TestQueue.NewGate();
        await using TestBroadcast<string> cache = new(_topic)
        {
            Handle = job => job.Value == "b" && !mended.Task.IsCompleted ? throw new IOException("the disk is full") : Task.CompletedTask,
        };
        if (isOld) await AddAsync("a", "b", "c");
        await cache.StartAsync(Servers, $"Chronik:Broadcasts:{_topic}:FromEnd={fromEnd}");
        if (!isOld) await cache.AwaitHealthyAsync();
        if (!isOld) await AddAsync("a", "b", "c");
        await cache.App.Log.WaitForAsync($"attempt 2 at offset 1 of {_topic}-0 has failed");
        await cache.AwaitProblemAsync(status, "all later records wait: the disk is full");
        Assert.Equal("a", cache.Values);
        mended.SetResult();
        Assert.Equal(("a b c", HealthStatus.Healthy), (await cache.CatchUpAsync(), await cache.HealthAsync()));
        Assert.Equal([false, true, false], cache.Jobs.Select(job => job.DeliveryCount > 1));
    }

    [Fact]
    public async Task A_rejected_record_is_skipped_with_a_warning()
    {
        await AddAsync("a", "b");
        await using TestBroadcast<string> cache = new(_topic)
        {
            Handle = job => job.Value == "a" ? throw new RejectRecordException("no price") : Task.CompletedTask,
        };
        await cache.StartAsync(Servers);
        Assert.Equal(("b", HealthStatus.Healthy), (await cache.CatchUpAsync(), await cache.HealthAsync()));
        await cache.App.Log.WaitForAsync($"skips offset 0 of {_topic}-0: no price");
    }

    [Fact]
    public async Task A_deserializer_is_retried_while_its_registry_is_away_and_may_reject_a_record()
    {
        await AddAsync("a", "junk", "b");
        RegistrySerializer registry = new();
        await using TestBroadcast<string> cache = new(_topic) { Serializer = registry };
        await cache.StartAsync(Servers);
        await cache.AwaitProblemAsync(HealthStatus.Unhealthy, "all later records wait: the registry is away");
        registry.Back.SetResult();
        Assert.Equal(("a b", HealthStatus.Healthy), (await cache.CatchUpAsync(), await cache.HealthAsync()));
    }

    [Fact]
    public async Task A_sibling_is_skipped_but_an_unreadable_record_leaves_a_cache_unready_until_it_is_replaced()
    {
        await AddAsync("""{"$type":"cut"}""", """{"$type":"raise","cents":1}""");
        await using TestBroadcast<Raise> cache = new(_topic), news = new(_topic);
        await cache.StartAsync(Servers);
        await news.StartAsync(Servers, $"Chronik:Broadcasts:{_topic}:FromEnd=true");
        await news.CatchUpAsync();
        Assert.Equal(("Raise { Cents = 1 }", HealthStatus.Healthy), (await cache.CatchUpAsync(), await cache.HealthAsync()));

        await broker.Broker.ProduceAsync(_topic, "tea", "{");
        await broker.Broker.ProduceAsync(_topic, "jam", """{"$type":"freeze"}""");
        await broker.Broker.ProduceAsync(_topic, "tea", """{"$type":"raise","cents":2}""");
        await broker.Broker.ProduceAsync(_topic, "jam", """{"$type":"cut"}""");
        Assert.Contains($"offset 3 of {_topic}-0 cannot", (await Assert.ThrowsAsync<ChronikException>(cache.CatchUpAsync)).Message);
        await cache.AwaitProblemAsync(HealthStatus.Unhealthy, "incomplete, 1 at the moment");
        Assert.Equal(("Raise { Cents = 2 }", HealthStatus.Healthy), (await news.CatchUpAsync(), await news.HealthAsync()));
        await news.App.Log.WaitForAsync($"offset 2 of {_topic}-0 cannot be read");

        await cache.App.Client().SendAsync<Raise>(_topic, null, new() { Key = "jam" });
        Assert.Equal("Raise { Cents = 1 } Raise { Cents = 2 } -jam", await cache.CatchUpAsync());
        Assert.Equal(HealthStatus.Healthy, await cache.HealthAsync());
    }

    [Fact]
    public void Only_a_record_with_the_same_key_and_partition_replaces_an_unreadable_one()
    {
        ReadRecord keyed = new(Partition: 0, Offset: 0, Key: [0xFE], Value: null, Headers: [], Timestamp: 0);
        ReadRecord keyless = keyed with { Key = null };
        UnreadKeys unread = new();
        unread.Add(keyed, "keyed");
        unread.Add(keyless, "keyless");
        unread.Remove(keyless);
        unread.Remove(keyed with { Partition = 1 });
        unread.Remove(keyed with { Key = [0xFF] });
        Assert.Contains("2 at the moment", unread.Problem);
        unread.Remove(keyed with { Key = [0xFE] });
        Assert.EndsWith("For example, keyless", unread.Problem);
    }

    [Fact]
    public async Task A_letter_that_was_resent_for_a_group_is_skipped()
    {
        await using TestBroadcast<string> cache = new(_topic);
        await cache.StartAsync(Servers);
        foreach (string topic in (string[])[_topic, "other"])
            await cache.App.Client().SendAsync(_topic, topic, new() { Headers = { [ResentHeader.Name] = $"{topic}:billing" } });
        Assert.Equal("other", await cache.CatchUpAsync());
    }

    [Fact]
    public async Task A_stop_ends_the_retries_and_the_waiting_callers()
    {
        await AddAsync("a");
        await using ChronikClient client = new(Servers);
        using CancellationTokenSource stop = new(Eventually.Timeout);
        TaskCompletionSource failed = TestQueue.NewGate();
        Task running = client.ProcessBroadcastAsync<string>(_topic, (_, _) =>
        {
            failed.TrySetResult();
            throw new IOException();
        }, cancellationToken: stop.Token);
        Task caughtUp = client.CatchUpAsync(_topic).WaitAsync(Eventually.Timeout);
        await failed.Task.WaitAsync(Eventually.Timeout);
        await stop.CancelAsync();
        await running.WaitAsync(Eventually.Timeout);
        Assert.Contains("was stopped", (await Assert.ThrowsAsync<ChronikException>(() => caughtUp)).Message);
    }

    [Fact]
    public async Task A_handler_that_ignores_its_token_is_abandoned()
    {
        await AddAsync("a");
        TaskCompletionSource began = TestQueue.NewGate();
        ChronikClient client = new(Servers);
        Task running = client.ProcessBroadcastAsync<string>(_topic, (_, _) =>
        {
            began.SetResult();
            return TestQueue.NewGate().Task;
        });
        await began.Task.WaitAsync(Eventually.Timeout);
        await client.DisposeAsync();
        Assert.Null(await Record.ExceptionAsync(() => running.WaitAsync(Eventually.Timeout)));
    }

    private Task<string> AddAsync(params string[] values) => broker.OutputAsync($"produce {_topic}", string.Join('\n', values));

    private sealed class RegistrySerializer : IRecordSerializer<string>
    {
        public TaskCompletionSource Back { get; } = TestQueue.NewGate();

        public byte[] Serialize(string value) => Encoding.UTF8.GetBytes(value);

        public string Deserialize(ReadOnlySpan<byte> bytes)
        {
            if (!Back.Task.IsCompleted) throw new HttpRequestException("the registry is away");
            return bytes.SequenceEqual("junk"u8) ? throw new RejectRecordException("no price") : Encoding.UTF8.GetString(bytes);
        }
    }

    [JsonDerivedType(typeof(Raise), "raise")]
    [JsonDerivedType(typeof(Cut), "cut")]
    internal abstract record Change;

    internal sealed record Raise(int Cents) : Change;

    internal sealed record Cut : Change;
}
