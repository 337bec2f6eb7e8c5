using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.Transactions;

namespace Chronik.Broker.Operations;

/// <summary>
/// Decides the open transactions of a node's replicas when the node takes over. The replicas of <c>__transaction_state</c> say which ones
/// are committed; the others are aborted.
/// </summary>
internal static class TransactionVerdicts
{
    /// <param name="storage">The node's storage, before its replicas start. Reopen it before they do.</param>
    /// <param name="isPartition">True for a topic's partition.</param>
    public static CopiedTransactions Find(NodeStorage storage, Func<PartitionId, bool> isPartition) =>
        Find(storage, isPartition, new TakeOverPlan(storage).Image);

    internal static CopiedTransactions Find(NodeStorage storage, Func<PartitionId, bool> isPartition, MetadataImage image)
    {
        TopicImage? coordinators = image.Topics.GetValueOrDefault(TopicNames.TransactionState);
        IReadOnlyList<CopiedTransaction> open = TakeOver.FindOpenTransactions(storage, isPartition);
        PartitionId[] logs = coordinators is null
            ? [] : [.. Enumerable.Range(0, coordinators.Partitions.Length).Select(i => new PartitionId(coordinators.Id, i))];
        TransactionOutcomes outcomes = new();
        foreach (CopiedTransaction transaction in open)
            outcomes.Add(transaction.ProducerId, transaction.Epoch, NameOf(transaction.Partition), transaction.LastMarkerMs);
        foreach (PartitionId log in logs)
        {
            Read(storage, log, (in RecordView record) =>
                outcomes.Read(record.Key.ToArray(), record.IsValueNull ? null : record.Value.ToArray()));
        }

        return new CopiedTransactions([.. open.Select(WithOutcome)], logs);

        CopiedTransaction WithOutcome(CopiedTransaction transaction) =>
            transaction with { IsCommitted = outcomes.IsCommitted(transaction.ProducerId, NameOf(transaction.Partition)) };

        TopicPartition NameOf(PartitionId partitionId) =>
            new(image.TopicsById.GetValueOrDefault(partitionId.Topic)?.Name ?? "", partitionId.Partition);
    }

    private static void Read(NodeStorage storage, PartitionId log, CommittedRecords.Reader reader) =>
        CopiedLog.ForEachBatch(storage, log, (in RecordBatchView batch) =>
        {
            foreach (RecordView record in batch.Records()) reader(record);
        });
}
