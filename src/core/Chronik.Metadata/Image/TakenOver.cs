using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>
/// The first metadata records after a node has taken its cluster over. The node is the only broker and has all partitions.
/// </summary>
internal static class TakenOver
{
    /// <summary>
    /// Number of producer ids to skip. The old cluster may have allocated them without this node's knowledge. If another producer got the
    /// same id, partitions would drop its first batches as duplicates.
    /// </summary>
    public const long ProducerIdsLeftOut = RecoveryGaps.ProducerIds;

    /// <param name="image">The node's last image of the old cluster.</param>
    public static IReadOnlyList<MetadataRecord> Records(MetadataImage image, NodeId self, string clusterId)
    {
        List<MetadataRecord> records =
            [new ClusterFormed(clusterId), new ProducerIdsAllocated(image.NextProducerId + ProducerIdsLeftOut)];
        Guid directory = image.Brokers.GetValueOrDefault(self)?.Directory ?? Guid.Empty;
        foreach (TopicImage topic in image.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            // The topic now gets 1 replica. Record its old factor, so that the balancer adds replicas when brokers join.
            bool needsOldFactor = !ReplicationFactors.GrowsBeyond(topic.Name, topic.FullFactor, ReplicationFactors.IsChosen(image, topic));
            if (needsOldFactor) records.Add(new FactorWanted(topic.Id, topic.FullFactor));
            for (int i = 0; i < topic.Partitions.Length; i++)
                records.Add(new ReassignmentChanged(topic.Id, i, [self], [directory], Adding: [], Removing: []));
        }

        // The new cluster begins with one broker, so new topics cannot have the old default of 3 replicas. They grow instead.
        if (!BrokerConfigs.BeganSmall(image))
            records.Add(new ConfigChanged(ConfigResource.ClusterDefaults, BrokerConfigs.DefaultReplicationFactor, null));
        if (image.Brokers.GetValueOrDefault(self) is { IsDraining: true })
            records.Add(new BrokerDrainingChanged(self, IsDraining: false, IsLeaving: false));
        if (image.Brokers.GetValueOrDefault(self) is { IsDemoted: true }) records.Add(new BrokerDemotionChanged(self, IsDemoted: false));
        records.AddRange(image.Brokers.Keys.Where(id => id != self).OrderBy(id => id.Value).Select(id => new BrokerUnregistered(id)));
        return records;
    }
}
