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
    private static readonly MoveAppended NoLeader = new(KafkaError.NotLeaderOrFollower, "no leader answers");

    public async Task<MoveSent> SendAsync(RecordMove move)
    {
        MoveAppended answer = await AppendAsync(move) ?? NoLeader;
        return new MoveSent(move, answer.Error, answer.Message);
    }

    public async Task<MoveAppended> AppendHereAsync(AppendMove append)
    {
        if (partitions.Find(new PartitionId(new TopicId(append.Topic), append.Partition)) is not { } partition) return NoLeader;
        if (append.Batch.Length < RecordBatchView.HeaderSize || !new RecordBatchView(append.Batch).IsIntact)
            return new MoveAppended(KafkaError.CorruptMessage, "the batch was damaged on its way");
        AppendResult result = await AwaitedAppend.RunAsync(partition, node.Buffers.Copy(append.Batch));
        return new MoveAppended(result.Error, result.Message);
    }

    private async Task<MoveAppended?> AppendAsync(RecordMove move)
    {
        if (!node.Metadata.Image.Topics.TryGetValue(move.Target.Topic, out TopicImage? topic)) return null;
        if (move.Target.Partition >= topic.Partitions.Length)
            return new MoveAppended(KafkaError.UnknownTopicOrPartition, "the topic has no such partition; add it");
        AppendMove append = new(topic.Id.Value, move.Target.Partition, move.Batch);
        return await leaders.AskAsync(new PartitionId(topic.Id, append.Partition), append, AppendHereAsync);
    }
}
