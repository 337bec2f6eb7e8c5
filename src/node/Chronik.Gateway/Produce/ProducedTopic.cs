using Chronik.Broker;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Lookups;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Produce;

/// <summary>Finds a topic of a produce request by its id or by its name, depending on the request's version.</summary>
internal static class ProducedTopic
{
    /// <summary>Null for an unknown topic.</summary>
    public static TopicImage? FindImage(this ProduceRequest.TopicProduceData topic, IBrokerNode node, short version) =>
        version >= ProduceOperation.FirstVersionWithTopicIds
            ? node.Metadata.TopicsById.GetValueOrDefault(new TopicId(topic.TopicId))
            : node.Metadata.Topics.GetValueOrDefault(topic.Name);

    /// <summary>This node's replica of a partition, or the error for the client.</summary>
    public static (Partition? Partition, KafkaError Error) FindPartition(
        this ProduceRequest.TopicProduceData topic, int index, IBrokerNode node, short version) =>
        version >= ProduceOperation.FirstVersionWithTopicIds
            ? node.FindLocalPartition(new TopicId(topic.TopicId), index)
            : node.FindLocalPartition(topic.Name, index);
}
