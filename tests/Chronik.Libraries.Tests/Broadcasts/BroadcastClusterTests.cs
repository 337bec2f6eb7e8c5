using Chronik.Testing;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chronik.Client.Tests;

[Trait("Tier", "2")]
[Trait("Systems", "All")]
public sealed class BroadcastClusterTests
{
    private const string Topic = "prices";

    [Fact]
    public async Task It_survives_a_lost_leader_and_an_outage_which_its_health_shows()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync(3);
        await cluster.CreateTopicAsync(Topic, 3);
        await cluster.ProduceAsync(Topic, null, "a");
        await using TestBroadcast<string> cache = new(Topic);
        await cache.StartAsync($"{cluster.BootstrapServers};Timeout=00:00:06");
        Assert.Equal("a", await cache.CatchUpAsync());

        int leader = await cluster.LeaderOfAsync(Topic);
        await cluster.LoseNodeAsync(leader);
        await cluster.ProduceAsync(Topic, null, "b");
        Assert.Equal("a b", await cache.CatchUpAsync());

        int[] nodes = [1, 2, 3];
        foreach (int node in nodes.Except([leader])) await cluster.LoseNodeAsync(node);
        await cache.AwaitProblemAsync(HealthStatus.Unhealthy, "cannot be read");
        foreach (int node in nodes) await cluster.BringBackAsync(node);
        await cluster.ProduceAsync(Topic, null, "c");
        Assert.Equal("a b c", await cache.CatchUpAsync());
        await cache.AwaitHealthyAsync();
    }

    [Fact]
    public async Task Two_million_records_in_1000_partitions_come_once_and_in_order()
    {
        const int Partitions = 1000;
        const int Count = 2_000_000;
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await using ChronikClient client = ClientApp.Connect(broker.BootstrapServers, Topic, Partitions);
        foreach (int[] chunk in Enumerable.Range(0, Count).Chunk(100_000))
            await Task.WhenAll(chunk.Select(n => client.SendAsync(Topic, "price", new() { Key = $"{n}" })));

        long[] next = new long[Partitions];
        using CancellationTokenSource stop = new(Eventually.Timeout);
        Task running = client.ProcessBroadcastAsync<string>(Topic, (job, _) =>
        {
            if (next[job.Position.Partition]++ != job.Position.Offset) next[job.Position.Partition] = int.MinValue;
            return Task.CompletedTask;
        }, cancellationToken: stop.Token);
        await client.CatchUpAsync(Topic);
        Assert.Equal(Count, next.Sum());
        await stop.CancelAsync();
        await running;
    }
}
