using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Controller;

/// <summary>The sizes of partitions, as their leaders have told the balancer. They expire, because partitions grow.</summary>
internal sealed class ReportedSizes(TimeProvider time)
{
    private static readonly TimeSpan DueAfter = TimeSpan.FromSeconds(5); // A report names every partition of the cluster.
    private static readonly TimeSpan OldAfter = TimeSpan.FromSeconds(10);

    private long? _reportedAt;

    public MoveWeights Weights { get; private set; } = MoveWeights.Unknown;

    public bool AreDue => !IsYoungerThan(DueAfter);

    public void Record(IReadOnlyList<NodeDescribed> nodes)
    {
        PartitionSizes[] topics = [.. nodes.SelectMany(node => node.Sizes ?? [])];
        Dictionary<PartitionId, long> sizes = new(topics.Sum(topic => topic.Bytes.Count));
        foreach (PartitionSizes topic in topics)
        {
            // During a change of leadership, two nodes may report a partition.
            foreach ((int partition, long bytes) in topic.Bytes) sizes[new PartitionId(topic.Topic, partition)] = bytes;
        }

        Weights = new MoveWeights(sizes);
        _reportedAt = time.GetTimestamp();
    }

    public void ForgetIfOld()
    {
        if (!IsYoungerThan(OldAfter)) Weights = MoveWeights.Unknown;
    }

    private bool IsYoungerThan(TimeSpan age) => _reportedAt is { } at && time.GetElapsedTime(at) < age;
}
