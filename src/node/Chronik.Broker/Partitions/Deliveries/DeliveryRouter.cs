using Chronik.Broker.Controller;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>To /user/chronik/rpc of a partition's leader: append a delivery. Answered with <see cref="DeliveryAppended"/>.</summary>
internal sealed record AppendDelivery(Guid Topic, int Partition, byte[] Batch) : IRpcMessage;

internal sealed record DeliveryAppended(KafkaError Error, string? Message) : IRpcMessage;

/// <summary>Brings the batch of a <see cref="DeliverySender"/> to its target's leader, on any node. Thread-safe.</summary>
internal sealed class DeliveryRouter(NodeContext node, LocalPartitions partitions, LeaderCalls leaders)
{
    /// <summary>JSON holds no value of more than 125 MB in base64.</summary>
    public const int BatchBytesMax = 112 << 20;

    private const int EnvelopeBytes = 200;

    private static readonly DeliveryAppended NoLeader = new(KafkaError.NotLeaderOrFollower, "no leader answers");

    /// <summary>The size of the call that carries a batch. Base64 turns 3 bytes into 4.</summary>
    public static int CallBytes(int batchBytes) => (batchBytes / 3 * 4) + EnvelopeBytes;

    public async Task<DeliverySent> SendAsync(Delivery delivery)
    {
        DeliveryAppended answer = await AppendAsync(delivery);
        return new DeliverySent(delivery, answer.Error, answer.Message);
    }

    public async Task<DeliveryAppended> AppendHereAsync(AppendDelivery append)
    {
        if (partitions.Find(new PartitionId(new TopicId(append.Topic), append.Partition)) is not { } partition) return NoLeader;
        if (BlockedReplica.Is(partition.Replica, node.Peers)) return NoLeader;
        if (append.Batch.Length < RecordBatchView.HeaderSize || !new RecordBatchView(append.Batch).IsIntact)
            return new DeliveryAppended(KafkaError.CorruptMessage, "the batch was damaged on its way");
        AppendResult result = await AwaitedAppend.RunAsync(partition, node.Buffers.Copy(append.Batch), isDelivery: true);
        return new DeliveryAppended(result.Error, result.Message);
    }

    public async Task<DeliveryAppended> AppendAsync(PartitionId target, byte[] batch) =>
        await leaders.AskAsync(target, new AppendDelivery(target.Topic.Value, target.Partition, batch), AppendHereAsync) ?? NoLeader;

    private async Task<DeliveryAppended> AppendAsync(Delivery delivery)
    {
        TopicPartition target = delivery.Target;
        if (!node.Metadata.Image.Topics.TryGetValue(target.Topic, out TopicImage? topic)) return NoLeader;
        if (target.Partition < topic.Partitions.Length) return await AppendAsync(new(topic.Id, target.Partition), delivery.Batch);
        return await IsGoneAsync(target) ? new(KafkaError.UnknownTopicOrPartition, "the topic has no such partition") : NoLeader;
    }

    /// <summary>
    /// True if the topic lacks the partition in metadata that are confirmed as current. Outdated metadata would prove nothing: they may
    /// lack a new partition that has already received the batch.
    /// </summary>
    private async Task<bool> IsGoneAsync(TopicPartition target)
    {
        if (partitions.Find(PartitionId.Metadata) is not { } log || !await log.ConfirmReadAsync()) return false;
        KafkaOffset committed = log.View.HighWatermark;
        (MetadataImage image, KafkaOffset end) = node.Metadata.Latest;
        if (end < committed) return false;
        return image.Topics.TryGetValue(target.Topic, out TopicImage? topic) && target.Partition >= topic.Partitions.Length;
    }
}
