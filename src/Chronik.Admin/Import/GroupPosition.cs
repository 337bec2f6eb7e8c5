using Chronik.Client;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>The next offset that a group reads in a partition.</summary>
internal sealed record GroupPosition(GroupEntry Group, TopicPartition Partition, long Offset)
{
    /// <summary>The positions of all groups of a cluster in some topics, sorted by group.</summary>
    /// <param name="refused">Is told of each group whose offsets the user may not read; null to leave those out without a word.</param>
    public static async Task<IReadOnlyList<GroupPosition>> ListAsync(
        KafkaCluster cluster, IEnumerable<string> topics, Action<string, KafkaError>? refused = null)
    {
        HashSet<string> wanted = [.. topics];
        GroupEntry[] groups = [.. (await GroupListing.ListAsync(cluster)).DistinctBy(entry => entry.Group)];
        Dictionary<string, GroupProgress> progress = await GroupListing.ProgressAsync(cluster, groups, refused ?? ((_, _) => { }));
        return
        [
            .. from entry in groups
               from offset in progress.GetValueOrDefault(entry.Group)?.Committed ?? []
               where wanted.Contains(offset.Key.Topic)
               select new GroupPosition(entry, offset.Key, offset.Value),
        ];
    }
}
