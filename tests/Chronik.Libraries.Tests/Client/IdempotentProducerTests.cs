using System.Diagnostics;
using Chronik.Cli;
using Chronik.Testing;

namespace Chronik.Client.Tests;

public sealed class IdempotentProducerTests
{
    private static readonly NewRecord Small = new(Key: null, new byte[] { 1 }, Headers: [], Timestamp: null);

    [Fact]
    public async Task After_a_lost_answer_nothing_is_written_twice_and_after_a_timeout_nothing_is_mistaken_for_a_duplicate()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await broker.CreateTopicAsync("orders");
        using SocketDialer dialer = new(broker.BootstrapServers, security: null);
        using KafkaCluster cluster = new(dialer, Eventually.Timeout, CancellationToken.None);
        ProducerOptions options = new() { RequestTimeoutMs = cluster.TimeoutMs, Backoff = TimeSpan.Zero };
        IdempotentProducer producer = new(cluster, new TopicInfo("orders", PartitionCount: 1), options);
        Assert.Equal(0, (await WriteAsync()).Offset);

        broker.DropNextAnswer("Produce");
        Assert.Equal(1, (await WriteAsync()).Offset);

        broker.DropNextAnswer("Produce");
        BatchResult late = await WriteAsync(arrivedAt: Stopwatch.GetTimestamp() - 86_400 * Stopwatch.Frequency);
        Assert.Equal((BatchOutcome.TimedOut, true), (late.Outcome, late.MayBeWritten));
        Assert.Equal(3, (await WriteAsync()).Offset);
        Assert.Null(producer.NextSend);

        async Task<BatchResult> WriteAsync(long? arrivedAt = null)
        {
            Assert.True(producer.TryAdd(partition: 0, Small, arrivedAt));
            while (true)
            {
                BatchResult result = Assert.Single(await producer.SendAsync());
                if (result.Outcome != BatchOutcome.Retrying) return result;
            }
        }
    }
}
