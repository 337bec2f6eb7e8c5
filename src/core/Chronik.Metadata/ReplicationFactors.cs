using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>How many replicas a topic should have.</summary>
/// <remarks>
/// A topic's <c>WantedFactor</c> is the number of replicas up to which the balancer adds some; 0 means that none is recorded. With 0, the
/// internal topics and _schemas still "grow": they get up to 3 replicas as brokers join. So do topics with <see cref="FollowsCluster"/>.
/// </remarks>
internal static class ReplicationFactors
{
    /// <summary>The smallest replication factor that survives the loss of one replica.</summary>
    public const int Safe = 3;

    /// <summary>The wanted factor of a topic that got 3 replicas only because the cluster had grown.</summary>
    public const int FollowsCluster = -1;

    /// <summary>
    /// The number of replicas up to which the balancer extends a topic, if there are enough brokers; 0 to leave the topic as it is.
    /// </summary>
    /// <param name="settings">The controller's.</param>
    public static int Wanted(MetadataImage image, TopicImage topic, BrokerSettings settings)
    {
        if (topic.WantedFactor == FollowsCluster) return Safe;
        if (topic.WantedFactor > 0 || !GrowsWithCluster(topic.Name)) return topic.WantedFactor;
        return Math.Min(Safe, BrokerConfigs.IntValue(image, NodeId.None, settings, KeyOf(topic)));
    }

    /// <summary>Records that the cluster has chosen a new topic's factor, if no setting has. The client must have named none.</summary>
    public static void NoteDefault(Draft draft, TopicImage topic)
    {
        if (topic.ReplicationFactor != Safe || !BrokerConfigs.BeganSmall(draft.Image) || GrowsWithCluster(topic.Name)) return;
        if (!IsSet(draft, BrokerConfigs.DefaultReplicationFactor)) draft.Add(new FactorWanted(topic.Id, FollowsCluster));
    }

    /// <summary>Records that an operator has chosen a topic's replicas, so that the balancer adds none.</summary>
    public static void StopGrowth(Draft draft, TopicId id)
    {
        TopicImage topic = draft.Image.TopicsById[id];

        // A topic that grows by default would go on growing with 0. It gets the wanted factor 1, which every topic has reached already.
        // That does not shrink the topic, because the balancer never removes replicas.
        int wanted = GrowsWithCluster(topic.Name) ? 1 : 0;
        if (topic.WantedFactor != wanted) draft.Add(new FactorWanted(id, wanted));
    }

    /// <summary>True if a topic grows beyond this factor by default. Recording the factor as wanted would stop that growth.</summary>
    public static bool GrowsBeyond(MetadataImage image, string topic, int factor) => factor < Safe && GrowsWithCluster(topic);

    /// <summary>True if a topic has its replicas only because the cluster has grown. It gives them back when brokers leave.</summary>
    public static bool HasFollowedGrowth(MetadataImage image, TopicImage topic) =>
        topic.ReplicationFactor <= Safe && BrokerConfigs.BeganSmall(image)
        && (topic.WantedFactor == FollowsCluster || (topic.WantedFactor == 0 && GrowsWithCluster(topic.Name)));

    /// <summary>The fewest replicas that the operator's settings allow for a topic that has followed the cluster's growth.</summary>
    /// <param name="giver">The draining broker. The settings of internal topics do not hold up a removal or a standby.</param>
    public static int Fewest(Draft draft, TopicImage topic, BrokerImage giver)
    {
        BrokerSettings settings = draft.Context.Settings;
        // With fewer replicas than min.insync.replicas, writes would be acknowledged with fewer copies than it promises.
        int minInSync = ConfigValues.Int(TopicConfigs.Value(draft.Image, topic, NodeId.None, settings, TopicConfigs.MinInsyncReplicas));
        if (topic.WantedFactor == FollowsCluster) return minInSync;
        if (giver.IsLeaving || giver.IsStandby) return 1;
        return IsSet(draft, KeyOf(topic)) ? Math.Max(minInSync, Wanted(draft.Image, topic, settings)) : minInSync;
    }

    /// <summary>The brokers that may get replicas, also those that are down.</summary>
    public static int UsableBrokers(MetadataImage image) => image.Brokers.Values.Count(broker => !broker.IsDraining);

    private static string KeyOf(TopicImage internalTopic) =>
        internalTopic.Name == TopicNames.TransactionState ? InternalTopics.TransactionStateFactor : InternalTopics.OffsetsFactor;

    private static bool IsSet(Draft draft, string key) =>
        BrokerConfigs.Synonyms(draft.Image, draft.Context.Self, draft.Context.Settings, key)[0].Source != ConfigSource.Default;

    /// <summary>True for the topics that get more replicas as brokers join.</summary>
    private static bool GrowsWithCluster(string topic) => TopicNames.IsInternal(topic) || topic == TopicNames.Schemas;
}
