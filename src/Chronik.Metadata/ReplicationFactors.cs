using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>How many replicas a topic should have.</summary>
internal static class ReplicationFactors
{
    /// <summary>The fewest replicas that work without any one of them.</summary>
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
        int satisfied = GrowsWithCluster(draft.Image, topic.Name) ? 1 : 0; // For these topics, 0 stands for the default.
        if (topic.WantedFactor != satisfied) draft.Add(new FactorWanted(id, satisfied));
    }

    /// <summary>True if a topic gets more replicas by itself, so that a record of this factor would only hold it back.</summary>
    public static bool GrowsBeyond(MetadataImage image, string topic, int factor) => factor < Safe && GrowsWithCluster(image, topic);

    /// <summary>True if a topic has its replicas only because the cluster has grown. It gives them back when brokers leave.</summary>
    public static bool HasFollowedGrowth(MetadataImage image, TopicImage topic) =>
        topic is { WantedFactor: 0, ReplicationFactor: <= Safe } && GrowsWithCluster(image, topic.Name)
        && BrokerConfigs.BeganSmall(image);

    /// <summary>The brokers that may get replicas, also those that are down.</summary>
    public static int UsableBrokers(MetadataImage image) => image.Brokers.Values.Count(broker => !broker.IsDraining);

    /// <summary>Lower levels cannot record that an operator wants fewer replicas.</summary>
    private static bool GrowsWithCluster(MetadataImage image, string topic) =>
        image.Level >= FeatureLevel.Recoverable && (TopicNames.IsInternal(topic) || topic == TopicNames.Schemas);
}
