using Chronik.Model;
using static Chronik.Metadata.TopicConfigs;

namespace Chronik.Metadata;

/// <summary>Decides which topics are copied to the object store, and validates the configs that go with remote.storage.enable.</summary>
/// <remarks>
/// A store gets every topic that is not excluded. But local retention and its rules apply only where remote.storage.enable was set to
/// true, so that naming a store neither deletes local records nor makes a topic invalid. A function named <c>value</c> returns a config's
/// effective value; for remote.storage.enable, that is false unless it was set. A Refuse method returns its reason, or null.
/// </remarks>
internal static class RemoteConfigs
{
    /// <summary>The brokers' default for remote.storage.enable.</summary>
    public const string CopyAll = "log.remote.storage.enable";

    private const long SameAsRetention = -2; // In local.retention.*: use the value of retention.*.

    /// <summary>
    /// True if the topic has a copy in the object store. A restore needs committed offsets and schemas, but no transaction log, because it
    /// ends all transactions.
    /// </summary>
    public static bool IsRemote(MetadataImage image, TopicImage topic, NodeId node, BrokerSettings settings)
    {
        if (!settings.HasObjectStore) return false;
        if (topic.Name == TopicNames.ConsumerOffsets) return true;
        if (TopicNames.IsInternal(topic.Name)) return IsTrue(topic.Configs, RemoteStorageEnable);
        return topic.Name == TopicNames.Schemas || IsIncluded(image, topic.Name, topic.Configs, node, settings);
    }

    /// <summary>True if the store gets the topics that do not set remote.storage.enable.</summary>
    public static bool CopiesByDefault(MetadataImage image, NodeId node, BrokerSettings settings) =>
        settings.HasObjectStore && (BrokerConfigs.Chosen(image, node, settings, CopyAll) is not { } chosen || ConfigValues.Boolean(chosen));

    /// <summary>True if the topic's new records go to the object store.</summary>
    public static bool IsCopied(MetadataImage image, TopicImage topic, NodeId node, BrokerSettings settings) =>
        IsRemote(image, topic, node, settings) && !IsTrue(topic.Configs, RemoteCopyDisable);

    /// <summary>The users' topics whose new records a restore would lack.</summary>
    public static IEnumerable<TopicImage> Uncopied(MetadataImage image, NodeId node, BrokerSettings settings) =>
        image.Topics.Values.Where(topic => !TopicNames.IsInternal(topic.Name) && !IsCopied(image, topic, node, settings));

    /// <summary>
    /// The values that <see cref="TopicRules"/> validates. A topic without remote configs of its own counts as not remote, so that the
    /// brokers' default (<see cref="CopyAll"/>) never makes it invalid.
    /// </summary>
    public static Func<string, string> ValuesToValidate(TopicChange change)
    {
        bool hasRemoteConfigs = Array.Exists([RemoteStorageEnable, LocalRetentionMs, LocalRetentionBytes], change.Configs.ContainsKey);
        if (hasRemoteConfigs) return change.Value;
        return key => key == RemoteStorageEnable ? "false" : change.Value(key);
    }

    /// <summary>Names the config because of which the brokers must keep all of a topic's records; null if there is none.</summary>
    public static string? NeedOfLocalRecords(Func<string, string> value)
    {
        if (value(KeyIndex) != Find(KeyIndex)!.Default) return KeyIndex;
        if (value(ScheduleConfigs.Target) != Find(ScheduleConfigs.Target)!.Default) return ScheduleConfigs.Target;
        return Compacts(CleanupPolicy, value(CleanupPolicy)) ? $"{CleanupPolicy}=compact" : null;
    }

    public static long LocalRetention(Func<string, string> value, string localKey, string totalKey)
    {
        long local = ConfigValues.Long(value(localKey));
        return local == SameAsRetention ? ConfigValues.Long(value(totalKey)) : local;
    }

    /// <summary>How much of the copied records the brokers keep; -1 for no limit.</summary>
    public static (long Ms, long Bytes) LocalLimits(Func<string, string> value) => IsTiered(value) && NeedOfLocalRecords(value) is null
        ? (LocalRetention(value, LocalRetentionMs, RetentionMs), LocalRetention(value, LocalRetentionBytes, RetentionBytes))
        : (-1, -1); // The brokers keep all records, even if their default for local retention is shortened later.

    public static string? RefuseCopyAll(Draft draft, string name, string value) =>
        name == CopyAll && ConfigValues.Boolean(value) && !draft.Context.Settings.HasObjectStore ? NoStoreFor(CopyAll) : null;

    public static string? RefuseShorterLocalRetention(Func<string, string> value)
    {
        if (!IsTiered(value)) return null;
        bool isShortened = LocalRetention(value, LocalRetentionMs, RetentionMs) != ConfigValues.Long(value(RetentionMs))
            || LocalRetention(value, LocalRetentionBytes, RetentionBytes) != ConfigValues.Long(value(RetentionBytes));
        return isShortened && NeedOfLocalRecords(value) is { } need
            ? $"A topic with {need} needs all its records on the brokers: set {LocalRetentionMs} and {LocalRetentionBytes} to -2."
            : null;
    }

    /// <summary>Brokers cannot keep records longer than the topic does.</summary>
    public static string? RefuseLongerLocalRetention(Func<string, string> value) => IsTiered(value)
        ? RefuseLonger(value, LocalRetentionMs, RetentionMs) ?? RefuseLonger(value, LocalRetentionBytes, RetentionBytes)
        : null;

    public static string? RefuseWithoutStore(TopicChange change) =>
        IsTrue(change.Configs, RemoteStorageEnable) && !change.Draft.Context.Settings.HasObjectStore
            ? NoStoreFor(RemoteStorageEnable)
            : null;

    /// <summary>
    /// Turning off remote.storage.enable deletes the topic's records in the object store, so the user must confirm it with a second config.
    /// </summary>
    public static string? RefuseDisabling(TopicChange change)
    {
        bool disables = Includes(change.Before.Configs) && !Includes(change.Configs);
        return disables && !IsTrue(change.Configs, RemoteDeleteOnDisable)
            ? "The object store has records of this topic. To keep them there and copy no more, set remote.log.copy.disable=true. To "
                + "delete them, set remote.log.delete.on.disable=true together with remote.storage.enable=false."
            : null;

        bool Includes(IReadOnlyDictionary<string, string> configs) =>
            IsIncluded(change.Draft.Image, change.Name, configs, change.Draft.Context.Self, change.Draft.Context.Settings);
    }

    /// <summary>
    /// True if the topic's copy is to be deleted: copying is off, and the user has confirmed the deletion. Without the confirmation, a
    /// broker that starts with log.remote.storage.enable=false by mistake would delete copies.
    /// </summary>
    public static bool IsCopyDeleted(MetadataImage image, TopicImage topic, NodeId node, BrokerSettings settings) =>
        IsTrue(topic.Configs, RemoteDeleteOnDisable) && !IsRemote(image, topic, node, settings);

    private static string NoStoreFor(string key) =>
        $"This broker has no object store, so {key} cannot be true. chronik.remote.store names one.";

    private static string? RefuseLonger(Func<string, string> value, string localKey, string totalKey)
    {
        long total = ConfigValues.Long(value(totalKey));
        long local = ConfigValues.Long(value(localKey));
        if (total < 0 || local == SameAsRetention || (local >= 0 && local <= total)) return null;
        return $"Invalid value {local} for configuration {localKey}: it must not be above {totalKey}, which is {total}. "
            + "-2 stands for the same.";
    }

    private static bool IsIncluded(
        MetadataImage image, string name, IReadOnlyDictionary<string, string> configs, NodeId node, BrokerSettings settings)
    {
        if (configs.TryGetValue(RemoteStorageEnable, out string? own)) return ConfigValues.Boolean(own);
        return CopiesByDefault(image, node, settings) || (settings.HasObjectStore && CopyFollowers.Of(image).Contains(name));
    }

    private static bool IsTiered(Func<string, string> value) => ConfigValues.Boolean(value(RemoteStorageEnable));

    private static bool IsTrue(IReadOnlyDictionary<string, string> configs, string key) => configs.GetValueOrDefault(key) == "true";
}
