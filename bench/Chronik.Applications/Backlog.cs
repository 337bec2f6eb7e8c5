using Chronik.Client;
using Confluent.Kafka;

namespace Chronik.Applications;

/// <summary>A new reader gets all records of a topic that another program has filled.</summary>
internal sealed class Backlog(Topic topic, bool withOurClient) : ILoad
{
    private const int Partitions = 6;

    public Task<Dictionary<string, double>> RunAsync(Turn turn) =>
        turn.MeasureAsync(withOurClient ? BroadcastAsync : () => Task.FromResult(Consume()), stepsMax: 1);

    public void Dispose()
    {
    }

    private int Consume()
    {
        using IConsumer<Null, byte[]> consumer =
            topic.Consumer(new() { EnablePartitionEof = true, FetchWaitMaxMs = 5, FetchQueueBackoffMs = 5 });
        consumer.Assign(Enumerable.Range(0, Partitions).Select(partition => new TopicPartition(topic.Name, partition)));
        int bytes = 0;
        for (int open = Partitions; open > 0;)
        {
            ConsumeResult<Null, byte[]> result = topic.Read(consumer);
            if (result.IsPartitionEOF) open--;
            else bytes += result.Message.Value.Length;
        }

        return bytes;
    }

    private async Task<int> BroadcastAsync()
    {
        await using ChronikClient client = topic.Client();
        using CancellationTokenSource stop = new();
        int bytes = 0;
        Task reading = client.ProcessBroadcastAsync<byte[]>(topic.Name, (job, _) =>
        {
            bytes += job.Value!.Length;
            return Task.CompletedTask;
        }, cancellationToken: stop.Token);
        await client.CatchUpAsync(topic.Name);
        await stop.CancelAsync();
        await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return bytes;
    }
}
