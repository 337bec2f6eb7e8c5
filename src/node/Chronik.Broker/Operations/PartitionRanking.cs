using Chronik.Model;

namespace Chronik.Broker.Operations;

internal enum PartitionOrder
{
    /// <summary>First partitions with replicas out of sync, then those with a large lag, then by name.</summary>
    Trouble,

    Lag,

    Size,
}

/// <param name="Group">The partition's id.</param>
/// <param name="Name">Topic and number.</param>
/// <param name="OutOfSync">Number of replicas that are not in sync.</param>
/// <param name="LagMax">Lag of the slowest follower, in records.</param>
/// <param name="SizeBytes">Bytes of its segments.</param>
internal readonly record struct RankedPartition(PartitionId Group, TopicPartition Name, int OutOfSync, long LagMax, long SizeBytes);

/// <summary>Picks the first of many partitions without sorting all of them.</summary>
internal static class PartitionRanking
{
    /// <summary>A smaller lag is normal, in records.</summary>
    public const long OrdinaryLag = 1_000;

    /// <param name="all">All partitions.</param>
    /// <param name="most">How many to pick.</param>
    /// <param name="order">The order.</param>
    /// <param name="shown">
    /// The previous result. In the order of trouble, these partitions stay ahead of others that are equally bad, so that the list does not
    /// change all the time.
    /// </param>
    public static IReadOnlyList<RankedPartition> Pick(
        IEnumerable<RankedPartition> all, int most, PartitionOrder order, IReadOnlySet<PartitionId>? shown = null)
    {
        Comparer<RankedPartition> comparer = Comparer<RankedPartition>.Create((a, b) => Compare(a, b, order, shown));
        PriorityQueue<RankedPartition, RankedPartition> picked = new(
            // The last of the picked partitions is at the head, to be replaced first.
            Comparer<RankedPartition>.Create((a, b) => comparer.Compare(b, a)));
        foreach (RankedPartition partition in all)
        {
            if (picked.Count < most) picked.Enqueue(partition, partition);
            else if (most > 0 && comparer.Compare(partition, picked.Peek()) < 0) picked.EnqueueDequeue(partition, partition);
        }

        List<RankedPartition> result = [.. picked.UnorderedItems.Select(item => item.Element)];
        result.Sort(comparer);
        return result;
    }

    private static int Compare(
        in RankedPartition a, in RankedPartition b, PartitionOrder order, IReadOnlySet<PartitionId>? shown)
    {
        int difference = order switch
        {
            PartitionOrder.Lag => b.LagMax.CompareTo(a.LagMax),
            PartitionOrder.Size => b.SizeBytes.CompareTo(a.SizeBytes),
            _ => Trouble(a, b, shown),
        };
        if (difference != 0) return difference;
        difference = string.CompareOrdinal(a.Name.Topic, b.Name.Topic);
        return difference != 0 ? difference : a.Name.Partition.CompareTo(b.Name.Partition);
    }

    private static int Trouble(in RankedPartition a, in RankedPartition b, IReadOnlySet<PartitionId>? shown)
    {
        int difference = b.OutOfSync.CompareTo(a.OutOfSync);
        if (difference == 0) difference = LagClass(b.LagMax).CompareTo(LagClass(a.LagMax));
        if (difference == 0 && shown is not null) difference = shown.Contains(b.Group).CompareTo(shown.Contains(a.Group));
        return difference;
    }

    /// <summary>Lags of the same magnitude count as equal.</summary>
    private static int LagClass(long lag) => lag < OrdinaryLag ? 0 : 64 - System.Numerics.BitOperations.LeadingZeroCount((ulong)lag);
}
