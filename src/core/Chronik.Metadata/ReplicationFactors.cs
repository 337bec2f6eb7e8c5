using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>How many replicas a topic should have.</summary>
/// <remarks>
/// A topic's <c>WantedFactor</c> is the number of replicas up to which the balancer adds some. A chosen factor is recorded there, at least
/// if it is below 3. Other topics "grow": they get a replica on each broker that joins, up to 3. They have <see cref="FollowsCluster"/>,
/// or 0 if they are internal or come from a release that did not record the choice.
/// </remarks>
internal static class ReplicationFactors
{
    /// <summary>The smallest replication factor that survives the loss of one replica.</summary>
    public const int Safe = 3;

    /// <summary>The wanted factor of a topic whose number of replicas the cluster has chosen, by its size.</summary>
    public const int FollowsCluster = -1;

    /// <summary>
    /// The number of replicas up to which the balancer extends a topic, if there are enough brokers; 0 to leave the topic as it is.
    /// </summary>
    /// <param name="settings">The controller's.</param>
    public static int Wanted(MetadataImage image, TopicImage topic, BrokerSettings settings)
    {
        if (IsChosen(image, topic)) return topic.WantedFactor;
        string key = IsInternal(topic.Name) ? KeyOf(topic) : BrokerConfigs.DefaultReplicationFactor;
        return settings.Find(key) is { } limit ? Math.Min(Safe, ConfigValues.Int(limit)) : Safe;
    }

    /// <summary>False if the topic grows with the cluster.</summary>
    public static bool IsChosen(MetadataImage image, TopicImage topic)
    {
        if (topic.WantedFactor != 0) return topic.WantedFactor != FollowsCluster;

        // If 3 nodes have created the cluster, its default has always been 3. So only a choice or a restore has led to another factor.
        return !IsInternal(topic.Name) && !BrokerConfigs.BeganSmall(image) && topic.RestoredEpoch == 0;
    }

    /// <summary>Records whether a client or a setting has chosen a new topic's factor.</summary>
    public static void NoteChoice(Draft draft, TopicChangeKind kind, NewTopic asked, TopicImage topic)
    {
        bool isNamed = !asked.HasDefaultFactor && (asked.ReplicationFactor > 0 || asked.Assignments.Count > 0);
        if (IsInternal(topic.Name))
        {
            // Schema registries fit their topic's factor to the cluster themselves, so only a factor below the possible one is a choice.
            bool isBelowPossible = topic.ReplicationFactor < Math.Min(Safe, UsableBrokers(draft.Image));
            if (kind == TopicChangeKind.Create && isNamed && isBelowPossible) StopGrowth(draft, topic.Id);
        }
        else if (isNamed || (kind == TopicChangeKind.Create && IsSet(draft, BrokerConfigs.DefaultReplicationFactor)))
        {
            if (topic.ReplicationFactor < Safe) StopGrowth(draft, topic.Id);
        }
        else if (topic.ReplicationFactor < Safe || BrokerConfigs.BeganSmall(draft.Image))
        {
            draft.Add(new FactorWanted(topic.Id, FollowsCluster));
        }
    }

    /// <summary>Records who has added a replica, because a drain takes back only the balancer's.</summary>
    /// <param name="replicas">Of the partition, with the new ones.</param>
    public static void NoteAddedReplica(Draft draft, TopicId id, int replicas, bool isFromBalancer)
    {
        TopicImage topic = draft.Image.TopicsById[id];
        if (isFromBalancer && topic.WantedFactor == 0 && !IsInternal(topic.Name)) draft.Add(new FactorWanted(id, FollowsCluster));
        if (!isFromBalancer && topic.WantedFactor == FollowsCluster) draft.Add(new FactorWanted(id, Math.Min(replicas, Safe)));
    }

    /// <summary>Records that an operator has chosen a topic's replicas, so that the balancer adds none.</summary>
    public static void StopGrowth(Draft draft, TopicId id)
    {
        // Every topic has reached the factor 1 already. That does not shrink the topic, because the balancer never removes replicas.
        if (draft.Image.TopicsById[id].WantedFactor != 1) draft.Add(new FactorWanted(id, 1));
    }

    /// <summary>True if a topic grows beyond this factor by default. Recording the factor as wanted would stop that growth.</summary>
    public static bool GrowsBeyond(string topic, int factor, bool isChosen) => factor < Safe && (!isChosen || IsInternal(topic));

    /// <summary>True if a topic has its replicas only because the cluster has grown. It gives them back when brokers leave.</summary>
    public static bool HasFollowedGrowth(MetadataImage image, TopicImage topic) =>
        topic.ReplicationFactor <= Safe && BrokerConfigs.BeganSmall(image)
        && (topic.WantedFactor == FollowsCluster || (topic.WantedFactor == 0 && IsInternal(topic.Name)));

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

    /// <summary>True for the topics whose factor does not come from default.replication.factor.</summary>
    private static bool IsInternal(string topic) => TopicNames.IsInternal(topic) || topic == TopicNames.Schemas;
}
