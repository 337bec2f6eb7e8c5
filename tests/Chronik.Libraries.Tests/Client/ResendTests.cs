using Chronik.Cli.Tests;
using Chronik.Client;

namespace Chronik.Hosting.Tests;

/// <summary>An answer is lost, and the retry is refused for a record without a key.</summary>
public sealed class ResendTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Theory]
    [InlineData("compact", "good\n")] // The first attempt was refused, too.
    [InlineData("delete", "good\nbad\n")]
    public async Task The_good_record_is_written_once(string firstPolicy, string stored)
    {
        string topic = $"first-{firstPolicy}";
        await broker.Broker.CreateTopicAsync(topic, 1, ("cleanup.policy", firstPolicy));
        using KafkaCluster cluster =
            new(new ExternalDialer(broker.Broker.BootstrapServers, new ChronikClientOptions()), Eventually.Timeout, default);
        IdempotentProducer producer = new(cluster, new(topic, 1), new() { RequestTimeoutMs = 60_000, ResendsGoodRecords = true });
        await cluster.RetryAsync(topic, async () => (true, await producer.InitAsync()));
        NewRecord good = new("k"u8.ToArray(), "good"u8.ToArray(), [], null);
        producer.TryAddTogether(0, [good, new(null, "bad"u8.ToArray(), [], null)]);
        broker.Broker.DropNextAnswer("Produce");
        Assert.True((await producer.SendAsync())[0].IsConnectionLost);
        await broker.OutputAsync($"topic config {topic} cleanup.policy=compact");

        BatchResult retry = (await producer.SendAsync())[0];
        if (retry.Outcome != BatchOutcome.Written) // The replica may not have the new setting yet.
        {
            Assert.True(retry.MayResend);
            Assert.True(producer.TryAdd(0, good));
            Assert.False(producer.TryAdd(0, good)); // The broker would take a batch of the same size for the first one.
            Assert.Equal(firstPolicy == "compact", (await producer.SendAsync())[0].Outcome == BatchOutcome.Written);
        }

        Assert.Equal(stored, await broker.OutputAsync($"consume {topic}"));
    }
}
