using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

internal static class MetadataSnapshot
{
    /// <summary>
    /// Returns the shortest list of records that gives this image: <see cref="MetadataRestated"/>, then all entries, ordered by id and
    /// name. Only <see cref="MetadataImage.Version"/> differs.
    /// </summary>
    public static IReadOnlyList<MetadataRecord> ToRecords(this MetadataImage image)
    {
        List<MetadataRecord> records = [new MetadataRestated()];
        // The level comes first, because the next records may need it.
        if (image.Level > FeatureLevel.None) records.Add(new LevelChanged(image.Level));
        if (image.ClusterId.Length > 0) records.Add(new ClusterFormed(image.ClusterId));
        foreach (BrokerImage broker in image.Brokers.Values.OrderBy(broker => broker.Id.Value))
        {
            records.Add(broker.ToRecord());
            if (!broker.IsLive) records.Add(new BrokerLivenessChanged(broker.Id, IsLive: false));
            if (broker.IsDraining)
                records.Add(new BrokerDrainingChanged(broker.Id, IsDraining: true, broker.IsLeaving) { IsStandby = broker.IsStandby });
            if (broker.IsDemoted) records.Add(new BrokerDemotionChanged(broker.Id, IsDemoted: true));
        }

        foreach (NodeId gone in image.Unregistered.OrderBy(id => id.Value)) records.Add(new BrokerUnregistered(gone));
        foreach (TopicImage topic in image.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            records.Add(new TopicCreated(topic.Name, topic.Id, topic.Partitions, topic.Configs));
            if (topic.RestoredEpoch > 0)
                records.Add(new TopicRestored(topic.Id, topic.RestoredEpoch, topic.RestoredPartitions) { Source = topic.RestoreSource });
            for (int i = 0; i < topic.Partitions.Length; i++)
            {
                PartitionImage partition = topic.Partitions[i];
                if (partition.IsMoving) records.Add(partition.ToRecord(topic.Id, i));
                if (partition.IsMoving || partition.IsrEpoch != LeaderEpoch.Unknown)
                    records.Add(new IsrChanged(topic.Id, i, partition.IsrEpoch, partition.Isr));
            }

            if (topic.WantedFactor != 0) records.Add(new FactorWanted(topic.Id, topic.WantedFactor));
        }

        records.AddRange(ConfigsOf(ConfigResourceKind.Broker, image.BrokerConfigs));
        records.AddRange(ConfigsOf(ConfigResourceKind.Group, image.GroupConfigs));
        records.AddRange(ConfigsOf(ConfigResourceKind.ClientMetrics, image.ClientMetrics));
        records.AddRange(image.Security.ToRecords());
        if (image.NextProducerId > 0) records.Add(new ProducerIdsAllocated(image.NextProducerId));
        return records;
    }

    private static IEnumerable<ConfigChanged> ConfigsOf(
        ConfigResourceKind kind, ImmutableDictionary<string, ImmutableSortedDictionary<string, string>> configs) =>
        from name in configs.Keys.Order(StringComparer.Ordinal)
        from config in configs[name]
        select new ConfigChanged(new ConfigResource(kind, name), config.Key, config.Value);
}
