using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Operations;

/// <summary>Lists and describes the partitions that this node leads.</summary>
internal sealed class LedPartitions(LocalPartitions partitions)
{
    public IReadOnlyList<LedPartition> Find(
        int most, PartitionOrder order, string filter = "", IReadOnlySet<PartitionId>? shown = null)
    {
        IEnumerable<Partition> led = partitions.All.Where(partition =>
            partition.View.IsLeader
            && partition.Id != PartitionId.Metadata
            && (filter.Length == 0 || $"{partition.Name}".Contains(filter, StringComparison.OrdinalIgnoreCase)));
        IEnumerable<RankedPartition> candidates = led.Select(partition => Ranked(partition, order));
        IReadOnlyList<RankedPartition> picked = PartitionRanking.Pick(candidates, most, order, shown);
        return [.. picked.Select(partition => Describe(partition.Group)).OfType<LedPartition>()];
    }

    public LedPartition? Describe(PartitionId partitionId)
    {
        if (partitions.Find(partitionId) is not { View: { IsLeader: true } view } partition) return null;
        return new LedPartition(
            partition.Name, partitionId, view.Replicas, view.Isr, partition.Statistics.Followers, view.LogStartOffset, view.HighWatermark,
            view.Log.SizeBytes);
    }

    private static RankedPartition Ranked(Partition partition, PartitionOrder order)
    {
        PartitionView view = partition.PublishedView;
        long size = order == PartitionOrder.Size ? view.Log.SizeBytes : 0;
        return new RankedPartition(
            partition.Id, partition.Name, Math.Max(0, view.Replicas.Count - view.Isr.Count), partition.Statistics.LagMax, size);
    }
}
