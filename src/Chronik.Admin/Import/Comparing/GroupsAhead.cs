using Chronik.Client;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>
/// Finds groups here that wait beyond the source's end, as after a truncation there. Once the topic is open, they would skip the records
/// that producers write before their offsets.
/// </summary>
internal sealed class GroupsAhead(ILookup<TopicPartition, GroupPosition> positions)
{
    /// <summary>Call it before the source's ends are read, because a group may read on meanwhile.</summary>
    public static async Task<GroupsAhead> ReadAsync(ImportClusters clusters, IEnumerable<string> topics, Action<string> note)
    {
        IReadOnlyList<GroupPosition> positions = [];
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

        return new GroupsAhead(positions.ToLookup(one => one.Partition));
    }

    /// <summary>Stops each partition of an unfinished copy that has such a group.</summary>
    public void Check(IEnumerable<ImportStatus> topics)
    {
        foreach (PartitionCopy copy in topics.Where(one => one.Topic.IsImporting).SelectMany(one => one.Partitions))
        {
            if (!copy.IsHealthy || positions[copy.Name].FirstOrDefault(one => one.Offset > copy.SourceEnd) is not { } ahead) continue;
            copy.Stop($"the group {ahead.Group.Group} waits at offset {ahead.Offset} here, and the source ends at {copy.SourceEnd}. "
                + $"It would skip new records. Stop it, and move it back at least that far: {ahead.CommandToMove(copy.SourceEnd)}");
        }
    }
}
