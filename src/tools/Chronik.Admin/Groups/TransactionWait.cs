using Chronik.Client;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>Names the open transaction at which a group waits, with Kafka's requests only.</summary>
internal static class TransactionWait
{
    /// <summary>A transaction holds a group up when it has been open for this long. Most end within seconds.</summary>
    public const long LongMs = 45_000;

    /// <summary>This many offsets in a row may be only markers of transactions.</summary>
    public const int MarkersMax = 100;

    /// <summary>The oldest such transaction, and the next command. Null if there is none, or if the cluster does not tell.</summary>
    public static async Task<string?> DescribeAsync(KafkaCluster cluster, GroupDetails group, DateTimeOffset now)
    {
        if (group.Members.Count == 0) return null;
        try
        {
            Dictionary<TopicPartition, long> stops = await StopsAsync(cluster, group);
            if (stops.Count == 0) return null;
            TransactionDetails? oldest =
                (await KnownTransactions.ListAsync(cluster)).FirstOrDefault(one => one.Partitions.Any(stops.ContainsKey));
            if (oldest?.Began is not { } began || (now - began).TotalMilliseconds < LongMs) return null;
            TopicPartition partition = oldest.Partitions.First(stops.ContainsKey);
            return $"The transaction {ClientText.Clean(oldest.Id)} has been open for {Words.Duration(now - began)}. "
                + $"Consumers of committed records stop at offset {stops[partition]} of {partition}. "
                + $"Next: {ShellCommand.LineWithName(["transaction", "describe"], oldest.Id)}";
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            return null;
        }
    }

    /// <summary>Where open transactions begin, in the partitions in which the group has come that far and no further.</summary>
    private static async Task<Dictionary<TopicPartition, long>> StopsAsync(KafkaCluster cluster, GroupDetails group)
    {
        Dictionary<TopicPartition, long> stops = [];
        IEnumerable<LagRow> lagging = group.Partitions.Where(row => row is { Lag: > 0, End: not null, Client: not null });
        foreach (IGrouping<string, LagRow> topic in lagging.GroupBy(row => row.Topic))
        {
            Dictionary<int, long> stableEnds = await PartitionOffsets.ListAsync(
                cluster, topic.Key, [.. topic.Select(row => row.Partition)], PartitionOffsets.End, isCommitted: true);
            foreach (LagRow row in topic)
            {
                long stop = stableEnds[row.Partition];
                long? readable = stop - (row.End - row.Lag);
                if (stop < row.End && readable is >= 0 and <= MarkersMax) stops[new(row.Topic, row.Partition)] = stop;
            }
        }

        return stops;
    }
}
