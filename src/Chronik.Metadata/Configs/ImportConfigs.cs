using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>The config that marks a topic as the copy of another cluster's topic, until its import is finished.</summary>
internal static class ImportConfigs
{
    public const string Source = "chronik.import.source";

    public static ConfigKey Key => new()
    {
        Name = Source,
        Type = ConfigType.String,
        Default = "",
        Since = FeatureLevel.Imports,
        Doc = "The ids of the cluster and the topic that `chronik import run` copies into this topic. Other writers get an error that "
            + "they retry, until `chronik import finish` removes the setting.",
    };

    /// <summary>Null unless the topic is being imported.</summary>
    public static string? SourceOf(IReadOnlyDictionary<string, string> configs) =>
        configs.GetValueOrDefault(Source) is { Length: > 0 } source ? source : null;

    public static string? RefuseChange(TopicChange change) =>
        SourceOf(change.Configs) is { } source && source != SourceOf(change.Before.Configs)
            ? $"{Source} is set when a topic is created. After that, it can only be removed."
            : null;

    /// <summary>Versions and schedules rely on checks of each record, which an import skips.</summary>
    public static string? RefuseUnchecked(TopicChange change)
    {
        if (SourceOf(change.Configs) is null) return null;
        if (TopicNames.IsInternal(change.Name)) return "An internal topic cannot be imported.";
        if (ScheduleConfigs.TargetOf(change.Configs) is not null) return $"A topic with {ScheduleConfigs.Target} cannot be imported.";
        bool hasVersions = KeyIndexConfigs.ModeOf(change.Configs) == KeyIndexMode.Versions;
        return hasVersions ? $"A topic with {TopicConfigs.KeyIndex}=versions cannot be imported." : null;
    }
}
