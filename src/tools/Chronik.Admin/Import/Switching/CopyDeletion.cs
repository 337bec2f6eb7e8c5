using Chronik.Client;
using Chronik.Metadata;

namespace Chronik.Admin;

/// <summary>Warns before an unfinished copy is deleted. A group that has moved has its position only here.</summary>
internal static class CopyDeletion
{
    private const int PositionsMax = 50;

    /// <summary>One warning for each such copy with positions. It names them, so that they can be set again.</summary>
    public static async Task<IEnumerable<string>> WarningsAsync(KafkaCluster cluster, IEnumerable<string> topics)
    {
        try
        {
            Dictionary<string, IReadOnlyList<SettingRow>> settings =
                await SettingsOwner.ReadTopicsAsync(cluster, topics, [ImportConfigs.Source], refused: (_, _) => { });
            string[] copies = [.. settings.Where(topic => topic.Value.Any(IsSource)).Select(topic => topic.Key)];
            if (copies.Length == 0) return [];
            return (await GroupPosition.ListAsync(cluster, copies, refused: (_, _) => { })).GroupBy(one => one.Partition.Topic, WarningOf);
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            if (e is ConnectionLostException lost) cluster.DropConnection(lost);
            return []; // Deleting a topic is also a remedy in a cluster that lacks a broker.
        }

        static bool IsSource(SettingRow row) => row is { Name: ImportConfigs.Source, Value.Length: > 0 };
    }

    private static string WarningOf(string topic, IEnumerable<GroupPosition> positions)
    {
        IEnumerable<string> lost = positions.Select(one => $"{one.Group.Group} at {one.Offset} in partition {one.Partition.Partition}");
        return $"{topic} is an unfinished copy. `chronik import restart` would keep these positions, which its deletion erases: "
            + Words.FirstFew(lost, PositionsMax);
    }
}
