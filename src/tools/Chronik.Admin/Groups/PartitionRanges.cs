using Chronik.Model;

namespace Chronik.Admin;

/// <summary>Writes a member's partitions in one line, also if it has hundreds.</summary>
internal static class PartitionRanges
{
    private const int RangesMax = 20;

    /// <summary>Partitions as ranges, such as "orders 0–2, 5; returns 1".</summary>
    public static string InShort(IEnumerable<TopicPartition> partitions)
    {
        IEnumerable<string> topics = partitions.GroupBy(one => one.Topic, one => one.Partition)
            .OrderBy(one => one.Key, StringComparer.Ordinal)
            .Select(topic =>
            {
                // Within a range, the number minus its place in the list is the same.
                IEnumerable<string> ranges = topic.Order().Index().GroupBy(one => one.Item - one.Index, one => one.Item)
                    .Select(range => range.Count() == 1 ? $"{range.First()}" : $"{range.First()}–{range.Last()}");
                return $"{topic.Key} {Words.FirstFew(ranges, RangesMax)}";
            });
        string[] all = [.. topics];
        return string.Join("; ", all.Take(RangesMax)) + (all.Length > RangesMax ? $"; {all.Length - RangesMax} more topics" : "");
    }
}
