using Confluent.Kafka;

namespace Chronik.Testing.Tests;

public sealed class FaultTests(ITestOutputHelper output)
{
    [Fact]
    public async Task A_repeated_write_with_a_lost_answer_is_stored_once()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync(o => o.Log = output.WriteLine);
        await broker.CreateTopicAsync("orders");
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(
            new ProducerConfig { BootstrapServers = broker.BootstrapServers, EnableIdempotence = true }).Build();
        await producer.ProduceAsync("orders", new Message<Null, string> { Value = "first" });
        broker.DropNextAnswer("Produce");
        DeliveryResult<Null, string> second = await producer.ProduceAsync("orders", new Message<Null, string> { Value = "second" });

        Assert.Equal(1, second.Offset.Value);
        Assert.Equal(2, await broker.ProduceAsync("orders", null, "third"));
        Assert.Equal(["", "answer dropped", "", ""],
            broker.Requests.Where(request => request.Api == "Produce").Select(request => string.Join(", ", request.Errors)));
        Assert.Throws<ArgumentException>(() => broker.DropNextAnswer("Prodduce"));
    }

    [Fact]
    public async Task A_disk_is_slow_and_then_fails()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync(o => o.Log = output.WriteLine);
        await broker.CreateTopicAsync("orders");
        broker.SlowDisk(TimeSpan.FromMilliseconds(300));
        long began = TimeProvider.System.GetTimestamp();
        await broker.ProduceAsync("orders", null, "slow");
        Assert.True(TimeProvider.System.GetElapsedTime(began) >= TimeSpan.FromMilliseconds(300));

        broker.SlowDisk(TimeSpan.Zero);
        broker.FailDisk();
        InvalidOperationException refused =
            await Assert.ThrowsAsync<InvalidOperationException>(() => broker.ProduceAsync("orders", null, "lost"));
        Assert.Contains("KafkaStorageError", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_isolated_leader_is_replaced_and_follows_when_its_links_work_again()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync(3, o => o.Log = output.WriteLine);
        await cluster.CreateTopicAsync("orders");
        await cluster.ProduceAsync("orders", null, "before");
        int old = await cluster.LeaderOfAsync("orders");
        int[] others = [.. Enumerable.Range(1, 3).Where(node => node != old)];
        foreach (int other in others) cluster.CutLink(old, other);
        int leader = await Eventually.GetAsync(() => cluster.LeaderOfAsync("orders"), node => node != old);
        Assert.Equal(1, await cluster.ProduceAsync("orders", null, "meanwhile"));

        foreach (int other in others) cluster.MendLink(old, other);
        await cluster.LoseNodeAsync(others.Single(node => node != leader)); // Now the old leader is needed for a majority.
        Assert.Equal(2, await cluster.ProduceAsync("orders", null, "after"));
    }
}
