using Chronik.Testing;

namespace Chronik.Client.Tests;

[Trait("Tier", "2")]
public sealed class ClientClusterTests
{
    [Fact]
    public async Task Counters_stay_exact_while_their_leader_is_lost_and_a_write_without_a_majority_is_in_doubt()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync();
        await using ChronikClient client = ClientApp.Connect(cluster.BootstrapServers, "counters", 1, "key.index=versions");
        using CancellationTokenSource stop = new();
        int increments = 0;
        Task counting = Task.WhenAll(Enumerable.Range(0, 12).Select(task => CountAsync($"{task % 3}")));
        await AwaitProgressAsync();
        await cluster.LoseNodeAsync(await cluster.LeaderOfAsync("counters"));
        await AwaitProgressAsync();
        await stop.CancelAsync();
        await counting;
        Versioned<int>?[] counters = await Task.WhenAll(Enumerable.Range(0, 3).Select(key => client.GetAsync<int>("counters", $"{key}")));
        Assert.Equal(increments, counters.Sum(counter => counter!.Value));

        await using ChronikClient hasty = new($"{cluster.BootstrapServers};Timeout=00:00:01");
        Assert.Null(await Eventually.GetAsync(
            () => Record.ExceptionAsync(() => hasty.SendAsync("counters", 0, new() { Key = "other" })),
            failure => failure is not ChronikException { IsTransient: true }));
        await cluster.LoseNodeAsync(await cluster.LeaderOfAsync("counters"));
        ChronikException late = await Assert.ThrowsAsync<ChronikException>(() => hasty.PutAsync("counters", "new", 1, 0));
        Assert.Equal((true, true), (late.IsTransient, late.MayBeWritten));

        Task AwaitProgressAsync()
        {
            int goal = increments + 100;
            return Eventually.TrueAsync(() => increments >= goal || counting.IsCompleted);
        }

        async Task CountAsync(string key)
        {
            while (!stop.IsCancellationRequested)
            {
                Versioned<int>? read = await client.GetAsync<int>("counters", key);
                Exception? failure =
                    await Record.ExceptionAsync(() => client.PutAsync("counters", key, (read?.Value ?? 0) + 1, read?.Version ?? 0));
                if (failure is null) Interlocked.Increment(ref increments);
                else Assert.True(failure is VersionConflictException, $"{failure}");
            }
        }
    }
}
