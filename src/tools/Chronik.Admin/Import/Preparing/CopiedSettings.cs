using System.Globalization;
using Chronik.Client;
using Chronik.Metadata;

namespace Chronik.Admin;

/// <summary>Decides which settings of a source's topic come along, and with which values.</summary>
internal static class CopiedSettings
{
    private const string TimestampDifferenceMaxMs = "message.timestamp.difference.max.ms";
    private const string NoLimit = "9223372036854775807";

    private static readonly string[] TimestampLimits = [TopicConfigs.MessageTimestampBeforeMaxMs, TopicConfigs.MessageTimestampAfterMaxMs];

    /// <summary>These settings decide which records stay and are accepted, so no default of this cluster may replace them.</summary>
    private static readonly string[] AlwaysCopied =
        [.. DescribedTopic.RetentionKeys, TopicConfigs.MessageTimestampType, TopicConfigs.MaxMessageBytes];

    /// <summary>These settings refer to the source's brokers or to its object store.</summary>
    private static readonly string[] NeverCopied =
    [
        TopicConfigs.LeaderThrottledReplicas, TopicConfigs.FollowerThrottledReplicas, TopicConfigs.LeaderDataCenter,
        TopicConfigs.RemoteStorageEnable, TopicConfigs.RemoteCopyDisable, TopicConfigs.RemoteDeleteOnDisable,
        TopicConfigs.LocalRetentionMs, TopicConfigs.LocalRetentionBytes, .. ImportConfigs.Names,
    ];

    /// <summary>The source's settings, with the names and values that mean the same here.</summary>
    public static IReadOnlyList<SettingRow> Translate(IEnumerable<SettingRow> effective)
    {
        Dictionary<string, SettingRow> rows = effective.Where(row => row.Value is not null).DistinctBy(row => row.Name)
            .ToDictionary(row => row.Name, row => row with { Value = MeaningOf(row.Name, row.Value!) });

        // Before Kafka 3.6, one setting limits both directions. Until 4.0, it still does so for a direction without its own limit.
        rows.Remove(TimestampDifferenceMaxMs, out SettingRow? difference);
        foreach (string limit in TimestampLimits)
        {
            if (!rows.TryGetValue(limit, out SettingRow? own)) rows[limit] = own = new SettingRow(limit, NoLimit, "default");
            if (own.Value == NoLimit && difference is { Value: not NoLimit }) rows[limit] = difference with { Name = limit };
        }

        return [.. rows.Values.OrderBy(row => row.Name, StringComparer.Ordinal)];
    }

    /// <summary>One spelling for the values that mean the same.</summary>
    public static string MeaningOf(string name, string value)
    {
        bool isNumber = long.TryParse(value, CultureInfo.InvariantCulture, out long number);
        return name switch
        {
            TopicConfigs.RetentionBytes or TopicConfigs.RetentionMs when isNumber && number < 0 => "-1",
            TopicConfigs.MaxMessageBytes when isNumber && number > int.MaxValue => $"{int.MaxValue}",
            TopicConfigs.CleanupPolicy => string.Join(',', ConfigValues.List(value).Distinct().Order(StringComparer.Ordinal)),
            _ => TopicConfigs.Find(name) is { } key ? ConfigValues.Canonical(key, value) : value,
        };
    }

    /// <summary>True for a value that someone has chosen, or that would be another one here.</summary>
    public static bool IsChosen(SettingRow row)
    {
        if (row.Source == "topic" || AlwaysCopied.Contains(row.Name)) return true;
        if (TopicConfigs.Find(row.Name) is not { } key) return row.Source != "default";
        return row.Value != key.Default && (key.Effect == ConfigEffect.Served || row.Source != "default");
    }

    /// <summary>Null if the setting can be copied.</summary>
    public static string? WhyNotCopied(SettingRow row)
    {
        if (AlwaysCopied.Contains(row.Name)) return null;
        if (row is { Name: TopicConfigs.RemoteStorageEnable, Value: "true" })
            return "tiered records come to the disks here, and are not in the plan's size. --config sets it here";
        if (NeverCopied.Contains(row.Name)) return "it refers to the source's brokers or object store. --config sets it here";
        return TopicConfigs.Find(row.Name) is null ? "Chronik has no such setting" : TopicConfigs.Refusal(row.Name, row.Value!);
    }
}
