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
    [InlineData(true, HealthStatus.Unhealthy)]
    [InlineData(false, HealthStatus.Degraded)]
    public async Task A_failed_record_is_retried_and_later_ones_wait(bool isOld, HealthStatus status)
    {
        TaskCompletionSource mended = TestQueue.NewGate();
        await using TestBroadcast<string> cache = new(_topic)
        {
            Handle = job => job.Value == "b" && !mended.Task.IsCompleted ? throw new IOException("the disk is full") : Task.CompletedTask,
        };
        if (isOld) await AddAsync("a", "b", "c");
        await cache.StartAsync(Servers);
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
    public async Task A_sibling_is_skipped_and_an_unreadable_record_also_degrades_the_health()
    {
        await AddAsync("""{"$type":"cut"}""", """{"$type":"raise","cents":1}""");
        await using TestBroadcast<Raise> cache = new(_topic);
        await cache.StartAsync(Servers);
        Assert.Equal(("Raise { Cents = 1 }", HealthStatus.Healthy), (await cache.CatchUpAsync(), await cache.HealthAsync()));

        await AddAsync("{", """{"$type":"freeze"}""", """{"$type":"raise","cents":2}""");
        Assert.Equal("Raise { Cents = 1 } Raise { Cents = 2 }", await cache.CatchUpAsync());
        await cache.AwaitProblemAsync(HealthStatus.Degraded, $"are skipped, 2 so far. The last is offset 3 of {_topic}-0");
        await cache.App.Log.WaitForAsync($"The last is offset 2 of {_topic}-0");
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

    [JsonDerivedType(typeof(Raise), "raise")]
    [JsonDerivedType(typeof(Cut), "cut")]
    internal abstract record Change;

    internal sealed record Raise(int Cents) : Change;

    internal sealed record Cut : Change;
}
