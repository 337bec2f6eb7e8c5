using System.Text;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>The configs key.*, and what they demand of a topic.</summary>
internal static class KeyIndexConfigs
{
    public const string EraseMs = "key.erase.ms";
    public const string IndexedHeader = "key.index.header";
    public const string RequiredHeaders = "key.required.headers";

    private const string Name = TopicConfigs.KeyIndex;

    public static ConfigKey Key => new()
    {
        Name = Name,
        Type = ConfigType.String,
        Default = "off",
        Check = ConfigValues.OneOf("off", "on", "versions"),
        Doc = "Whether records can be read by their key (on). With versions, which only a new topic can get, a record with the header "
            + "chronik.version must also be the next version of its key.",
    };

    public static ConfigKey[] KeysForVersions =>
    [
        new()
        {
            Name = EraseMs,
            Type = ConfigType.Long,
            Default = "-1",
            Check = value => ConfigValues.Long(value) is -1 or >= 1000 ? null : "must be -1, or at least 1000",
            Doc = "With key.index=versions: the time in which deleted records leave all disks and the backup. It allows the header "
                + "chronik.delete-to. A topic that has a time cannot return to -1, which is off.",
        },
        new()
        {
            Name = IndexedHeader,
            Type = ConfigType.String,
            Default = "",
            Check = value => Ascii.IsValid(value) && !value.Contains(',') ? null : "must be the name of one header, in ASCII",
            Doc = "With key.index=versions and no compaction: a header whose values are indexed too. The journal finds tags by it.",
        },
        new()
        {
            Name = RequiredHeaders,
            Type = ConfigType.List,
            Default = "",
            Check = value => Ascii.IsValid(value) ? null : "must be names of headers, in ASCII",
            Doc = "With key.index=versions: the headers that each record must have. The item a|b demands one of the two.",
        },
    ];

    public static long? EraseMsOf(IReadOnlyDictionary<string, string> configs)
    {
        if (!configs.TryGetValue(EraseMs, out string? value)) return null;
        long ms = ConfigValues.Long(value);
        return ms > 0 ? ms : null;
    }

    public static KeyIndexMode ModeOf(IReadOnlyDictionary<string, string> configs) => configs.GetValueOrDefault(Name) switch
    {
        "on" => KeyIndexMode.On,
        "versions" => KeyIndexMode.Versions,
        _ => KeyIndexMode.Off,
    };

    public static string? RefuseMorePartitions(IReadOnlyDictionary<string, string> configs) => ModeOf(configs) == KeyIndexMode.Versions
        ? $"A topic with {Name}=versions keeps its partitions, because each key must stay in one of them."
        : null;

    /// <summary>
    /// Only a new topic can get versions, because every record must have been checked. Its cleanup policy stays too, so that compaction
    /// never meets a record without a version.
    /// </summary>
    public static string? RefuseChange(IReadOnlyDictionary<string, string> before, IReadOnlyDictionary<string, string> after)
    {
        bool hadVersions = ModeOf(before) == KeyIndexMode.Versions;
        if (hadVersions != (ModeOf(after) == KeyIndexMode.Versions))
            return $"{Name}=versions is chosen when a topic is created, and stays: all its records must have been checked.";
        return hadVersions && before.GetValueOrDefault(TopicConfigs.CleanupPolicy) != after.GetValueOrDefault(TopicConfigs.CleanupPolicy)
            ? $"A topic with {Name}=versions keeps its {TopicConfigs.CleanupPolicy}."
            : null;
    }

    public static string? RefuseWithoutVersions(IReadOnlyDictionary<string, string> configs)
    {
        ConfigKey? used = Array.Find(KeysForVersions, key => configs.GetValueOrDefault(key.Name, key.Default) != key.Default);
        return used is null || ModeOf(configs) == KeyIndexMode.Versions ? null : $"{used.Name} needs {Name}=versions.";
    }

    public static string? RefuseCompactedHeaderIndex(Func<string, string> value) =>
        value(IndexedHeader).Length > 0 && TopicConfigs.Compacts(TopicConfigs.CleanupPolicy, value(TopicConfigs.CleanupPolicy))
            ? $"A compacted topic cannot have {IndexedHeader}."
            : null;

    public static string? RefuseEndOfErasure(TopicChange change) =>
        EraseMsOf(change.Before.Configs) is not null && EraseMsOf(change.Configs) is null
            ? $"A topic keeps {EraseMs}, because acknowledged deletions may still wait. Choose a longer time instead."
            : null;
}
