using System.Text;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>The configs of a topic whose records wait for their time, and what they demand.</summary>
internal static class ScheduleConfigs
{
    public const string Target = "schedule.target";
    public const string ResumeAt = "schedule.resume.at";
    public const string IdScope = "schedule.id.scope";
    public const string PartitionScope = "partition";

    private const string Delay = "schedule.delay.ms";
    private const string MaxDelay = "schedule.max.delay.ms";
    private const string MaxRecords = "schedule.max.records";
    private const long DayMs = 24L * 60 * 60 * 1000;
    private const long CenturyMs = 36_525 * DayMs;

    /// <summary>A schedule sets these for itself, so that later defaults of the brokers do not reach it.</summary>
    public static readonly KeyValuePair<string, string>[] Implied =
        [new(TopicConfigs.CleanupPolicy, "delete"), new(TopicConfigs.MessageTimestampType, nameof(TimestampType.LogAppendTime))];

    public static readonly ConfigKey[] Keys =
    [
        Key(
            Target, ConfigType.String, "", _ => null,
            "Makes a new topic a schedule, and names the topic that gets its records when they are due."),
        Key(
            Delay, ConfigType.Long, "0", ConfigValues.Range(0, CenturyMs),
            "How long a record without the header chronik.deliver.at waits. Only a new topic can set it."),
        Key(MaxDelay, ConfigType.Long, $"{30 * DayMs}", ConfigValues.Range(0, CenturyMs), "A record that would wait longer is refused."),
        Key(
            MaxRecords, ConfigType.Int, "2000000", ConfigValues.Range(1, 20_000_000),
            "How many records may wait in a partition. Further ones get NOT_ENOUGH_REPLICAS, and producers retry. Cancelling still works."),
        Key(
            ResumeAt, ConfigType.String, "", text => text.Length == 0 ? null : DeliveryTime.Parse(Encoding.UTF8.GetBytes(text), out _),
            "After a restore or a take-over: deliver all records that were due from this time on, also a second time."),
        Key(
            IdScope, ConfigType.String, "topic", ConfigValues.OneOf("topic", PartitionScope),
            "Whether an id replaces and cancels records in the whole topic, or only in the partition that it is written to."),
    ];

    /// <summary>Null for a topic without a schedule.</summary>
    public static string? TargetOf(IReadOnlyDictionary<string, string> configs) =>
        configs.GetValueOrDefault(Target) is { Length: > 0 } target ? target : null;

    /// <summary>
    /// Null for a topic without a schedule. <c>version</c> is the metadata's version of these configs. It shows which of two values of
    /// schedule.resume.at is newer.
    /// </summary>
    public static ScheduleConfig? Parse(IReadOnlyDictionary<string, string> configs, long version = 0)
    {
        if (TargetOf(configs) is not { } target) return null;
        _ = DeliveryTime.Parse(Encoding.UTF8.GetBytes(configs.GetValueOrDefault(ResumeAt, "")), out long resumeAtMs);
        return new ScheduleConfig(target, Number(Delay), Number(MaxDelay), (int)Number(MaxRecords), resumeAtMs)
        {
            ResumeVersion = resumeAtMs == 0 ? 0 : version, // 0 means that no time is set.
        };

        long Number(string name) => ConfigValues.Long(configs.GetValueOrDefault(name) ?? Keys.First(key => key.Name == name).Default);
    }

    public static string? RefuseWithoutTarget(IReadOnlyDictionary<string, string> configs)
    {
        if (TargetOf(configs) is not null) return null;
        ConfigKey? useless = Keys.FirstOrDefault(key => configs.GetValueOrDefault(key.Name, key.Default) != key.Default);
        return useless is null ? null : $"{useless.Name} needs {Target}, which only a new topic can get.";
    }

    public static string? RefuseWithoutImplied(IReadOnlyDictionary<string, string> configs)
    {
        if (TargetOf(configs) is null) return null;
        foreach ((string name, string value) in Implied)
            if (configs.GetValueOrDefault(name) != value) return $"A topic with {Target} needs {name}={value}.";
        return null;
    }

    public static string? RefuseDelay(IReadOnlyDictionary<string, string> configs) =>
        Parse(configs) is { } schedule && schedule.DelayMs > schedule.MaxDelayMs
            ? $"{Delay} must not be above {MaxDelay}, which is {schedule.MaxDelayMs}."
            : null;

    /// <summary>
    /// The delay cannot change, because each new leader computes the due times from it. The target cannot change, because the producers of
    /// the waiting records were checked for that target.
    /// </summary>
    public static string? RefuseChange(IReadOnlyDictionary<string, string> before, IReadOnlyDictionary<string, string> after)
    {
        ScheduleConfig? old = Parse(before);
        ScheduleConfig? wanted = Parse(after);
        return old?.Target == wanted?.Target && old?.DelayMs == wanted?.DelayMs
            ? null
            : $"{Target} and {Delay} are chosen when a topic is created, and stay: its records depend on them. Create another topic.";
    }

    public static string? RefuseTarget(TopicChange change)
    {
        if (TargetOf(change.Configs) is not { } target) return null;
        string? problem = target == change.Name
            ? "a topic cannot deliver to itself"
            : DeliveryTargets.RefuseName(DeliveryTargets.Of(change.Draft).ForSchedule(target));
        return problem is null ? null : $"Invalid value for configuration {Target}: {problem}.";
    }

    /// <summary>True if an id that is written to one partition must be looked for in the others.</summary>
    public static bool SharesIds(TopicImage topic) => topic.Partitions.Length > 1 && HasTopicScope(topic);

    /// <summary>True if an id holds in all partitions of a schedule, also in those that this image does not show yet.</summary>
    public static bool HasTopicScope(TopicImage topic)
    {
        if (topic.Configs.IsEmpty) return false;
        bool isSchedule = TargetOf(topic.Configs) is not null;
        return isSchedule && topic.Configs.GetValueOrDefault(IdScope) != PartitionScope;
    }

    private static ConfigKey Key(string name, ConfigType type, string value, Func<string, string?> check, string doc) =>
        new() { Name = name, Type = type, Default = value, Check = check, Doc = doc };
}
