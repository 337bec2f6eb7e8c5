using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Partitions;

/// <summary>
/// The replication limits of <c>kafka-reassign-partitions --throttle</c>: the rate is a config of the broker, the replicas that it applies
/// to are a config of each topic. Both may change at any time. Thread-safe.
/// </summary>
internal sealed class ReplicationThrottle(TimeProvider time)
{
    private readonly RateLimit _sent = new(0, time);
    private readonly RateLimit _received = new(0, time);

    /// <summary>Returns the limit for data that this broker's leader sends to replicas that catch up; null without a limit.</summary>
    public RateLimit? FindSendLimit(MetadataImage image, NodeId self, TopicPartition partition) =>
        Find(image, self, partition, TopicConfigs.LeaderThrottledReplicas, BrokerConfigs.LeaderThrottledRate, _sent);

    /// <summary>Returns the limit for data that this broker's replica receives while it catches up; null without a limit.</summary>
    public RateLimit? FindReceiveLimit(MetadataImage image, NodeId self, TopicPartition partition) =>
        Find(image, self, partition, TopicConfigs.FollowerThrottledReplicas, BrokerConfigs.FollowerThrottledRate, _received);

    private static RateLimit? Find(
        MetadataImage image, NodeId self, TopicPartition partition, string replicasKey, string rateKey, RateLimit bucket)
    {
        if (!image.Topics.TryGetValue(partition.Topic, out TopicImage? topic)) return null;
        if (!TopicConfigs.IsThrottled(topic, replicasKey, partition.Partition, self)) return null;
        long rate = BrokerConfigs.ThrottledRate(image, self, rateKey);
        if (rate == long.MaxValue) return null;
        bucket.BytesPerSecond = Math.Max(1, rate); // Kafka allows 0, which stops almost all replication.
        return bucket;
    }
}
