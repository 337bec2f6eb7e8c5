using Chronik.Broker.Coordinators;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Gateway.Produce;

/// <summary>
/// Before the first batch of a transaction is appended to a partition, the coordinator must confirm that the transaction is open and
/// contains that partition. From version 12 on, producing adds the partition (KIP-890).
/// </summary>
/// <remarks>A slot is the index of a batch in the request, counted over all topics.</remarks>
internal sealed class TransactionConfirmation(
    GatewayServices services, ProduceRequest body, Request request, RequestAccess<ProduceResponse>? access)
{
    private const short FirstVersionThatAddsPartition = 12;
    private const short FirstVersionWithAbortable = 11;

    private Confirmation?[]? _confirmations; // By slot; null where no confirmation was needed.

    /// <summary>Asks the coordinator about all partitions that need it.</summary>
    public Task ConfirmAsync()
    {
        List<Task>? asked = null;
        foreach (IGrouping<(long ProducerId, short Epoch), Unconfirmed> producer in UnconfirmedBatches().GroupBy(batch => batch.Producer))
        {
            _confirmations ??= new Confirmation?[body.TopicData.Sum(topic => topic.PartitionData.Count)];
            (asked ??= []).Add(ConfirmAsync(producer.Key, [.. producer], _confirmations));
        }

        return asked is null ? Task.CompletedTask : Task.WhenAll(asked);
    }

    /// <summary>The reason why a batch cannot belong to its transaction; no error when it can be tried.</summary>
    /// <remarks>A temporary error of the coordinator becomes NOT_ENOUGH_REPLICAS, because producers retry after that error.</remarks>
    public (KafkaError Error, string? Message) Check(int slot)
    {
        KafkaError error = _confirmations?[slot]?.Error ?? KafkaError.None;
        return error switch
        {
            KafkaError.None => default,
            KafkaError.ProducerFenced => (KafkaError.InvalidProducerEpoch, "the transaction has ended, or a newer producer uses its id"),
            KafkaError.ConcurrentTransactions or KafkaError.CoordinatorNotAvailable or KafkaError.NotCoordinator
                or KafkaError.CoordinatorLoadInProgress =>
                (KafkaError.NotEnoughReplicas, $"the coordinator cannot confirm yet that the transaction is open: {error}"),
            _ => (ToClientError(error, request.Version), "the transaction is not open, or does not contain this partition"),
        };
    }

    /// <inheritdoc cref="Replication.BatchAppend.ConfirmedAt"/>
    public KafkaOffset? ConfirmedAt(int slot) => _confirmations?[slot]?.At;

    /// <summary>From version 11 on, clients know the error for transactions that can only be aborted.</summary>
    public static KafkaError ToClientError(KafkaError error, short version) =>
        error == KafkaError.InvalidTxnState && version >= FirstVersionWithAbortable ? KafkaError.TransactionAbortable : error;

    private IEnumerable<Unconfirmed> UnconfirmedBatches()
    {
        int slot = 0;
        foreach (ProduceRequest.TopicProduceData topic in body.TopicData)
        {
            foreach (ProduceRequest.PartitionProduceData data in topic.PartitionData)
            {
                if (FindUnconfirmed(slot, topic, data) is { } batch && access?.IsDenied(topic) != true) yield return batch;
                slot++;
            }
        }
    }

    private Unconfirmed? FindUnconfirmed(int slot, ProduceRequest.TopicProduceData topic, ProduceRequest.PartitionProduceData data)
    {
        (Partition? partition, _) = topic.FindPartition(data.Index, services.Node, request.Version);
        BufferSlice records = request.SliceOf(data.Records);
        if (partition is null) return null;
        PartitionView view = partition.View;
        if (!view.IsLeader || records.Length < RecordBatchView.HeaderSize || TopicNames.IsInternal(partition.Name.Topic)) return null;
        if (view.Config.ImportSource is not null) return null; // The leader refuses the batch, and could not take a marker either.
        RecordBatchView batch = new(records.Span);
        if (!batch.IsTransactional || view.Transactions.IsOpen(batch.ProducerId, batch.ProducerEpoch)) return null;

        // The transaction may end while its coordinator is asked. The high watermark is remembered, so that the append can detect that.
        // Versions that add the partition also raise the producer's epoch for each transaction, which is enough.
        KafkaOffset at = view.ConfirmedNow(isRaised: request.Version >= FirstVersionThatAddsPartition);
        return new Unconfirmed(slot, partition.Name, (batch.ProducerId, batch.ProducerEpoch), at);
    }

    private async Task ConfirmAsync((long ProducerId, short Epoch) producer, List<Unconfirmed> partitions, Confirmation?[] confirmations)
    {
        JoinTransaction join = new(
            body.TransactionalId!, producer.ProducerId, producer.Epoch, request.Version >= FirstVersionThatAddsPartition,
            partitions.ConvertAll(batch => batch.Partition));
        IReadOnlyList<KafkaError> errors = await services.Node.JoinTransactionAsync(join).ConfigureAwait(false);
        for (int i = 0; i < partitions.Count; i++) confirmations[partitions[i].Slot] = new Confirmation(partitions[i].At, errors[i]);
    }

    private readonly record struct Unconfirmed(int Slot, TopicPartition Partition, (long ProducerId, short Epoch) Producer, KafkaOffset At);

    private readonly record struct Confirmation(KafkaOffset At, KafkaError Error);
}
