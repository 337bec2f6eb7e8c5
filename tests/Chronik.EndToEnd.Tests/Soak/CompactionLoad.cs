using System.Security.Cryptography;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>Overwrites and deletes keys of a compacted topic with an index. The last value of each must stay.</summary>
internal sealed class CompactionLoad(TestCluster cluster) : FeatureLoad(cluster)
{
    private const string Topic = "prices";
    private const int ValueBytes = 8 << 10;

    private readonly Dictionary<string, byte[]?> _last = [];
    private IProducer<string, byte[]?> _producer = null!;
    private int _written;

    protected override Task PrepareAsync()
    {
        _producer = NewProducer<byte[]?>();
        return Cluster.Client.CreateTopicAsync(
            Topic, 1, 3, ("cleanup.policy", "compact"), ("key.index", "on"), ("segment.ms", "5000"), ("delete.retention.ms", "10000"),
            ("min.cleanable.dirty.ratio", "0.01"));
    }

    protected override async Task<bool> StepAsync()
    {
        // Some keys are seldom written, so their values must survive many compactions.
        string key = $"k{Random.Shared.Next(_written % 2 == 0 ? 3 : 200)}";
        byte[]? value = ++_written % 7 == 0 ? null : RandomNumberGenerator.GetBytes(ValueBytes);
        await _producer.ProduceAsync(Topic, new() { Key = key, Value = value }, Abandoned);
        _last[key] = value;
        return true;
    }

    protected override async Task<string> CheckAsync()
    {
        List<ConsumeResult<string, byte[]>> compacted =
            await Eventually.GetAsync(() => TopicTail.ReadAllAsync(Cluster.Brokers, Topic), records => records.Count < _written);
        Assert.All(_last, last => Assert.Equal(last.Value, compacted.FindLast(record => record.Message.Key == last.Key)?.Message.Value));
        return $"{_written} records compacted to {compacted.Count}";
    }
}
