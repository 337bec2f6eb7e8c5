using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>How many replicas a topic should have.</summary>
/// <remarks>
/// A topic's <c>WantedFactor</c> is the number of replicas up to which the balancer adds some; 0 means that none is recorded. With 0, the
/// internal topics and _schemas still "grow": they get up to 3 replicas as brokers join.
/// </remarks>
internal static class ReplicationFactors
{
    /// <summary>The smallest replication factor that survives the loss of one replica.</summary>
    public const int Safe = 3;

    /// <summary>
    /// The number of replicas up to which the balancer extends a topic, if there are enough brokers; 0 to leave the topic as it is.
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

        // A topic that grows by default would go on growing with 0. It gets the wanted factor 1, which every topic has reached already.
        // That does not shrink the topic, because the balancer never removes replicas.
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
