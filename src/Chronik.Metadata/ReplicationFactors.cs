using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>How many replicas a topic should have.</summary>
internal static class ReplicationFactors
{
    /// <summary>The smallest replication factor that survives the loss of one replica.</summary>
    public const int Safe = 3;

    /// <summary>
    /// The replicas that the balancer gives a topic, as far as there are brokers. It never removes replicas. Zero if it adds none.
    /// </summary>
    /// <param name="settings">The controller's.</param>
    public static int Wanted(MetadataImage image, TopicImage topic, BrokerSettings settings)
    {
        if (topic.WantedFactor > 0 || !GrowsWithCluster(image, topic.Name)) return topic.WantedFactor;
        string key = topic.Name == TopicNames.TransactionState ? InternalTopics.TransactionStateFactor : InternalTopics.OffsetsFactor;
        return Math.Min(Safe, BrokerConfigs.IntValue(image, NodeId.None, settings, key));
    }

    /// <summary>Records that an operator has chosen a topic's replicas, so that the balancer adds none.</summary>
    public static void StopGrowth(Draft draft, TopicId id)
    {
        TopicImage topic = draft.Image.TopicsById[id];

        // The balancer never removes replicas, so a wanted factor of 1 changes nothing. With 0, an internal topic would grow by default.
        int wanted = GrowsWithCluster(draft.Image, topic.Name) ? 1 : 0;
        if (topic.WantedFactor != wanted) draft.Add(new FactorWanted(id, wanted));
    }

    /// <summary>True if a topic grows beyond this factor by default. Recording the factor as wanted would stop that growth.</summary>
    public static bool GrowsBeyond(MetadataImage image, string topic, int factor) => factor < Safe && GrowsWithCluster(image, topic);

    /// <summary>True if a topic has its replicas only because the cluster has grown. It gives them back when brokers leave.</summary>
    public static bool HasFollowedGrowth(MetadataImage image, TopicImage topic) =>
        topic is { WantedFactor: 0, ReplicationFactor: <= Safe } && GrowsWithCluster(image, topic.Name)
        && BrokerConfigs.BeganSmall(image);

    /// <summary>The brokers that may get replicas, also those that are down.</summary>
    public static int UsableBrokers(MetadataImage image) => image.Brokers.Values.Count(broker => !broker.IsDraining);

    /// <summary>
    /// True for the topics that get more replicas as brokers join. Not below level 6, which cannot record that an operator wants fewer.
    /// </summary>
    private static bool GrowsWithCluster(MetadataImage image, string topic) =>
        image.Level >= FeatureLevel.Recoverable && (TopicNames.IsInternal(topic) || topic == TopicNames.Schemas);
}
