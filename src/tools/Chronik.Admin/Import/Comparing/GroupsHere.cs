using Chronik.Client;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>Finds the groups here whose offsets lie outside an unfinished copy, so that they could skip records.</summary>
internal sealed class GroupsHere(ILookup<TopicPartition, GroupPosition> positions)
{
    /// <summary>The positions of all groups, for a report that needs no newer ones; null if a position is unknown.</summary>
    public IReadOnlyList<GroupPosition>? AllPositions { get; private init; }

    /// <summary>Call it before the source's ends are read, because a group may read on meanwhile.</summary>
    public static async Task<GroupsHere> ReadAsync(ImportClusters clusters, IEnumerable<string> topics, Action<string> note)
    {
        IReadOnlyList<GroupPosition>? positions = null;
        List<string> hidden = [];
        try
        {
            positions = await GroupPosition.ListAsync(clusters.Target, topics, refused: (group, _) => hidden.Add(group));
            if (hidden.Count > 0) note($"the positions of these groups here are not shown, and not checked: {Words.FirstFew(hidden)}");
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            note($"the positions of the groups here are not checked: {e.Message}");
        }

        return new GroupsHere((positions ?? []).ToLookup(one => one.Partition)) { AllPositions = hidden.Count == 0 ? positions : null };
    }

    /// <summary>Names the groups whose next records are deleted. With auto.offset.reset=latest, they would skip all others, too.</summary>
    public IEnumerable<string> Warnings(IEnumerable<ImportStatus> topics) =>
        from copy in CopiesOf(topics)
        from behind in positions[copy.Name]
        where behind.Offset < copy.Start && !behind.Group.IsShared
        select $"{copy.Name}: the group {behind.Group.Group} is at offset {behind.Offset}, and the records before {copy.Start} are "
            + $"deleted. So that it skips no others, run: {behind.CommandToMove(copy.Start)}";

    /// <summary>
    /// Stops each partition in which a group waits beyond the source's end, as after a truncation there. Once the topic is open, the group
    /// would skip the records that producers write before its offset.
    /// </summary>
    public void Check(IEnumerable<ImportStatus> topics)
    {
        foreach (PartitionCopy copy in CopiesOf(topics))
        {
            if (!copy.IsHealthy || positions[copy.Name].FirstOrDefault(one => one.Offset > copy.SourceEnd) is not { } ahead) continue;
            copy.Stop($"the group {ahead.Group.Group} waits at offset {ahead.Offset} here, and the source ends at {copy.SourceEnd}. "
                + $"It would skip new records. Stop it, and move it back at least that far: {ahead.CommandToMove(copy.SourceEnd)}");
        }
    }

    private static IEnumerable<PartitionCopy> CopiesOf(IEnumerable<ImportStatus> topics) =>
        topics.Where(one => one.Topic.IsImporting).SelectMany(one => one.Partitions);
}
