using Chronik.Model;
using static Chronik.Metadata.ConfigValues;

namespace Chronik.Metadata;

/// <summary>The table of all configs that a group can have of its own, and of the broker's defaults and limits for them.</summary>
/// <remarks>
/// A <c>Number</c> row has a name, a default, the lowest valid value and a description. The pairs that follow are the broker's configs for
/// the minimum and the maximum that a group may set, each with its default.
/// </remarks>
internal static class GroupConfigTable
{
    public const string Consumer = "consumer";
    public const string Share = "share";
    public const string Streams = "streams";

    private const string NoWarmUp = "There are no warm-up tasks.";

    private static readonly Entry[] Entries =
    [
        .. Timings(Consumer),
        .. Timings(Share),
        .. Timings(Streams),
        Number(
            GroupConfigs.ShareLockDuration, 30_000, lowest: 1,
            "How long a member may take for a record before others get it, in milliseconds.",
            ("group.share.min.record.lock.duration.ms", 15_000), ("group.share.max.record.lock.duration.ms", 60_000)),
        Number(
            GroupConfigs.ShareDeliveryCount, 5, lowest: 1, "How often a record is delivered at most.",
            ("group.share.min.delivery.count.limit", 2), ("group.share.max.delivery.count.limit", 10)),
        Number(
            GroupConfigs.ShareMaxLocks, 2_000, lowest: 1, "How many records of a partition the members may have at a time.",
            ("group.share.min.partition.max.record.locks", 100), ("group.share.max.partition.max.record.locks", 4_000)),
        Other(
            GroupConfigs.ShareReset, ConfigType.String, GroupConfigs.Latest, GroupConfigs.CheckReset,
            "Where the group begins to read a partition: earliest, latest, or by_duration:PT1H for the records of the last hour."),
        Other(
            GroupConfigs.ShareIsolation, ConfigType.String, "read_uncommitted", OneOf(GroupConfigs.ReadCommitted, "read_uncommitted"),
            "Whether members get all records, or none of open and aborted transactions (read_committed)."),
        Other(
            GroupConfigs.ShareRenewal, ConfigType.Boolean, "true", _ => null, "Whether a member may ask for more time for a record."),
        Backoff(GroupConfigs.ShareBackoff, 0, "The pause before a record's second delivery, in milliseconds. Each further one doubles."),
        Backoff(GroupConfigs.ShareBackoffMax, 300_000, "The pause between two deliveries grows up to this, in milliseconds."),
        Other(
            GroupConfigs.ShareOrdering, ConfigType.String, "none", OneOf("none", GroupConfigs.ByKey),
            "With key, a record is delivered only when all earlier records of its key in the partition are finished."),
        Other(
            QueueKeys.ValueTypes, ConfigType.List, "", GroupConfigs.CheckValueTypes,
            "As TOPIC:TYPE, the derived type that the group's .NET workers handle. They finish the jobs of its siblings unseen."),
        .. DeadLetterConfigs.GroupKeys.Select(key => new Entry(key, null, null)),
        Number(
            GroupConfigs.StreamsStandbys, 0, lowest: 0, "How many further processes keep a copy of each task's state.",
            max: ("group.streams.max.standby.replicas", 2)),
        Number(GroupConfigs.StreamsDelay, 3_000, lowest: 0, "How long the first assignment waits for more members, in milliseconds."),
        Ignored("streams.acceptable.recovery.lag", ConfigType.Long, "10000", NoWarmUp),
        Ignored("streams.num.warmup.replicas", ConfigType.Int, "2", NoWarmUp),
        Ignored("streams.task.offset.interval.ms", ConfigType.Int, "60000", NoWarmUp),
        Ignored("streams.assignor.name", ConfigType.String, "sticky", "Tasks are always assigned by the sticky assignor."),
        Ignored("streams.rack.aware.assignment.tags", ConfigType.List, "", "The assignor does not look at tags."),
    ];

    public static readonly ConfigKey[] Keys = [.. Entries.Select(entry => entry.Key).OrderBy(key => key.Name, StringComparer.Ordinal)];

    /// <summary>The broker's configs that hold the defaults and the limits.</summary>
    public static readonly ConfigKey[] BrokerKeys = [.. Entries.SelectMany(BrokerKeysOf), .. DeadLetterConfigs.BrokerKeys];

    private static readonly Dictionary<string, Entry> ByName = Entries.ToDictionary(entry => entry.Key.Name, StringComparer.Ordinal);

    /// <summary>The broker's configs with the lowest and the highest value of a group's config; null where there is none.</summary>
    public static (string? Min, string? Max) LimitsOf(string name) => (ByName[name].Min?.Name, ByName[name].Max?.Name);

    private static IEnumerable<Entry> Timings(string kind) =>
    [
        Number(
            $"{kind}.session.timeout.ms", 45_000, lowest: 1, "A member without a heartbeat for this long is removed, in milliseconds.",
            ($"group.{kind}.min.session.timeout.ms", 45_000), ($"group.{kind}.max.session.timeout.ms", 60_000)),
        Number(
            $"{kind}.heartbeat.interval.ms", 5_000, lowest: 1,
            "How often members send a heartbeat, in milliseconds. At least three times in a session.",
            ($"group.{kind}.min.heartbeat.interval.ms", 5_000), ($"group.{kind}.max.heartbeat.interval.ms", 15_000)),
        Number(
            $"{kind}.assignment.interval.ms", 1_000, lowest: 0, "The shortest time between two assignments, in milliseconds.",
            ($"group.{kind}.min.assignment.interval.ms", 0), ($"group.{kind}.max.assignment.interval.ms", 15_000)),
        Ignored($"{kind}.assignor.offload.enable", ConfigType.Boolean, "true", "The coordinator runs the assignor itself."),
    ];

    /// <param name="lowest">The lowest valid value, also for the broker's default and limits.</param>
    private static Entry Number(
        string name, int defaultValue, int lowest, string doc, (string Name, int Value)? min = null, (string Name, int Value)? max = null)
    {
        ConfigKey key = new()
        {
            Name = name,
            Type = ConfigType.Int,
            Default = $"{defaultValue}",
            BrokerKey = $"group.{name}",
            Check = Range(lowest),
            Doc = doc,
        };
        return new Entry(key, Limit(min, $"The lowest {name} of a group."), Limit(max, $"The highest {name} of a group."));

        ConfigKey? Limit((string Name, int Value)? limit, string what) => limit is null
            ? null
            : BrokerConfigTable.ReadOnlyKey(limit.Value.Name, ConfigType.Int, $"{limit.Value.Value}", Range(lowest), what);
    }

    private static Entry Other(string name, ConfigType type, string defaultValue, Func<string, string?> check, string doc) =>
        new(new ConfigKey { Name = name, Type = type, Default = defaultValue, Check = check, Doc = doc }, null, null);

    private static Entry Ignored(string name, ConfigType type, string defaultValue, string why) =>
        new(TopicConfigTable.Ignored(name, type, defaultValue, null, why), null, null);

    private static Entry Backoff(string name, int defaultValue, string doc) =>
        Other(name, ConfigType.Int, $"{defaultValue}", Range(0), doc);

    private static IEnumerable<ConfigKey> BrokerKeysOf(Entry entry)
    {
        if (entry.Key is { BrokerKey: { } name, Doc: var doc })
            yield return entry.Key with { Name = name, BrokerKey = null, Doc = $"Of groups that do not set {entry.Key.Name}: {doc}" };
        if (entry.Min is not null) yield return entry.Min;
        if (entry.Max is not null) yield return entry.Max;
    }

    private sealed record Entry(ConfigKey Key, ConfigKey? Min, ConfigKey? Max);
}
