using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Chronik.Client;
using Chronik.Testing;

namespace Chronik.Benchmarks;

/// <summary>Runs a step <c>TYPE.METHOD WORD...</c> in this process.</summary>
internal sealed class LibraryCalls(Target target) : IAsyncDisposable
{
    private readonly List<IAsyncDisposable> _started = [];
    private ChronikClient? _client;
    private ActorCalls? _actors;
    private ChronikBroker? _broker;
    private ChronikCluster? _cluster;

    private ChronikClient Client => _client ??= Keep(new ChronikClient($"{Target.Host}:{target.Values["port"]}", LogIn));

    public static int Number(string word) => int.Parse(word, CultureInfo.InvariantCulture);

    public async Task<Answer> CallAsync(string call)
    {
        long start = Stopwatch.GetTimestamp();
        string[] words = call.Split(' ');
        Task work = words[0].Split('.')[0] switch
        {
            nameof(ChronikClient) => CallClient(words),
            nameof(ChronikBroker) or nameof(ChronikCluster) => CallTestingAsync(words),
            _ => (_actors ??= Keep(await ActorCalls.StartAsync(target, LogIn))).CallAsync(words),
        };
        await work.WaitAsync(Machine.Timeout);
        return new Answer(work is Task<TimeSpan> timed ? await timed : Stopwatch.GetElapsedTime(start));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable one in _started) await one.DisposeAsync();
    }

    /// <summary>The time until a reader has handled that many records. Its stop is not counted.</summary>
    private static async Task<TimeSpan> UntilAsync(
        string count, Func<Func<Job<JsonElement>, CancellationToken, Task>, CancellationToken, Task> read)
    {
        using CancellationTokenSource stop = new();
        Countdown left = new(Number(count));
        Task reading = read((_, _) => left.SignalAsync(), stop.Token);
        await await Task.WhenAny(left.Task, reading);
        await stop.CancelAsync();
        await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await left.Task;
    }

    private Task CallClient(string[] words) => words switch
    {
        ["ChronikClient.SendAsync", string topic, string count] =>
            Task.WhenAll(Enumerable.Range(0, Number(count)).Select(n => Client.SendAsync(topic, n, new() { Key = $"c{n}" }))),
        ["ChronikClient.SendAsync", string schedule, "later", string id] =>
            Client.SendAsync(schedule, id, new() { DeliverAt = DateTimeOffset.UtcNow.AddDays(1), ScheduleId = id }),
        ["ChronikClient.CancelAsync", string schedule, string id] => Client.CancelAsync(schedule, id),
        ["ChronikClient.PutAsync", string topic, string key, string version] => Client.PutAsync(topic, key, version, Number(version)),
        ["ChronikClient.DeleteAsync", string topic, string key, string version] => Client.DeleteAsync(topic, key, Number(version)),
        ["ChronikClient.GetAsync", string topic, string key] => GetAsync(topic, key),
        ["ChronikClient.GetHistoryAsync", string topic, string key, string count] =>
            Countdown.ExpectAsync(CountHistoryAsync(topic, key), Number(count)),
        ["ChronikClient.ProcessAsync", string topic, string group, string count] =>
            UntilAsync(count, (handler, stop) => Client.ProcessAsync(topic, group, handler, new() { MaxConcurrency = 32 }, stop)),
        ["ChronikClient.ProcessBroadcastAsync", string topic, string count] =>
            UntilAsync(count, (handler, stop) => Client.ProcessBroadcastAsync(topic, handler, null, stop)),
        ["ChronikClient.CatchUpAsync", string topic] => CatchUpAsync(topic),
        _ => throw new FormatException("the sweep has no such call"),
    };

    private async Task GetAsync(string topic, string key) =>
        _ = await Client.GetAsync<JsonElement>(topic, key) ?? throw new InvalidDataException($"{key} is missing");

    private async Task<int> CountHistoryAsync(string topic, string key)
    {
        int count = 0;
        await foreach (Versioned<JsonElement> _ in Client.GetHistoryAsync<JsonElement>(topic, key)) count++;
        return count;
    }

    /// <summary>Times a broadcast that has caught up before.</summary>
    private async Task<TimeSpan> CatchUpAsync(string topic)
    {
        using CancellationTokenSource stop = new();
        Task reading = Client.ProcessBroadcastAsync<JsonElement>(topic, (_, _) => Task.CompletedTask, null, stop.Token);
        await Client.CatchUpAsync(topic);
        TimeSpan time = await Machine.TimeAsync(() => Client.CatchUpAsync(topic));
        await stop.CancelAsync();
        await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return time;
    }

    private async Task CallTestingAsync(string[] words)
    {
        if (words is ["ChronikBroker.StartAsync"]) _broker = await ChronikBroker.StartAsync();
        else if (words is ["ChronikCluster.StartAsync"]) _cluster = await ChronikCluster.StartAsync();
        else await (words[0].StartsWith(nameof(ChronikBroker), StringComparison.Ordinal) ? Call(_broker!, words) : Call(_cluster!, words));
    }

    private static Task Call(ChronikBroker broker, string[] words) => words switch
    {
        ["ChronikBroker.CreateTopicAsync", string topic, string partitions] => broker.CreateTopicAsync(topic, Number(partitions)),
        ["ChronikBroker.ConfigureGroupAsync", string group, string key, string value] => broker.ConfigureGroupAsync(group, (key, value)),
        ["ChronikBroker.ProduceAsync", string topic, string count] => EachAsync(count, key => broker.ProduceAsync(topic, key, "tea")),
        ["ChronikBroker.ReadAsync", string topic, string count] => broker.ReadAsync(topic, Number(count)),
        ["ChronikBroker.DisposeAsync"] => broker.DisposeAsync().AsTask(),
        _ => throw new FormatException("the sweep has no such call"),
    };

    private static Task Call(ChronikCluster cluster, string[] words) => words switch
    {
        ["ChronikCluster.CreateTopicAsync", string topic, string partitions] => cluster.CreateTopicAsync(topic, Number(partitions)),
        ["ChronikCluster.ConfigureGroupAsync", string group, string key, string value] => cluster.ConfigureGroupAsync(group, (key, value)),
        ["ChronikCluster.ProduceAsync", string topic, string count] => EachAsync(count, key => cluster.ProduceAsync(topic, key, "tea")),
        ["ChronikCluster.ReadAsync", string topic, string count] => cluster.ReadAsync(topic, Number(count)),
        ["ChronikCluster.LeaderOfAsync", string topic] => cluster.LeaderOfAsync(topic),
        ["ChronikCluster.LoseNodeAsync", string node] => cluster.LoseNodeAsync(Number(node)),
        ["ChronikCluster.BringBackAsync", string node] => cluster.BringBackAsync(Number(node)),
        ["ChronikCluster.DisposeAsync"] => cluster.DisposeAsync().AsTask(),
        _ => throw new FormatException("the sweep has no such call"),
    };

    private static async Task EachAsync(string count, Func<string, Task> call)
    {
        for (int n = 0; n < Number(count); n++) await call($"c{n}");
    }

    private void LogIn(ChronikConnectionOptions options) => (options.User, options.Password) = (target.User, target.Password);

    private T Keep<T>(T started)
        where T : IAsyncDisposable
    {
        _started.Add(started);
        return started;
    }
}

/// <summary>Completes after a number of signals, with the time since its creation.</summary>
internal sealed class Countdown(int left) : TaskCompletionSource<TimeSpan>(TaskCreationOptions.RunContinuationsAsynchronously)
{
    private readonly long _start = Stopwatch.GetTimestamp();

    public static async Task ExpectAsync(Task<int> counting, int expected)
    {
        if (await counting != expected) throw new InvalidDataException($"found {await counting} instead of {expected}");
    }

    public Task SignalAsync()
    {
        if (Interlocked.Decrement(ref left) == 0) SetResult(Stopwatch.GetElapsedTime(_start));
        return System.Threading.Tasks.Task.CompletedTask;
    }
}
