using System.Collections.Concurrent;
using Chronik.Client;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Recovery;
using Chronik.Hosting;

namespace Chronik.EndToEnd.Tests.Year;

/// <summary>
/// An application on Chronik.Client that chooses no setting: a queue, keys with versions, and a broadcast. It remembers what the cluster
/// has confirmed. Its records have the real time, so to the nodes they are past their retention at once.
/// </summary>
internal sealed class PostOffice
{
    public const string Jobs = "mails";
    public const string Accounts = "accounts";

    private const string Letters = $"dlq.{Jobs}";
    private const string Prices = "prices";
    private const string BadPrefix = "bad";
    private const int JobsOfRound = 20;
    private const int Keys = 7;

    private readonly HashSet<string> _sent = [];
    private readonly ConcurrentDictionary<string, bool> _done = new();
    private readonly ConcurrentDictionary<string, bool> _rejected = new();
    private readonly Dictionary<string, (string Value, long Version)> _accounts = [];
    private readonly HashSet<string> _prices = [];
    private int _round;

    /// <summary>Starts each reader once, as the first deployment does.</summary>
    public async Task OpenAsync(TestCluster cluster)
    {
        await cluster.ChangeAsync("topic", "create", Accounts, "-c", "key.index=versions");
        await CompareBroadcastAsync(cluster);
        await SendAsync(cluster);
        await WorkAsync(cluster);
    }

    public async Task SendAsync(TestCluster cluster)
    {
        await using ChronikClient client = Connect(cluster);
        _round++;
        for (int i = 0; i < JobsOfRound; i++)
        {
            string job = $"{(i == 3 ? BadPrefix : "mail")}-{_round}-{i}.";
            await client.SendAsync(Jobs, job, new() { Key = $"{i % Keys}" });
            _sent.Add(job);
        }

        // Some keys are written again and again, and one is written only now.
        foreach (string key in (string[])[$"busy-{_round % Keys}", $"quiet-{_round}"])
        {
            string value = $"{Guid.NewGuid()}";
            _accounts[key] = (value, await client.PutAsync(Accounts, key, value, _accounts.GetValueOrDefault(key).Version));
        }

        await client.SendAsync(Prices, $"price-{_round}");
        _prices.Add($"price-{_round}");
    }

    /// <summary>Works until each confirmed job is done or has an open letter.</summary>
    /// <param name="isMended">True if the bad jobs succeed, too.</param>
    public async Task WorkAsync(TestCluster cluster, bool isMended = false)
    {
        await using ChronikClient client = Connect(cluster);
        using CancellationTokenSource stop = new();
        Task working = client.ProcessAsync<string>(Jobs, "mailers", Handle, cancellationToken: stop.Token);
        try
        {
            await Eventually.GetAsync(
                () => Task.FromResult(_sent.Where(job => !_done.ContainsKey(job) && (isMended || !_rejected.ContainsKey(job))).ToArray()),
                waiting => waiting.Length == 0 || working.IsCompleted);
        }
        finally
        {
            await stop.CancelAsync();
            await working;
        }

        await Eventually.GetAsync(
            () => cluster.Nodes[0].RunAsync($"dead-letter list {Letters}"),
            open => _sent.All(job => _done.ContainsKey(job) || open.Contains(job, StringComparison.Ordinal)));

        Task Handle(Job<string> job, CancellationToken _)
        {
            bool fails = !isMended && job.Value.StartsWith(BadPrefix, StringComparison.Ordinal);
            (fails ? _rejected : _done)[job.Value] = true;
            return fails ? throw new RejectRecordException(job.Value) : Task.CompletedTask;
        }
    }

    public async Task ResendAsync(TestCluster cluster)
    {
        await cluster.Nodes[0].RunAsync($"dead-letter resend {Letters} --all");
        await WorkAsync(cluster, isMended: true);
    }

    /// <summary>Requires that finished jobs and handled letters have left their topics.</summary>
    public static async Task AwaitExpiryAsync(TestCluster cluster, FastClock clock)
    {
        await Eventually.GetAsync(
            async () =>
            {
                clock.Advance(TimeSpan.FromMinutes(10)); // To the next check of retention.
                return await cluster.Nodes[0].RunAsync($"consume {Jobs}") + await cluster.Nodes[0].RunAsync($"consume {Letters}");
            },
            left => left.Length == 0);
    }

    /// <summary>Requires all that was confirmed, and says how much that is.</summary>
    public async Task<string> CompareAsync(TestCluster cluster)
    {
        await WorkAsync(cluster);
        await CompareBroadcastAsync(cluster);
        await using ChronikClient client = Connect(cluster);
        foreach ((string key, (string value, long version)) in _accounts)
        {
            Versioned<string>? stored = await client.GetAsync<string>(Accounts, key);
            Assert.Equal((key, value), (key, stored?.Value));
            await Assert.ThrowsAsync<VersionConflictException>(() => client.PutAsync(Accounts, key, "again", expectedVersion: version - 1));
            _accounts[key] = (value, stored!.Version);
        }

        return $"{_done.Count} jobs done, {_sent.Count - _done.Count} open letters, {_accounts.Count} keys, {_prices.Count} prices";
    }

    private static ChronikClient Connect(TestCluster cluster) => new(cluster.Brokers, options => options.Timeout = Eventually.Timeout);

    private async Task CompareBroadcastAsync(TestCluster cluster)
    {
        await using ChronikClient client = Connect(cluster);
        using CancellationTokenSource stop = new();
        ConcurrentQueue<string> read = new();
        Task reading = client.ProcessBroadcastAsync<string>(
            Prices,
            (price, _) =>
            {
                read.Enqueue(price.Value);
                return Task.CompletedTask;
            },
            cancellationToken: stop.Token);
        await client.CatchUpAsync(Prices).WaitAsync(Eventually.Timeout);
        await stop.CancelAsync();
        await reading;
        Assert.Equal(_prices.Order(StringComparer.Ordinal), read.Order(StringComparer.Ordinal));
    }
}
