using Chronik.Model;
using static Chronik.Metadata.TopicConfigs;

namespace Chronik.Metadata;

/// <summary>What remote.storage.enable demands of a topic. The parameter <c>value</c> returns a config's value in effect.</summary>
internal static class RemoteConfigs
{
    private const long AsRetention = -2; // In local.retention.*: use the value of retention.*.

    /// <summary>The config for which replicas read their own log; null if there is none.</summary>
    public static string? NeedOfLocalRecords(Func<string, string> value) =>
        Array.Find([KeyIndex, ScheduleConfigs.Target], name => value(name) != Find(name)!.Default);

    public static long LocalRetention(Func<string, string> value, string local, string all) =>
        ConfigValues.Long(value(local)) is var set && set == AsRetention ? ConfigValues.Long(value(all)) : set;

    public static string? RefuseCompaction(Func<string, string> value) => IsRemote(value) && Compacts(CleanupPolicy, value(CleanupPolicy))
        ? "A compacted topic (cleanup.policy) cannot have remote.storage.enable=true."
        : null;

    public static string? RefuseShorterLocalRetention(Func<string, string> value)
    {
        if (!IsRemote(value)) return null;
        bool isShortened = LocalRetention(value, LocalRetentionMs, RetentionMs) != ConfigValues.Long(value(RetentionMs))
            || LocalRetention(value, LocalRetentionBytes, RetentionBytes) != ConfigValues.Long(value(RetentionBytes));
        return isShortened && NeedOfLocalRecords(value) is { } need
            ? $"A topic with {need} needs all its records on the brokers: set {LocalRetentionMs} and {LocalRetentionBytes} to -2."
            : null;
    }

    /// <summary>Brokers cannot keep records longer than the topic does.</summary>
    public static string? RefuseLongerLocalRetention(Func<string, string> value) => IsRemote(value)
        ? RefuseLonger(value, LocalRetentionMs, RetentionMs) ?? RefuseLonger(value, LocalRetentionBytes, RetentionBytes)
        : null;

    public static string? RefuseWithoutStore(TopicChange change)
    {
        if (!IsSet(change.Configs, RemoteStorageEnable)) return null;
        return change.Draft.Context.Settings.HasObjectStore
            ? change.Draft.Requires(FeatureLevel.Compacting, "To copy records to an object store")?.Message
            : "This broker has no object store, so remote.storage.enable cannot be true. chronik.remote.store names one.";
    }

    /// <summary>
    /// Turning off remote.storage.enable deletes the topic's records in the object store, so the user must confirm it with a second config.
    /// </summary>
    public static string? RefuseDisabling(TopicChange change)
    {
        bool disables = IsSet(change.Before.Configs, RemoteStorageEnable) && !IsSet(change.Configs, RemoteStorageEnable);
        return disables && !IsSet(change.Configs, RemoteDeleteOnDisable)
            ? "The object store has records of this topic. To keep them there and copy no more, set remote.log.copy.disable=true. To "
                + "delete them, set remote.log.delete.on.disable=true together with remote.storage.enable=false."
            : null;
    }

    /// <summary>True if the user has turned copying off, and confirmed the deletion. Committed offsets are always copied.</summary>
    public static bool IsCopyDeleted(TopicImage topic) => topic.Name != TopicNames.ConsumerOffsets
        && !IsSet(topic.Configs, RemoteStorageEnable) && IsSet(topic.Configs, RemoteDeleteOnDisable);

    private static string? RefuseLonger(Func<string, string> value, string local, string all)
    {
        long most = ConfigValues.Long(value(all));
        long set = ConfigValues.Long(value(local));
        if (most < 0 || set == AsRetention || (set >= 0 && set <= most)) return null;
        return $"Invalid value {set} for configuration {local}: it must not be above {all}, which is {most}. -2 stands for the same.";
    }

    private static bool IsRemote(Func<string, string> value) => ConfigValues.Boolean(value(RemoteStorageEnable));

    private static bool IsSet(IReadOnlyDictionary<string, string> configs, string key) => configs.GetValueOrDefault(key) == "true";
}
