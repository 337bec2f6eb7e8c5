using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>The settings that the topic of the schema registry needs.</summary>
internal static class SchemasTopic
{
    private const string Name = TopicNames.Schemas;

    public const string DeletionRefusal =
        $"{Name} holds the schemas that records refer to. To delete it, first take chronik.registry out of the settings of all nodes.";

    /// <summary>JSON's escapes can make the record of a schema several times as large as its text.</summary>
    private const int MaxMessageBytes = 8 << 20;

    public const string NeedsFsync = $"{Needs} {TopicConfigs.Durability}=fsync.";

    private const string Needs = $"The schema registry needs the topic {Name} with";

    /// <summary>A new topic gets these unless it has others, because the brokers' defaults may not suit the registry.</summary>
    public static readonly IReadOnlyList<(string Key, string Value)> Implied =
    [
        (TopicConfigs.CleanupPolicy, "compact"), (TopicConfigs.MaxMessageBytes, $"{MaxMessageBytes}"), (TopicConfigs.Durability, "fsync"),
    ];

    public static bool IsOfRegistry(string topic, BrokerSettings settings) => topic == Name && settings.HasRegistry;

    /// <summary>The topic gets as many replicas as __consumer_offsets.</summary>
    public static NewTopic BuildNewTopic(MetadataImage image, NodeId node, BrokerSettings settings, int expected)
    {
        NewTopic offsets = InternalTopics.ConsumerOffsets(image, node, settings, expected);
        return offsets with
        {
            Name = Name,
            PartitionCount = 1,
            Configs =
            [
                .. offsets.Configs, new(TopicConfigs.MaxMessageBytes, $"{MaxMessageBytes}"), new(TopicConfigs.Durability, "fsync"),
            ],
        };
    }

    /// <summary>
    /// How many schema ids all recoveries together have skipped. Each recovery also skips producer ids, so the number follows from the
    /// metadata, even if the topic is lost.
    /// </summary>
    public static int SkippedIds(MetadataImage image) =>
        (int)Math.Min((long)RecoveryGaps.CountRecoveries(image.NextProducerId) * RecoveryGaps.SchemaIds, int.MaxValue);

    /// <summary>True for the registry's topic if its settings are safe. Commands must then neither delete it nor make it unsafe.</summary>
    public static bool IsGuarded(Draft draft, TopicImage topic) =>
        IsOfRegistry(topic.Name, draft.Context.Settings) && WhyNotSafe(topic.Partitions.Length, topic.Configs) is null;

    /// <summary>
    /// True if this is _schemas, and too few of its brokers are live to elect a leader. Deleting the topic then counts as a recovery, so
    /// that schema ids jump.
    /// </summary>
    public static bool HasLostMajority(MetadataImage image, TopicImage topic)
    {
        if (topic.Name != Name || topic.Partitions.Length != 1) return false;
        IReadOnlyList<NodeId> replicas = topic.Partitions[0].Origin;
        int live = replicas.Count(node => image.Brokers.GetValueOrDefault(node) is { IsLive: true });
        return 2 * live <= replicas.Count;
    }

    public static string? RefuseNew(TopicChange change)
    {
        if (!IsOfRegistry(change.Name, change.Draft.Context.Settings)) return null;
        bool hasVersions = KeyIndexConfigs.ModeOf(change.Configs) == KeyIndexMode.Versions;
        return hasVersions ? $"{Needs} another key.index than versions." : WhyNotSafe(change.AddedPartitions, change.Configs);
    }

    public static string? RefuseChange(TopicChange change)
    {
        if (!IsGuarded(change.Draft, change.Before)) return null;
        return WhyNotSafe(change.Before.Partitions.Length + change.AddedPartitions, change.Configs);
    }

    /// <summary>Why such a topic could lose schemas, or their order; null if it is safe.</summary>
    public static string? WhyNotSafe(int partitions, IReadOnlyDictionary<string, string> configs)
    {
        if (partitions != 1) return $"{Needs} 1 partition, not {partitions}.";
        if (configs.GetValueOrDefault(TopicConfigs.CleanupPolicy) != "compact") return $"{Needs} {TopicConfigs.CleanupPolicy}=compact.";
        return configs.GetValueOrDefault(TopicConfigs.Durability) == "relaxed" ? NeedsFsync : null;
    }
}
