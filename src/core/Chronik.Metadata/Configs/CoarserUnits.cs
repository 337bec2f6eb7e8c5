using System.Globalization;
using static Chronik.Metadata.BrokerConfigTable;
using static Chronik.Metadata.ConfigValues;

namespace Chronik.Metadata;

/// <summary>
/// Durations that Kafka has under several keys, one per unit. The finest unit that is set wins. Only the finest one can change while the
/// broker runs.
/// </summary>
internal static class CoarserUnits
{
    private const string RetentionHours = "log.retention.hours";
    private const string RetentionMinutes = "log.retention.minutes";
    private const string RollHours = "log.roll.hours";

    /// <summary>Maps the key with the finest unit to the coarser ones, finer ones first.</summary>
    public static readonly Dictionary<string, CoarserKey[]> ByFinestKey = new(StringComparer.Ordinal)
    {
        ["log.retention.ms"] = [new(RetentionMinutes, 60_000), new(RetentionHours, 3_600_000)],
        [RetentionMinutes] = [new(RetentionHours, 60)],
        ["log.roll.ms"] = [new(RollHours, 3_600_000)],
    };

    public static ConfigKey[] Keys =>
    [
        ReadOnlyKey(RetentionHours, ConfigType.Int, "168", CheckRetention,
            "As log.retention.ms, in hours, where that and minutes are not set."),
        ReadOnlyKey(RetentionMinutes, ConfigType.Int, "10080", CheckRetention, "As log.retention.ms, in minutes, where that is not set."),
        ReadOnlyKey(RollHours, ConfigType.Int, "168", Range(1), "As log.roll.ms, in hours, where that is not set."),
    ];

    /// <summary>The value of a duration that the broker's configuration sets in a coarser unit; null if it does not.</summary>
    public static string? Find(BrokerSettings settings, string key)
    {
        foreach (CoarserKey coarser in ByFinestKey.GetValueOrDefault(key, []))
        {
            if (settings.Find(coarser.Name) is not { } value) continue;
            long number = Long(value);
            return (number < 0 ? number : number * coarser.Factor).ToString(CultureInfo.InvariantCulture);
        }

        return null;
    }

    public readonly record struct CoarserKey(string Name, long Factor);

    private static string? CheckRetention(string value) => Int(value) is -1 or > 0 ? null : "must be at least 1, or -1 for ever";
}
