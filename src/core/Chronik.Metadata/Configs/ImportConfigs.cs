using System.Globalization;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>The configs that mark a topic as the copy of another cluster's topic, and that hold what its import must remember.</summary>
internal static class ImportConfigs
{
    public const string Source = "chronik.import.source";
    public const string ExactAt = "chronik.import.exact.at";
    public const string Ends = "chronik.import.ends";
    public const string Epoch = TopicConfig.ImportedEpochKey;

    /// <summary>Far below the epochs with which a take-over begins a log that it lacks.</summary>
    public const int EpochMax = RecoveryGaps.EpochsOfLostLog / 10;

    public static readonly string[] Names = [Source, ExactAt, Ends, Epoch];

    public static ConfigKey[] Keys =>
    [
        new()
        {
            Name = Source,
            Type = ConfigType.String,
            Default = "",
            Doc = "The ids of the cluster and the topic that `chronik import run` copies into this topic. Other writers get an error that "
                + "they retry, until `chronik import finish` removes the setting.",
        },
        new()
        {
            Name = ExactAt,
            Type = ConfigType.List,
            Default = "",
            Check = CheckNumbers,
            Doc = "When a compacted copy was last known to have all tombstones of its source, in milliseconds since 1970, and the "
                + "source's delete.retention.ms at that time. `chronik import` sets it.",
        },
        new()
        {
            Name = Ends,
            Type = ConfigType.List,
            Default = "",
            Check = CheckNumbers,
            Doc = "Where each partition of the source ended when `chronik import finish` opened the topic. `chronik import status` "
                + "reports later records there. Up to these offsets, consumers may name the source's leader epochs.",
        },
        new()
        {
            Name = Epoch,
            Type = ConfigType.Int,
            Default = "0",
            Check = ConfigValues.Range(0, EpochMax),
            Doc = "All leaders of the topic have higher epochs. `chronik import run` sets it above those of the source, because Java's "
                + "consumer ignores a leader whose epoch is below one that it has stored. Keep it, because a restore counts from it.",
        },
    ];

    /// <summary>The numbers in a value of <see cref="Ends"/> or <see cref="ExactAt"/>.</summary>
    public static long[] ParseNumbers(string value) => [.. ConfigValues.List(value).Select(ConfigValues.Long)];

    /// <summary>True for an unfinished copy, and for a finished one that has a note of its import.</summary>
    public static bool IsImported(IReadOnlyDictionary<string, string> configs) => Names.Any(configs.ContainsKey);

    /// <summary>Null unless the topic is being imported.</summary>
    public static string? SourceOf(IReadOnlyDictionary<string, string> configs) =>
        configs.GetValueOrDefault(Source) is { Length: > 0 } source ? source : null;

    /// <summary>Epochs that jump in a running topic would look like a restore to its backup.</summary>
    public static string? RefuseChange(TopicChange change) =>
        Array.Find([Source, Epoch], key => IsSetAnew(change, key)) is { } key
            ? $"{key} is set when a topic is created. After that, it can only be removed."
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

    private static bool IsSetAnew(TopicChange change, string name)
    {
        string unset = TopicConfigs.Find(name)!.Default;
        string value = change.Configs.GetValueOrDefault(name, unset);
        return value != unset && value != change.Before.Configs.GetValueOrDefault(name);
    }

    private static string? CheckNumbers(string value) =>
        ConfigValues.List(value).All(text => long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out _))
            ? null
            : "must be numbers from 0 on, separated by commas";
}
