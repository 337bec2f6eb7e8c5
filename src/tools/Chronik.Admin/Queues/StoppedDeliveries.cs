using Chronik.Client;
using Chronik.Metadata;

namespace Chronik.Admin;

/// <summary>Names the schedules and groups that can no longer deliver once a topic is deleted or changed.</summary>
/// <remarks>
/// A link leads from a source (its key) to a target topic (its value). A source of the kind Topic is a schedule, which delivers its due
/// records. A source of the kind Group is a share group, which delivers its dead letters.
/// </remarks>
internal static class StoppedDeliveries
{
    private const int NamesMax = 10;

    /// <summary>The warnings about deleting topics. A schedule that is deleted together with its target gets none.</summary>
    /// <exception cref="ClientException">No broker answers.</exception>
    public static async Task<IEnumerable<string>> WarningsAsync(KafkaCluster cluster, IEnumerable<string> topics)
    {
        HashSet<string> deleted = [.. topics];
        return (await DeliveryLinks.ReadAllAsync(cluster)).Targets
            .Where(link => deleted.Contains(link.Value) && !IsDeleted(link.Key))
            .GroupBy(link => (Topic: link.Value, link.Key.Kind), link => link.Key.Name)
            .Select(same => Warning(same.Key.Topic, same.Key.Kind, [.. same]));

        bool IsDeleted(ConfigResource source) => source.Kind == ConfigResourceKind.Topic && deleted.Contains(source.Name);
    }

    /// <summary>The warnings about deleting a topic, from a node's own metadata.</summary>
    /// <param name="sees">Whether the caller may know the name of a schedule or a group.</param>
    public static IEnumerable<string> Warnings(MetadataImage image, string topic, Func<ConfigResource, bool> sees)
    {
        ILookup<bool, ConfigResource> sources = DeliveryTargets.SourcesByTarget(image)[topic].ToLookup(sees);
        foreach (IGrouping<ConfigResourceKind, string> same in sources[true].GroupBy(one => one.Kind, one => one.Name))
            yield return Warning(topic, same.Key, [.. same]);
        if (sources[false].Any()) yield return $"Without {topic}, schedules or groups that you may not see cannot deliver.";
    }

    /// <summary>
    /// The warnings about changing a target's settings. A broker does not refuse these changes, because they may stop only some records, or
    /// are meant to stop dead letters.
    /// </summary>
    /// <param name="changes">A value of null resets its setting.</param>
    public static async Task<string[]> WarningsAsync(KafkaCluster cluster, string topic, IEnumerable<(string Name, string? Value)> changes)
    {
        (ConfigResourceKind Kind, string Effect)[] effects = [.. changes.Select(EffectOf).OfType<(ConfigResourceKind, string)>()];
        if (effects.Length == 0) return [];
        ILookup<ConfigResourceKind, string> sources = (await DeliveryLinks.ReadAllAsync(cluster)).Targets
            .Where(link => link.Value == topic).ToLookup(link => link.Key.Kind, link => link.Key.Name);
        return
        [
            .. effects.Where(one => sources.Contains(one.Kind))
                .Select(one => $"{topic} gets records from {Subject(one.Kind, [.. sources[one.Kind]])}. {one.Effect}"),
        ];
    }

    private static (ConfigResourceKind, string)? EffectOf((string Name, string? Value) change) => change switch
    {
        (TopicConfigs.MaxMessageBytes, _) =>
            (ConfigResourceKind.Topic, "If a waiting record is above the new limit, it stops its partition until you cancel it."),
        (var name, { } value) when TopicConfigs.Compacts(name, value) =>
            (ConfigResourceKind.Topic, "A waiting record without a key stops its partition until you cancel it."),
        (DeadLetterConfigs.Consent, var value) when !bool.TryParse(value, out bool consents) || !consents =>
            (ConfigResourceKind.Group, "These dead letters wait until the topic consents again."),
        _ => null,
    };

    private static string Subject(ConfigResourceKind kind, string[] names)
    {
        string noun = kind == ConfigResourceKind.Topic ? "schedule" : "group";
        string plural = names.Length == 1 ? "" : "s";
        return $"the {noun}{plural} {Words.FirstFew(names.Order(StringComparer.Ordinal), NamesMax)}";
    }

    private static string Warning(string topic, ConfigResourceKind kind, string[] names)
    {
        (string task, string advice) = kind == ConfigResourceKind.Topic
            ? ("deliver records", " Its groups skip them then, unless they start at the earliest record (share.auto.offset.reset).")
            : ("write dead letters", "");
        return $"Without {topic}, {Subject(kind, names)} cannot {task}. These wait until the topic exists again.{advice}";
    }
}
