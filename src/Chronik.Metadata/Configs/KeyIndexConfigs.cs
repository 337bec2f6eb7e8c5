using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>The config key.index, and what it demands of a topic.</summary>
internal static class KeyIndexConfigs
{
    private const string Name = TopicConfigs.KeyIndex;

    public static ConfigKey Key => new()
    {
        Name = Name,
        Type = ConfigType.String,
        Default = "off",
        Check = ConfigValues.OneOf("off", "on", "versions"),
        Since = FeatureLevel.RecordAware,
        Doc = "Whether records can be read by their key (on). With versions, which only a new topic can get, a record with the header "
            + "chronik.version must also be the next version of its key.",
    };

    public static KeyIndexMode ModeOf(IReadOnlyDictionary<string, string> configs) => configs.GetValueOrDefault(Name) switch
    {
        "on" => KeyIndexMode.On,
        "versions" => KeyIndexMode.Versions,
        _ => KeyIndexMode.Off,
    };

    public static string? RefuseMorePartitions(IReadOnlyDictionary<string, string> configs) => ModeOf(configs) == KeyIndexMode.Versions
        ? $"A topic with {Name}=versions keeps its partitions, because each key must stay in one of them."
        : null;

    /// <summary>Versions hold only if all records were checked, and compaction finds none without a version.</summary>
    public static string? RefuseChange(IReadOnlyDictionary<string, string> before, IReadOnlyDictionary<string, string> after)
    {
        bool hadVersions = ModeOf(before) == KeyIndexMode.Versions;
        if (hadVersions != (ModeOf(after) == KeyIndexMode.Versions))
            return $"{Name}=versions is chosen when a topic is created, and stays: all its records must have been checked.";
        return hadVersions && before.GetValueOrDefault(TopicConfigs.CleanupPolicy) != after.GetValueOrDefault(TopicConfigs.CleanupPolicy)
            ? $"A topic with {Name}=versions keeps its {TopicConfigs.CleanupPolicy}."
            : null;
    }
}
