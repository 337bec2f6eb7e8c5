using Chronik.Client;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>A group of the source that has offsets in the topics of an import.</summary>
/// <param name="IsRunning">True if it has members at the source; null if its consumers do not join it, as those of Flink.</param>
/// <param name="IsMoved">True if it has offsets here in the same partitions, and none is behind the source's.</param>
internal sealed record SourceGroup(string Group, IReadOnlyList<string> Topics, bool IsShared, bool? IsRunning, bool IsMoved)
{
    public static async Task<IReadOnlyList<SourceGroup>> ListAsync(ImportClusters clusters, IEnumerable<string> topics)
    {
        HashSet<string> wanted = [.. topics];
        IReadOnlyList<GroupEntry> entries = [.. (await GroupListing.ListAsync(clusters.Source)).DistinctBy(entry => entry.Group)];
        Dictionary<string, GroupProgress> atSource = await GroupListing.ProgressAsync(clusters.Source, entries);
        Dictionary<string, GroupProgress> here = await GroupListing.ProgressAsync(
            clusters.Target, [.. (await GroupListing.ListAsync(clusters.Target)).Where(entry => atSource.ContainsKey(entry.Group))]);
        List<SourceGroup> groups = [];
        foreach (GroupEntry entry in entries)
        {
            KeyValuePair<TopicPartition, long>[] offsets =
                [.. atSource[entry.Group].Committed.Where(one => wanted.Contains(one.Key.Topic))];
            if (offsets.Length == 0) continue;
            bool isMoved = offsets.All(one => here.GetValueOrDefault(entry.Group)?.Committed.Find(one.Key) >= one.Value);
            string[] read = [.. offsets.Select(one => one.Key.Topic).Distinct().Order(StringComparer.Ordinal)];
            bool? isRunning = entry.IsSimple ? null : entry.State is not ("Empty" or "Dead");
            groups.Add(new SourceGroup(entry.Group, read, entry.IsShared, isRunning, isMoved));
        }

        return groups;
    }
}
