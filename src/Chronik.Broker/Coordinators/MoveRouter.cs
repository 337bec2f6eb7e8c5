using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Broker.Coordinators;

/// <summary>To /user/chronik/rpc of a partition's leader: append a mover's batch. Answered with <see cref="MoveAppended"/>.</summary>
internal sealed record AppendMove(Guid Topic, int Partition, byte[] Batch) : IRpcMessage;

internal sealed record MoveAppended(KafkaError Error, string? Message) : IRpcMessage;

/// <summary>Brings the batch of a <see cref="RecordMover"/> to its target's leader, on any node. Thread-safe.</summary>
internal sealed class MoveRouter(NodeContext node, LocalPartitions partitions, LeaderCalls leaders)
{
    /// <summary>JSON holds no value of more than 125 MB in base64.</summary>
    public const int BatchBytesMax = 112 << 20;

    private const int EnvelopeBytes = 200;

    private static readonly MoveAppended NoLeader = new(KafkaError.NotLeaderOrFollower, "no leader answers");

    /// <summary>The size of the call that carries a batch.</summary>
    public static int CallBytes(int batchBytes) => (batchBytes / 3 * 4) + EnvelopeBytes;

    public async Task<MoveSent> SendAsync(RecordMove move)
    {
        MoveAppended answer = await AppendAsync(move);
        return new MoveSent(move, answer.Error, answer.Message);
    }

    public async Task<MoveAppended> AppendHereAsync(AppendMove append)
    {
        if (partitions.Find(new PartitionId(new TopicId(append.Topic), append.Partition)) is not { } partition) return NoLeader;
        if (append.Batch.Length < RecordBatchView.HeaderSize || !new RecordBatchView(append.Batch).IsIntact)
            return new MoveAppended(KafkaError.CorruptMessage, "the batch was damaged on its way");
        AppendResult result = await AwaitedAppend.RunAsync(partition, node.Buffers.Copy(append.Batch), isMove: true);
        return new MoveAppended(result.Error, result.Message);
    }

    public async Task<MoveAppended> AppendAsync(PartitionId target, byte[] batch) =>
        await leaders.AskAsync(target, new AppendMove(target.Topic.Value, target.Partition, batch), AppendHereAsync) ?? NoLeader;

    private async Task<MoveAppended> AppendAsync(RecordMove move)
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
