using Chronik.Server.Configuration;
using Confluent.Kafka;

namespace Chronik.Testing.Tests;

public sealed class ClusterTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Acknowledged_records_survive_the_loss_and_return_of_a_node()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync(3, o => o.Log = output.WriteLine);
        await cluster.CreateTopicAsync("orders", partitions: 1, ("min.insync.replicas", "2"));
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(
            new ProducerConfig { BootstrapServers = cluster.BootstrapServers, EnableIdempotence = true }).Build();
        for (int round = 0; round < 2; round++)
        {
            Assert.Equal(3 * round, await WriteAsync($"{round} with all"));
            int leader = await cluster.LeaderOfAsync("orders");
            await cluster.LoseNodeAsync(leader);
            await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.LoseNodeAsync(leader));
            Assert.Equal((3 * round) + 1, await WriteAsync($"{round} with two"));
            Assert.NotEqual(leader, await cluster.LeaderOfAsync("orders"));
            await cluster.BringBackAsync(leader);
            Assert.Equal((3 * round) + 2, await WriteAsync($"{round} with all again"));
        }

        Assert.Contains(Enumerable.Range(1, 3).SelectMany(cluster.RequestsOf), request => request is { Api: "Produce", Errors: [] });

        async Task<long> WriteAsync(string value) =>
            (await producer.ProduceAsync("orders", new Message<Null, string> { Value = value })).Offset.Value;
    }

    [Fact]
    public async Task One_port_for_several_nodes_is_refused()
    {
        ChronikStartException refused =
            await Assert.ThrowsAsync<ChronikStartException>(() => ChronikCluster.StartAsync(3, o => o.Port = 9092));
        Assert.Contains("leave it at 0", refused.Message, StringComparison.Ordinal);
    }
}
