using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>The metadata that a backup has besides the topics.</summary>
internal static class MetadataBackup
{
    public static IEnumerable<byte[]> RecordsOf(MetadataImage image) =>
        image.ToRecords().Where(Includes).Select(MetadataRecordCodec.ToBytes);

    /// <summary>The values for topics that do not set them, without a setting for a single broker.</summary>
    public static SortedDictionary<string, string> TopicDefaultsOf(MetadataImage image, BrokerSettings settings) => new(
        TopicConfigs.Keys.Where(key => key.BrokerKey is not null)
            .ToDictionary(key => key.Name, key => BrokerConfigs.Value(image, NodeId.None, settings, key.BrokerKey!)),
        StringComparer.Ordinal);

    /// <summary>Whether a backup has a record. Lists the exclusions, so that a new kind of record is included by default.</summary>
    public static bool Includes(MetadataRecord record) => record switch
    {
        MetadataRestated or LevelChanged or ClusterFormed or ProducerIdsAllocated => false,
        BrokerRegistered or BrokerUnregistered or BrokerLivenessChanged or BrokerDrainingChanged or BrokerDemotionChanged => false,
        TopicCreated or TopicRestored or ReassignmentChanged or IsrChanged or FactorWanted => false,
        ConfigChanged { Resource: { Kind: ConfigResourceKind.Broker } brokers } => brokers == ConfigResource.AllBrokers,
        _ => true,
    };
}
