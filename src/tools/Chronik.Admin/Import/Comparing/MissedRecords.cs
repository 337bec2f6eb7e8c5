using Chronik.Client;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>
/// Decides whether a copy may skip records that the source has deleted. Usually it may, because a new copy would lack those records, too.
/// But a group here with a lower offset would lose them without a word, so then the operator must decide.
/// </summary>
internal static class MissedRecords
{
    /// <summary>Stops each copy whose <see cref="PartitionCopy.Missed"/> offsets a group here needs, or may need.</summary>
    /// <param name="positionsHere">Of all groups; null to list them now.</param>
    /// <exception cref="ClientException">The groups' offsets are not all known at the moment.</exception>
    public static async Task StopIfNeededAsync(
        ImportClusters clusters, IReadOnlyList<PartitionCopy> copies, IReadOnlyList<GroupPosition>? positionsHere = null)
    {
        if (copies.Count == 0) return;
        ClientException? hidden = null;
        IEnumerable<string> topics = copies.Select(copy => copy.Name.Topic);
        positionsHere ??= await GroupPosition.ListAsync(clusters.Target, topics, OnRefusal);
        ILookup<TopicPartition, GroupPosition> positions = positionsHere.ToLookup(one => one.Partition);
        foreach (PartitionCopy copy in copies)
        {
            string consent = $"on from offset {copy.Missed!.Next}: `chronik import run {copy.Name.Topic} --skip-deleted`";
            if (positions[copy.Name].MinBy(one => one.Offset) is { } slowest && slowest.Offset < copy.Missed.Next)
            {
                string reading = slowest.Offset < copy.End ? $"Let it read the copy up to offset {copy.End}. Then go" : "Go";
                copy.Stop($"{copy.Missed}, and the group {slowest.Group.Group} is at offset {slowest.Offset} here. "
                    + $"{reading} {consent}");
            }
            else if (hidden is not null && copy.End > 0) // An empty copy has no records that a group could lose by the skip.
            {
                copy.Stop($"{copy.Missed}, and a group may need them: {hidden.Message} Or go {consent}");
            }
        }

        void OnRefusal(string group, KafkaError error)
        {
            hidden = Refusal.Of(group, error, "this cluster does not show its offsets");
            if (error.IsRetriable()) throw hidden;
        }
    }
}
