using Chronik.Client;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>A group of the source that has offsets in the topics of an import.</summary>
/// <param name="IsRunning">True if it has members at the source; null if its consumers do not join it, as those of Flink.</param>
/// <param name="IsMoved">True if it has offsets here in the same partitions, and none is behind the source's.</param>
internal sealed record SourceGroup(string Group, IReadOnlyList<string> Topics, bool IsShared, bool? IsRunning, bool IsMoved)
{
    /// <param name="note">Is told of the groups whose offsets the source does not show. They may read the topics, too.</param>
    /// <param name="positionsHere">Of all groups; null to list them now.</param>
    public static async Task<IReadOnlyList<SourceGroup>> ListAsync(
        ImportClusters clusters, IEnumerable<string> topics, Action<string> note, IReadOnlyList<GroupPosition>? positionsHere = null)
    {
        string[] names = [.. topics];
        List<(string Group, KafkaError Error)> refused = [];
        IReadOnlyList<GroupPosition> atSource =
            await GroupPosition.ListAsync(clusters.Source, names, (group, error) => refused.Add((group, error)));
        foreach (IGrouping<KafkaError, string> alike in refused.GroupBy(one => one.Error, one => one.Group))
            note($"groups are left out, because the source does not show their offsets ({alike.Key}): {Words.FirstFew(alike)}");

        positionsHere ??= await GroupPosition.ListAsync(clusters.Target, names, (_, _) => { });
        Dictionary<(string, TopicPartition), long> here = positionsHere
            .ToDictionary(one => (one.Group.Group, one.Partition), one => one.Offset);
        List<SourceGroup> groups = [];
        foreach (IGrouping<GroupEntry, GroupPosition> positions in atSource.GroupBy(one => one.Group))
        {
            GroupEntry entry = positions.Key;
            bool isMoved = positions.All(one => here.Find((entry.Group, one.Partition)) >= one.Offset);
            string[] read = [.. positions.Select(one => one.Partition.Topic).Distinct().Order(StringComparer.Ordinal)];
            bool? isRunning = entry.IsSimple ? null : entry.HasMembers;
            groups.Add(new SourceGroup(entry.Group, read, entry.IsShared, isRunning, isMoved));
        }

        return groups;
    }
}
