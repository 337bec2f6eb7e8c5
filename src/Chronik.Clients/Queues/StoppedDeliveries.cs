using Chronik.Metadata;

namespace Chronik.Clients;

/// <summary>Names the schedules and groups that can no longer deliver once a topic is deleted.</summary>
internal static class StoppedDeliveries
{
    private const int NamesMax = 10;

    /// <summary>A schedule that is deleted together with its target gets no warning.</summary>
    /// <exception cref="ClientException">No broker answers.</exception>
    public static async Task<IEnumerable<string>> WarningsAsync(KafkaCluster cluster, IEnumerable<string> topics)
    {
        HashSet<string> deleted = [.. topics];
        return (await MoveLinks.ReadAllAsync(cluster)).Targets
            .Where(link => deleted.Contains(link.Value) && !(link.Key.Kind == ConfigResourceKind.Topic && deleted.Contains(link.Key.Name)))
            .GroupBy(link => (Topic: link.Value, link.Key.Kind), link => link.Key.Name)
            .Select(same => Warning(same.Key.Topic, same.Key.Kind, [.. same]));
    }

    /// <summary>The same from a node's own metadata.</summary>
    /// <param name="sees">Whether the caller may know the name of a schedule or a group.</param>
    public static IEnumerable<string> Warnings(MetadataImage image, string topic, Func<ConfigResource, bool> sees)
    {
        ILookup<bool, ConfigResource> sources = MoveTargets.SourcesByTarget(image)[topic].ToLookup(sees);
        foreach (IGrouping<ConfigResourceKind, string> same in sources[true].GroupBy(one => one.Kind, one => one.Name))
            yield return Warning(topic, same.Key, [.. same]);
        if (sources[false].Any()) yield return $"Without {topic}, schedules or groups that you may not see cannot deliver.";
    }

    private static string Warning(string topic, ConfigResourceKind kind, string[] names)
    {
        (string source, string task) = kind == ConfigResourceKind.Topic ? ("schedule", "deliver records") : ("group", "write dead letters");
        return $"Without {topic}, the {source}{(names.Length == 1 ? "" : "s")} {Words.Some(names.Order(StringComparer.Ordinal), NamesMax)} "
            + $"cannot {task}. These wait until the topic exists again.";
    }
}
