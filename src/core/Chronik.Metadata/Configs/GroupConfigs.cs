using System.Collections.Immutable;
using System.Xml;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>The configs of single groups.</summary>
internal static class GroupConfigs
{
    internal const string ShareLockDuration = "share.record.lock.duration.ms";
    internal const string ShareDeliveryCount = QueueKeys.DeliveryLimit;
    internal const string ShareMaxLocks = "share.partition.max.record.locks";
    internal const string ShareReset = QueueKeys.Reset;
    internal const string ShareIsolation = QueueKeys.Isolation;
    internal const string ShareOrdering = QueueKeys.Ordering;
    internal const string ShareRenewal = "share.renew.acknowledge.enable";
    internal const string ShareBackoff = QueueKeys.Backoff;
    internal const string ShareBackoffMax = "share.retry.backoff.max.ms";
    internal const string StreamsStandbys = "streams.num.standby.replicas";
    internal const string StreamsDelay = "streams.initial.rebalance.delay.ms";
    internal const string Latest = "latest";
    internal const string ReadCommitted = QueueKeys.ReadCommitted;
    internal const string ByKey = QueueKeys.ByKey;
    private const string Earliest = "earliest";
    private const string ByDuration = "by_duration:";
    private const int HeartbeatsPerSession = 3; // The minimum. With fewer, one lost heartbeat could end the session.

    private static readonly Dictionary<string, ConfigKey> ByName =
        GroupConfigTable.Keys.Append(DeadLetterConfigs.AuthorKey).ToDictionary(key => key.Name, StringComparer.Ordinal);

    public static IReadOnlyList<ConfigKey> Keys => GroupConfigTable.Keys;

    public static ConfigKey? Find(string name) => ByName.GetValueOrDefault(name);

    /// <summary>The ids of the groups with share.ordering=key, sorted.</summary>
    public static IEnumerable<string> OrderedGroups(MetadataImage image) => image.GroupConfigs
        .Where(group => group.Value.GetValueOrDefault(ShareOrdering) == ByKey).Select(group => group.Key).Order(StringComparer.Ordinal);

    /// <summary>A group's effective configs. The group need not exist.</summary>
    public static GroupConfig Parse(MetadataImage image, string group, NodeId node, BrokerSettings settings)
    {
        ImmutableSortedDictionary<string, string> own = image.ConfigsOf(ConfigResource.OfGroup(group));
        string reset = Text(ShareReset);
        return new GroupConfig
        {
            Consumer = Timings(GroupConfigTable.Consumer),
            Migration = Enum.Parse<GroupMigration>(
                BrokerConfigs.Value(image, node, settings, GroupConfig.MigrationKey), ignoreCase: true),
            Share = Timings(GroupConfigTable.Share),
            Streams = Timings(GroupConfigTable.Streams),
            ShareLockDurationMs = Number(ShareLockDuration),
            ShareDeliveryCountLimit = Number(ShareDeliveryCount),
            SharePartitionMaxLocks = Number(ShareMaxLocks),
            ShareOffsetReset = reset switch
            {
                Latest => ShareOffsetReset.Latest,
                Earliest => ShareOffsetReset.Earliest,
                _ => ShareOffsetReset.ByDuration,
            },
            ShareResetAge = AgeOf(reset) ?? TimeSpan.Zero,
            ShareReadsCommitted = Text(ShareIsolation) == ReadCommitted,
            ShareAllowsRenewal = ConfigValues.Boolean(Text(ShareRenewal)),
            ShareOrdersByKey = Text(ShareOrdering) == ByKey,
            ShareBackoffMs = Number(ShareBackoff),
            ShareBackoffMaxMs = Number(ShareBackoffMax),
            StreamsStandbyReplicas = Number(StreamsStandbys),
            StreamsInitialRebalanceDelayMs = Number(StreamsDelay),
        };

        GroupTimings Timings(string kind)
        {
            int session = Number($"{kind}.session.timeout.ms");
            return new GroupTimings
            {
                SessionTimeoutMs = session,
                HeartbeatIntervalMs = Math.Min(Number($"{kind}.heartbeat.interval.ms"), Math.Max(1, session / HeartbeatsPerSession)),
                AssignmentIntervalMs = Number($"{kind}.assignment.interval.ms"),
            };
        }

        string Text(string name)
        {
            if (own.TryGetValue(name, out string? value)) return value;
            ConfigKey key = ByName[name];
            return key.BrokerKey is null ? key.Default : BrokerConfigs.Value(image, node, settings, key.BrokerKey);
        }

        // The broker's limits may have changed since the group got its value.
        int Number(string name)
        {
            (string? minKey, string? maxKey) = GroupConfigTable.LimitsOf(name);
            int value = ConfigValues.Int(Text(name));
            if (maxKey is not null) value = Math.Min(value, BrokerConfigs.IntValue(image, node, settings, maxKey));
            return minKey is null ? value : Math.Max(value, BrokerConfigs.IntValue(image, node, settings, minKey));
        }
    }

    public static IReadOnlyList<ConfigDescription> Describe(MetadataImage image, string group, NodeId node, BrokerSettings settings)
    {
        ImmutableSortedDictionary<string, string> own = image.ConfigsOf(ConfigResource.OfGroup(group));
        return [.. GroupConfigTable.Keys.Select(Describe)];

        ConfigDescription Describe(ConfigKey key)
        {
            List<ConfigSynonym> synonyms = [];
            if (own.TryGetValue(key.Name, out string? value)) synonyms.Add(new ConfigSynonym(key.Name, value, ConfigSource.DynamicGroup));
            if (key.BrokerKey is null) synonyms.Add(new ConfigSynonym(key.Name, key.Default, ConfigSource.Default));
            else synonyms.AddRange(BrokerConfigs.Synonyms(image, node, settings, key.BrokerKey));
            return new ConfigDescription(key, synonyms[0].Value, synonyms[0].Source, IsReadOnly: false, synonyms);
        }
    }

    /// <summary>Why a group's config cannot have this value, naming both; null if it can.</summary>
    internal static string? WhyNotValid(MetadataImage image, DecisionContext context, string name, string value)
    {
        if (Find(name) is not { } key)
            return $"Unknown group config name: {name}{Nearest.Question(name, Keys.Select(known => known.Name))}";
        if (ConfigValues.WhyNotValid(key, value) is { } refusal) return refusal;
        if (name == DeadLetterConfigs.Author) return null; // The table does not list it.
        if (name == QueueKeys.ValueTypes && image.Level < FeatureLevel.Newest) return NeedsNewestLevel(name);
        (string? minKey, string? maxKey) = GroupConfigTable.LimitsOf(name);
        if (minKey is not null && ConfigValues.Int(value) < Limit(minKey)) return Outside("least", minKey);
        if (maxKey is not null && ConfigValues.Int(value) > Limit(maxKey)) return Outside("most", maxKey);
        return null;

        int Limit(string brokerKey) => BrokerConfigs.IntValue(image, context.Self, context.Settings, brokerKey);
        string Outside(string side, string brokerKey) =>
            $"Invalid value '{value}' for configuration {name}: must be at {side} {Limit(brokerKey)}, the broker's {brokerKey}";
    }

    internal static string NeedsNewestLevel(string what) =>
        $"{what} needs level {FeatureLevel.Newest}. When all nodes are upgraded, run: chronik cluster level {FeatureLevel.Newest}";

    internal static string? CheckValueTypes(string value) =>
        ConfigValues.List(value).All(item => item.Split(':') is [[_, ..], [_, ..]]) ? null : "each item must be TOPIC:TYPE";

    internal static string? CheckReset(string value) => value is Latest or Earliest || AgeOf(value) is not null
        ? null
        : $"must be {Earliest}, {Latest} or {ByDuration}PnDTnHnMn.nS";

    /// <summary>The duration in by_duration:PT1H; null if there is none, or if it is negative or has years or months.</summary>
    private static TimeSpan? AgeOf(string value)
    {
        if (!value.StartsWith(ByDuration, StringComparison.Ordinal)) return null;
        string duration = value[ByDuration.Length..].ToUpperInvariant();
        if (duration.Split('T')[0].AsSpan().ContainsAny('Y', 'M')) return null;
        try
        {
            TimeSpan age = XmlConvert.ToTimeSpan(duration);
            return age >= TimeSpan.Zero ? age : null;
        }
        catch (Exception wrong) when (wrong is FormatException or OverflowException)
        {
            return null;
        }
    }
}
