using Chronik.Broker.Controller;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>To /user/chronik/rpc of a partition's leader: append a mover's batch. Answered with <see cref="DeliveryAppended"/>.</summary>
internal sealed record AppendDelivery(Guid Topic, int Partition, byte[] Batch) : IRpcMessage;

internal sealed record DeliveryAppended(KafkaError Error, string? Message) : IRpcMessage;

/// <summary>Brings the batch of a <see cref="DeliverySender"/> to its target's leader, on any node. Thread-safe.</summary>
internal sealed class DeliveryRouter(NodeContext node, LocalPartitions partitions, LeaderCalls leaders)
{
    /// <summary>JSON holds no value of more than 125 MB in base64.</summary>
    public const int BatchBytesMax = 112 << 20;

    private const int EnvelopeBytes = 200;

    private static readonly DeliveryAppended NoLeader = new(KafkaError.NotLeaderOrFollower, "no leader answers");

    /// <summary>The size of the call that carries a batch.</summary>
    public static int CallBytes(int batchBytes) => (batchBytes / 3 * 4) + EnvelopeBytes;

    public async Task<DeliverySent> SendAsync(Delivery move)
    {
        DeliveryAppended answer = await AppendAsync(move);
        return new DeliverySent(move, answer.Error, answer.Message);
    }

    public async Task<DeliveryAppended> AppendHereAsync(AppendDelivery append)
    {
        if (partitions.Find(new PartitionId(new TopicId(append.Topic), append.Partition)) is not { } partition) return NoLeader;
        if (append.Batch.Length < RecordBatchView.HeaderSize || !new RecordBatchView(append.Batch).IsIntact)
            return new DeliveryAppended(KafkaError.CorruptMessage, "the batch was damaged on its way");
        AppendResult result = await AwaitedAppend.RunAsync(partition, node.Buffers.Copy(append.Batch), isMove: true);
        return new DeliveryAppended(result.Error, result.Message);
    }

    public async Task<DeliveryAppended> AppendAsync(PartitionId target, byte[] batch) =>
        await leaders.AskAsync(target, new AppendDelivery(target.Topic.Value, target.Partition, batch), AppendHereAsync) ?? NoLeader;

    private async Task<DeliveryAppended> AppendAsync(Delivery move)
    {
        if (!node.Metadata.Image.Topics.TryGetValue(move.Target.Topic, out TopicImage? topic)) return NoLeader;
        if (move.Target.Partition < topic.Partitions.Length) return await AppendAsync(new(topic.Id, move.Target.Partition), move.Batch);
        return await IsGoneAsync(move.Target) ? new(KafkaError.UnknownTopicOrPartition, "the topic has no such partition") : NoLeader;
    }

    /// <summary>With late metadata, an added partition only seems to be gone, and may have the batch.</summary>
    private async Task<bool> IsGoneAsync(TopicPartition target)
    {
        if (partitions.Find(PartitionId.Metadata) is not { } log || !await log.ConfirmReadAsync()) return false;
        KafkaOffset committed = log.View.HighWatermark;
        (MetadataImage image, KafkaOffset end) = node.Metadata.Latest;
        return end >= committed && image.Topics.GetValueOrDefault(target.Topic)?.Partitions.Length <= target.Partition;
    }
}
