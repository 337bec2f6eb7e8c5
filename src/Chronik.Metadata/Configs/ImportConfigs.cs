using System.Globalization;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>The configs that mark a topic as the copy of another cluster's topic, and that hold what its import must remember.</summary>
internal static class ImportConfigs
{
    public const string Source = "chronik.import.source";
    public const string ExactAt = "chronik.import.exact.at";
    public const string Ends = "chronik.import.ends";

    public static readonly string[] Names = [Source, ExactAt, Ends];

    public static ConfigKey[] Keys =>
    [
        new()
        {
            Name = Source,
            Type = ConfigType.String,
            Default = "",
            Since = FeatureLevel.Imports,
            Doc = "The ids of the cluster and the topic that `chronik import run` copies into this topic. Other writers get an error that "
                + "they retry, until `chronik import finish` removes the setting.",
        },
        new()
        {
            Name = ExactAt,
            Type = ConfigType.Long,
            Default = "0",
            Since = FeatureLevel.ImportNotes,
            Check = ConfigValues.Range(0),
            Doc = "When a compacted copy was last known to have all tombstones of its source, in milliseconds since 1970. "
                + "`chronik import` sets it.",
        },
        new()
        {
            Name = Ends,
            Type = ConfigType.List,
            Default = "",
            Since = FeatureLevel.ImportNotes,
            Check = value => ConfigValues.List(value).All(IsOffset) ? null : "must be offsets, separated by commas",
            Doc = "Where each partition of the source ended when `chronik import finish` opened the topic. `chronik import status` "
                + "reports later records there. Up to these offsets, consumers may name the source's leader epochs.",
        },
    ];

    /// <summary>The offsets of a value of <see cref="Ends"/>, by partition.</summary>
    public static long[] ParseEnds(string value) => [.. ConfigValues.List(value).Select(ConfigValues.Long)];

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

    private static bool IsOffset(string text) => long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out _);
}
