using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>The names of topic configs, and their effective values: the topic's own, or else the broker's.</summary>
internal static class TopicConfigs
{
    public const string CleanupPolicy = "cleanup.policy";

    public const string RetentionMs = "retention.ms";

    public const string RetentionBytes = "retention.bytes";

    public const string SegmentBytes = "segment.bytes";

    public const string SegmentMs = "segment.ms";

    public const string MaxMessageBytes = "max.message.bytes";

    public const string MessageTimestampType = "message.timestamp.type";

    public const string MessageTimestampBeforeMaxMs = "message.timestamp.before.max.ms";

    public const string MessageTimestampAfterMaxMs = "message.timestamp.after.max.ms";

    public const string MinInsyncReplicas = "min.insync.replicas";

    public const string CompressionType = "compression.type";

    public const string LeaderThrottledReplicas = "leader.replication.throttled.replicas";

    public const string FollowerThrottledReplicas = "follower.replication.throttled.replicas";

    public const string MinCleanableDirtyRatio = "min.cleanable.dirty.ratio";

    public const string MinCompactionLagMs = "min.compaction.lag.ms";

    public const string MaxCompactionLagMs = "max.compaction.lag.ms";

    public const string DeleteRetentionMs = "delete.retention.ms";

    public const string LocalRetentionMs = "local.retention.ms";

    public const string LocalRetentionBytes = "local.retention.bytes";

    public const string RemoteStorageEnable = "remote.storage.enable";

    public const string RemoteCopyDisable = "remote.log.copy.disable";

    public const string RemoteDeleteOnDisable = "remote.log.delete.on.disable";

    /// <summary>Not a config of Kafka.</summary>
    public const string Durability = "durability";

    /// <summary>Not a config of Kafka.</summary>
    public const string LeaderDataCenter = "leader.datacenter";

    /// <summary>Not a config of Kafka.</summary>
    public const string KeyIndex = "key.index";

    private static readonly ConfigKey[] Table = TopicConfigTable.Keys;
    private static readonly Dictionary<string, ConfigKey> ByName = Table.ToDictionary(key => key.Name, StringComparer.Ordinal);

    public static IReadOnlyList<ConfigKey> Keys => Table;

    public static ConfigKey? Find(string name) => ByName.GetValueOrDefault(name);

    public static string Value(MetadataImage image, TopicImage topic, NodeId node, BrokerSettings settings, string key)
    {
        if (topic.Configs.TryGetValue(key, out string? value)) return value;
        // An older version created the registry's topic without this setting.
        if (key == Durability && SchemasTopic.IsOfRegistry(topic.Name, settings)) return "fsync";
        // The records of an index are state: a key that expires would lose its value, and its versions would begin again.
        if (key == RetentionMs && KeyIndexConfigs.ModeOf(topic.Configs) != KeyIndexMode.Off && !HasBrokerRetention(image, node, settings))
            return "-1";
        ConfigKey known = ByName[key];
        return known.BrokerKey is null ? known.Default : BrokerConfigs.Value(image, node, settings, known.BrokerKey);
    }

    /// <summary>Whether a list such as <see cref="LeaderThrottledReplicas"/> names a partition's replica on a broker.</summary>
    public static bool IsThrottled(TopicImage topic, string key, int partition, NodeId node) =>
        topic.Configs.TryGetValue(key, out string? replicas)
        && (replicas == "*" || ConfigValues.List(replicas).Contains($"{partition}:{node}"));

    public static TopicConfig Parse(MetadataImage image, TopicImage topic, NodeId node, BrokerSettings settings)
    {
        string Value(string key) => TopicConfigs.Value(image, topic, node, settings, key);
        string[] policies = ConfigValues.List(Value(CleanupPolicy));
        KeyIndexMode keys = KeyIndexConfigs.ModeOf(topic.Configs);
        (long localMs, long localBytes) = RemoteConfigs.LocalLimits(Value);
        bool takesLetters = ConfigValues.Boolean(Value(DeadLetterConfigs.Consent));
        return new TopicConfig
        {
            IsCompacted = policies.Contains("compact"),
            IsDeleted = policies.Contains("delete"),
            IsInternal = TopicNames.IsInternal(topic.Name),
            RetentionMs = ConfigValues.Long(Value(RetentionMs)),
            // The brokers' retention is chosen for topics in general. Nothing else has the record of an open letter.
            SparesUnfinished = !topic.Configs.ContainsKey(RetentionMs) && (takesLetters || !HasBrokerRetention(image, node, settings)),
            TakesLetters = takesLetters,
            RetentionBytes = ConfigValues.Long(Value(RetentionBytes)),
            SegmentBytes = ConfigValues.Int(Value(SegmentBytes)),
            SegmentMs = ConfigValues.Long(Value(SegmentMs)),
            MaxMessageBytes = ConfigValues.Int(Value(MaxMessageBytes)),
            TimestampType = Enum.Parse<TimestampType>(Value(MessageTimestampType)),
            TimestampBeforeMaxMs = ConfigValues.Long(Value(MessageTimestampBeforeMaxMs)),
            TimestampAfterMaxMs = ConfigValues.Long(Value(MessageTimestampAfterMaxMs)),
            MinInsyncReplicas = ConfigValues.Int(Value(MinInsyncReplicas)),
            CompressionType = Value(CompressionType),
            Durability = Value(Durability) == "relaxed" ? Model.Durability.Relaxed : Model.Durability.Fsync,
            MinCleanableDirtyRatio = ConfigValues.Double(Value(MinCleanableDirtyRatio)),
            MinCompactionLagMs = ConfigValues.Long(Value(MinCompactionLagMs)),
            MaxCompactionLagMs = ConfigValues.Long(Value(MaxCompactionLagMs)),
            DeleteRetentionMs = ConfigValues.Long(Value(DeleteRetentionMs)),
            IsRemote = RemoteConfigs.IsRemote(image, topic, node, settings),
            IsCopyDeleted = RemoteConfigs.IsCopyDeleted(image, topic, node, settings),
            LocalRetentionMs = localMs,
            LocalRetentionBytes = localBytes,
            IsCopyDisabled = ConfigValues.Boolean(Value(RemoteCopyDisable)),
            RestoredEpoch = topic.RestoredEpoch,
            RestoredPartitions = topic.RestoredPartitions,
            SchemaChecks = SchemaConfigs.ChecksOf(topic.Configs),
            KeyIndex = keys,
            EraseMs = KeyIndexConfigs.EraseMsOf(topic.Configs),
            IndexedHeader = Value(KeyIndexConfigs.IndexedHeader) is { Length: > 0 } header ? header : null,
            RequiredHeaders = Value(KeyIndexConfigs.RequiredHeaders),
            ImportSource = ImportConfigs.SourceOf(topic.Configs),
            ImportedEpoch = ConfigValues.Int(Value(ImportConfigs.Epoch)),
            ImportedEnds = Value(ImportConfigs.Ends),
            Schedule = ScheduleConfigs.Parse(topic.Configs, image.ConfigVersion),
            VersionedPartitions = keys == KeyIndexMode.Versions ? topic.Partitions.Length : 0,
        };
    }

    public static IReadOnlyList<ConfigDescription> Describe(MetadataImage image, TopicImage topic, NodeId node, BrokerSettings settings)
    {
        ConfigDescription[] descriptions = new ConfigDescription[Table.Length];
        for (int i = 0; i < Table.Length; i++)
        {
            ConfigKey key = Table[i];
            List<ConfigSynonym> synonyms = [];
            if (topic.Configs.TryGetValue(key.Name, out string? value))
                synonyms.Add(new ConfigSynonym(key.Name, value, ConfigSource.DynamicTopic));
            if (key.BrokerKey is null) synonyms.Add(new ConfigSynonym(key.Name, key.Default, ConfigSource.Default));
            else synonyms.AddRange(BrokerConfigs.Synonyms(image, node, settings, key.BrokerKey));
            ConfigSource source = synonyms.Count > 0 ? synonyms[0].Source : ConfigSource.Default;
            bool isCopied = key.Name == RemoteStorageEnable && RemoteConfigs.IsRemote(image, topic, node, settings);
            value = isCopied ? "true" : Value(image, topic, node, settings, key.Name);
            descriptions[i] = new ConfigDescription(key, value, source, IsReadOnly: false, synonyms);
        }

        return descriptions;
    }

    /// <summary>Why a topic's config cannot have this value, naming both; null if it can.</summary>
    public static string? Refusal(string name, string value) =>
        Find(name) is { } key
            ? ConfigValues.WhyNotValid(key, value)
            : $"Unknown topic config name: {name}{Nearest.Question(name, Table.Select(known => known.Name))}";

    /// <summary>Why valid values contradict each other; null if they do not.</summary>
    /// <param name="value">Returns the new effective value of a config.</param>
    public static string? Conflict(Func<string, string> value) =>
        TopicRules.ValueRules.Select(rule => rule.Check(value)).FirstOrDefault(reason => reason is not null);

    internal static string? RefuseCompactionLags(Func<string, string> value)
    {
        long min = ConfigValues.Long(value(MinCompactionLagMs));
        long max = ConfigValues.Long(value(MaxCompactionLagMs));
        return min > max ? $"conflict topic config setting {MinCompactionLagMs} ({min}) > {MaxCompactionLagMs} ({max})" : null;
    }

    internal static bool Compacts(string name, string value) =>
        name is CleanupPolicy or "log.cleanup.policy" && ConfigValues.List(value).Contains("compact");

    private static bool HasBrokerRetention(MetadataImage image, NodeId node, BrokerSettings settings) =>
        BrokerConfigs.Chosen(image, node, settings, ByName[RetentionMs].BrokerKey!) is not null;
}
