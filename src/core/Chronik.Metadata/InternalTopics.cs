using System.Globalization;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>The topics that brokers create for themselves.</summary>
internal static class InternalTopics
{
    internal const string OffsetsFactor = "offsets.topic.replication.factor";
    internal const string TransactionStateFactor = "transaction.state.log.replication.factor";

    private static readonly TopicKeys OffsetsTopic = new(TopicNames.ConsumerOffsets, "offsets.topic.num.partitions", OffsetsFactor);

    private static readonly TopicKeys TransactionsTopic =
        new(TopicNames.TransactionState, "transaction.state.log.num.partitions", TransactionStateFactor);

    /// <summary>Describes __consumer_offsets, which a broker creates when the first group needs it.</summary>
    /// <param name="expected">
    /// How many nodes created the cluster. The default of 3 replicas is lowered to this number, or to the number of registered brokers if
    /// that is larger. A configured number is used as it is, and refused while too few brokers are live.
    /// </param>
    public static NewTopic ConsumerOffsets(MetadataImage image, NodeId node, BrokerSettings settings, int expected) =>
        Describe(OffsetsTopic, image, node, settings, expected);

    /// <summary>Describes __transaction_state, which a broker creates when the first transactional producer needs it.</summary>
    /// <param name="expected">See <see cref="ConsumerOffsets"/>.</param>
    public static NewTopic TransactionState(MetadataImage image, NodeId node, BrokerSettings settings, int expected) =>
        Describe(TransactionsTopic, image, node, settings, expected);

    /// <summary>
    /// How many brokers can get a replica, counting expected ones that have not registered yet. Draining brokers, which include standbys,
    /// get no replicas.
    /// </summary>
    private static int MostReplicas(MetadataImage image, int expected)
    {
        int draining = image.Brokers.Values.Count(broker => broker.IsDraining);
        return Math.Max(1, Math.Max(expected, image.Brokers.Count) - draining);
    }

    private static NewTopic Describe(TopicKeys topic, MetadataImage image, NodeId node, BrokerSettings settings, int expected)
    {
        int factor = BrokerConfigs.IntValue(image, node, settings, topic.FactorKey);
        bool hasDefaultFactor = settings.Find(topic.FactorKey) is null;
        return new NewTopic
        {
            Name = topic.Name,
            PartitionCount = BrokerConfigs.IntValue(image, node, settings, topic.PartitionsKey),
            ReplicationFactor = hasDefaultFactor ? Math.Min(factor, MostReplicas(image, expected)) : factor,
            HasDefaultFactor = hasDefaultFactor,
            Configs =
            [
                new(TopicConfigs.CleanupPolicy, "compact"),
                new(TopicConfigs.SegmentBytes, (100 << 20).ToString(CultureInfo.InvariantCulture)),
            ],
        };
    }

    /// <summary>An internal topic, and the broker configs with its number of partitions and its replication factor.</summary>
    private sealed record TopicKeys(string Name, string PartitionsKey, string FactorKey);
}
