using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>A broker's configs under Kafka's names, for DescribeConfigs and as defaults of topics.</summary>
internal static class BrokerConfigs
{
    public const string ReplicaLagTimeMaxMs = "replica.lag.time.max.ms";

    public const string LeaderThrottledRate = "leader.replication.throttled.rate";

    public const string FollowerThrottledRate = "follower.replication.throttled.rate";

    /// <summary>The only value of <c>authorizer.class.name</c>, under which Kafka's operators know access control lists.</summary>
    public const string StandardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

    internal const string DefaultReplicationFactor = "default.replication.factor";

    private static readonly ConfigKey[] Table = BrokerConfigTable.Keys;
    private static readonly BrokerSettings NoSettings = new();
    private static readonly Dictionary<string, ConfigKey> ByName = Table.ToDictionary(key => key.Name, StringComparer.Ordinal);

    public static IReadOnlyList<ConfigKey> Keys => Table;

    public static ConfigKey? Find(string name) => ByName.GetValueOrDefault(name);

    /// <summary>The defaults that a new cluster records for itself: 3 replicas per topic if 3 or more nodes create it.</summary>
    /// <param name="founders">How many nodes create the cluster.</param>
    public static IReadOnlyList<MetadataRecord> AtFounding(int founders) => founders < ReplicationFactors.Safe
        ? []
        : [new ConfigChanged(ConfigResource.ClusterDefaults, DefaultReplicationFactor, $"{ReplicationFactors.Safe}")];

    /// <summary>True if the cluster recorded no default replication factor when it was created, as with fewer than 3 nodes.</summary>
    internal static bool BeganSmall(MetadataImage image) =>
        Recorded(image, ConfigResource.ClusterDefaults, DefaultReplicationFactor) is null;

    /// <summary>
    /// The effective value on a broker: its dynamic config, the dynamic config of all brokers, its configuration file, or the default.
    /// </summary>
    public static string Value(MetadataImage image, NodeId node, BrokerSettings settings, string key) =>
        Chosen(image, node, settings, key) ?? Default(image, key);

    /// <summary>The value that an operator has set for a broker; null if the default applies.</summary>
    public static string? Chosen(MetadataImage image, NodeId node, BrokerSettings settings, string key)
    {
        if (ByName[key].IsDynamic)
        {
            if (Recorded(image, ConfigResource.OfBroker(node), key) is { } own) return own;
            if (Recorded(image, ConfigResource.AllBrokers, key) is { } common) return common;
        }

        return settings.Find(key) ?? CoarserUnits.Find(settings, key);
    }

    public static int IntValue(MetadataImage image, NodeId node, BrokerSettings settings, string key) =>
        ConfigValues.Int(Value(image, node, settings, key));

    /// <summary>The value of a duration that cannot change while the broker runs.</summary>
    public static TimeSpan OwnDuration(BrokerSettings settings, string key) =>
        TimeSpan.FromMilliseconds(ConfigValues.Long(settings.Find(key) ?? ByName[key].Default));

    public static bool BooleanValue(MetadataImage image, NodeId node, BrokerSettings settings, string key) =>
        ConfigValues.Boolean(Value(image, node, settings, key));

    /// <summary>
    /// The value of <see cref="LeaderThrottledRate"/> or <see cref="FollowerThrottledRate"/> on a broker, in bytes per second;
    /// <see cref="long.MaxValue"/> without a limit.
    /// </summary>
    public static long ThrottledRate(MetadataImage image, NodeId node, string key) =>
        ConfigValues.Long(Value(image, node, NoSettings, key));

    public static IReadOnlyList<ConfigDescription> Describe(MetadataImage image, NodeId node, BrokerSettings settings)
    {
        List<ConfigDescription> descriptions = [];
        foreach (ConfigKey key in Table)
        {
            List<ConfigSynonym> synonyms = Synonyms(image, node, settings, key.Name);
            if (key.Type == ConfigType.Password) synonyms = synonyms.ConvertAll(synonym => synonym with { Value = null });
            ConfigSource source = synonyms.Count > 0 ? synonyms[0].Source : ConfigSource.Default;
            descriptions.Add(new ConfigDescription(key, synonyms.FirstOrDefault()?.Value, source, !key.IsDynamic, synonyms));
        }

        return descriptions;
    }

    /// <summary>The dynamic configs of all brokers. DescribeConfigs shows them for a broker without a name.</summary>
    public static IReadOnlyList<ConfigDescription> DescribeAllBrokers(MetadataImage image)
    {
        List<ConfigDescription> descriptions = [];
        foreach (ConfigKey key in Table)
        {
            if (Recorded(image, ConfigResource.AllBrokers, key.Name) is not { } value) continue;
            ConfigSynonym synonym = new(key.Name, value, ConfigSource.DynamicDefaultBroker);
            descriptions.Add(new ConfigDescription(key, value, ConfigSource.DynamicDefaultBroker, IsReadOnly: false, [synonym]));
        }

        return descriptions;
    }

    /// <summary>
    /// All places that set a config, the effective one first. As in Kafka, the list is empty for a duration that is set only in a coarser
    /// unit.
    /// </summary>
    internal static List<ConfigSynonym> Synonyms(MetadataImage image, NodeId node, BrokerSettings settings, string name)
    {
        List<ConfigSynonym> synonyms = [];
        if (Recorded(image, ConfigResource.OfBroker(node), name) is { } own)
            synonyms.Add(new ConfigSynonym(name, own, ConfigSource.DynamicBroker));
        if (Recorded(image, ConfigResource.AllBrokers, name) is { } common)
            synonyms.Add(new ConfigSynonym(name, common, ConfigSource.DynamicDefaultBroker));
        if (settings.Find(name) is { } set) synonyms.Add(new ConfigSynonym(name, set, ConfigSource.StaticBroker));
        string keyWithDefault = name;
        if (CoarserUnits.ByFinestKey.TryGetValue(name, out CoarserUnits.CoarserKey[]? coarser))
        {
            if (synonyms.Count == 0) return synonyms;
            foreach (CoarserUnits.CoarserKey key in coarser)
                if (settings.Find(key.Name) is { } value)
                    synonyms.Add(new ConfigSynonym(key.Name, value, ConfigSource.StaticBroker));
            keyWithDefault = coarser[^1].Name; // The default is shown in the coarsest unit, such as log.retention.hours.
        }

        string shown = name == RemoteConfigs.CopyAll && settings.HasObjectStore ? "true" : Default(image, keyWithDefault);
        synonyms.Add(new ConfigSynonym(keyWithDefault, shown, ConfigSource.Default));
        return synonyms;
    }

    private static string Default(MetadataImage image, string key)
    {
        if (Recorded(image, ConfigResource.ClusterDefaults, key) is { } recorded) return recorded;
        return key == DefaultReplicationFactor
            ? $"{Math.Clamp(ReplicationFactors.UsableBrokers(image), 1, ReplicationFactors.Safe)}"
            : ByName[key].Default;
    }

    private static string? Recorded(MetadataImage image, ConfigResource resource, string key) =>
        image.BrokerConfigs.TryGetValue(resource.Name, out ImmutableSortedDictionary<string, string>? configs)
            ? configs.GetValueOrDefault(key)
            : null;
}
