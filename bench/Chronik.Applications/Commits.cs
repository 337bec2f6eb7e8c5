using Confluent.Kafka;

namespace Chronik.Applications;

/// <summary>A member of a group that waits for the commit of each record before it takes the next.</summary>
internal sealed class Commits : ILoad
{
    // Few enough for the consumer's queue. A turn ends early if it has committed them all.
    private const int Backlog = 50_000;

    private readonly Topic _topic;
    private readonly IProducer<Null, byte[]> _producer;
    private readonly IConsumer<Null, byte[]> _consumer;
    private long _commits;

    public Commits(Topic topic)
    {
        _topic = topic;
        _producer = topic.Producer(new());

        // The member does not poll while other loads have their turns, and must stay in its group.
        _consumer = topic.Consumer(new() { MaxPollIntervalMs = (int)TimeSpan.FromHours(1).TotalMilliseconds });
    }

    public async Task<Dictionary<string, double>> RunAsync(Turn turn)
    {
        await _topic.WriteAsync(_producer, Backlog - (int)_topic.Unread);

        // Only after the first write, because a consumer fails if its broker does not know the topic yet.
        if (_commits == 0) _consumer.Subscribe(_topic.Name);
        Dictionary<string, double> report = await turn.MeasureAsync(() => Task.FromResult(CommitNext()), stepsMax: Backlog);
        long offset = _consumer.Committed([_topic.Partition], Topic.Patience)[0].Offset;
        return offset == _commits ? report : throw new InvalidDataException($"the group's offset is {offset} after {_commits} commits");
    }

    public void Dispose()
    {
        _consumer.Dispose();
        _producer.Dispose();
    }

    private int CommitNext()
    {
        ConsumeResult<Null, byte[]> result = _topic.Read(_consumer);
        _consumer.Commit(result);
        _commits++;
        return result.Message.Value.Length;
    }
}
