using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Records the in-sync replicas that leaders report.</summary>
internal static class IsrCommands
{
    /// <summary>
    /// A report that repeats the recorded state adds no record, so leaders may repeat reports. A new leader's first report always adds one,
    /// even for the same replicas. The record fences earlier leaders.
    /// </summary>
    public static ItemResult Change(Draft draft, NodeId leader, PartitionIsr change)
    {
        if (!draft.Image.TopicsById.TryGetValue(change.Topic, out TopicImage? topic)
            || (uint)change.Partition >= (uint)topic.Partitions.Length)
            return new ItemResult(KafkaError.UnknownTopicOrPartition, $"There is no partition {change.Partition} of topic {change.Topic}.");
        PartitionImage partition = topic.Partitions[change.Partition];
        if (change.Epoch.Value < partition.IsrEpoch.Value)
        {
            string message = $"{topic.Name}-{change.Partition}: epoch {change.Epoch} is old, the current one is {partition.IsrEpoch}.";
            return new ItemResult(KafkaError.FencedLeaderEpoch, message);
        }

        // Group members that are not replicas are being added or removed.
        ImmutableArray<NodeId> isr = [.. partition.Replicas.Where(change.Isr.Contains)];
        if (!change.Isr.Contains(leader) || isr.IsEmpty)
        {
            string message = $"{topic.Name}-{change.Partition}: the in-sync replicas do not include the leader, node {leader}.";
            return new ItemResult(KafkaError.InvalidRequest, message);
        }

        if (change.Epoch != partition.IsrEpoch || !isr.AsSpan().SequenceEqual(partition.Isr.AsSpan()))
            draft.Add(new IsrChanged(topic.Id, change.Partition, change.Epoch, isr));
        return new ItemResult(KafkaError.None, null);
    }
}
