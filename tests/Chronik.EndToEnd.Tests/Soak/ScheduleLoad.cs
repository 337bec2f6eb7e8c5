using System.Text;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>Schedules records, and cancels some. The others must arrive once, and never early.</summary>
internal sealed class ScheduleLoad(TestCluster cluster) : FeatureLoad(cluster)
{
    public const string Target = "jobs";

    private const string Topic = "later";
    private const int MaxDelayMs = 3_000;

    private readonly Dictionary<string, long> _due = [];
    private readonly HashSet<string> _awaited = [];
    private readonly HashSet<string> _cancelled = [];
    private readonly HashSet<string> _arrived = [];
    private IProducer<string, string> _producer = null!;
    private TopicTail _target = null!;

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    protected override async Task PrepareAsync()
    {
        await Cluster.Client.CreateTopicAsync(Target, 1, 3, ("remote.storage.enable", "true"));
        await Cluster.Client.CreateTopicAsync(
            Topic, 2, 3, ("schedule.target", Target), ("segment.ms", "10000"), ("retention.ms", "1000"));
        _producer = NewProducer<string>();
        _target = Own(new TopicTail(Cluster.Brokers, Target));
    }

    protected override async Task<bool> StepAsync()
    {
        string id = $"job-{_due.Count}";
        _due[id] = Now + Random.Shared.Next(MaxDelayMs);
        await WriteAsync(id, [Text("chronik.deliver.at", $"{_due[id]}"), Text("chronik.schedule.id", id)]);
        if (_due.Count % 10 == 0)
        {
            await WriteAsync(id, [Text("chronik.schedule.cancel", id)]);
            if (Now < _due[id]) _cancelled.Add(id); // A later cancellation may win or lose.
        }
        else
        {
            _awaited.Add(id);
        }

        return TakeArrivals() > 0;
    }

    protected override async Task<string> CheckAsync()
    {
        await Eventually.TrueAsync(() => TakeArrivals() == 0 && _awaited.Count == 0, "all scheduled records arrive");
        List<ConsumeResult<string, byte[]>> stored = await TopicTail.ReadAllAsync(Cluster.Brokers, Target);
        Assert.Distinct(stored.Select(record => record.Message.Key));
        Assert.Empty(_arrived.Except(stored.Select(record => record.Message.Key)));
        return $"{_arrived.Count} scheduled records delivered, {_cancelled.Count} cancelled";
    }

    private static Header Text(string name, string value) => new(name, Encoding.UTF8.GetBytes(value));

    private async Task WriteAsync(string id, Headers headers) =>
        await _producer.ProduceAsync(Topic, new() { Key = id, Value = id, Headers = headers }, Abandoned);

    private int TakeArrivals()
    {
        List<ConsumeResult<string, byte[]>> records = _target.Take();
        foreach (Message<string, byte[]> job in records.Select(record => record.Message))
        {
            Assert.True(_arrived.Add(job.Key), $"{job.Key} arrived twice");
            Assert.False(_cancelled.Contains(job.Key), $"{job.Key} arrived although it was cancelled");
            Assert.True(job.Timestamp.UnixTimestampMs >= _due[job.Key], $"{job.Key} arrived early");
            _awaited.Remove(job.Key);
        }

        return records.Count;
    }
}
