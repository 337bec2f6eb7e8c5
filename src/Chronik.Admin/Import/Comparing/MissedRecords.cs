using Chronik.Model;

namespace Chronik.Admin;

/// <summary>
/// Decides about records that the source has deleted before they were copied. A new copy would lack them, too, so the import goes on after
/// them. But a group here that has not passed them would lose them without a word, so then the operator must decide.
/// </summary>
internal static class MissedRecords
{
    /// <summary>Stops each copy whose <see cref="PartitionCopy.Missed"/> offsets a group here needs.</summary>
    public static async Task StopIfNeededAsync(ImportClusters clusters, IReadOnlyList<PartitionCopy> copies)
    {
        if (copies.Count == 0) return;
        ILookup<TopicPartition, GroupPosition> positions =
            (await GroupPosition.ListAsync(clusters.Target, copies.Select(copy => copy.Name.Topic))).ToLookup(one => one.Partition);
        foreach (PartitionCopy copy in copies)
        {
            if (positions[copy.Name].MinBy(one => one.Offset) is not { } slowest || slowest.Offset >= copy.Missed!.Next) continue;
            string reading = slowest.Offset < copy.End ? $"Let it read the copy up to offset {copy.End}. Then go" : "Go";
            copy.Stop($"{copy.Missed}, and the group {slowest.Group.Group} is only at offset {slowest.Offset} here. "
                + $"{reading} on without those records: `chronik import run --skip-deleted`");
        }
    }
}
