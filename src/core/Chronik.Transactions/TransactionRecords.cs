using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Transactions;

/// <summary>Records of <c>__transaction_state</c> in Kafka's format, in the version that Kafka 4.3 writes.</summary>
internal static class TransactionRecords
{
    private const short Version = 1;

    /// <summary>The record of a transactional id; a tombstone for null.</summary>
    public static CoordinatorRecord Of(string transactionalId, TransactionImage? image) => new(
        CoordinatorRecords.EncodeKey(new TransactionLogKey { TransactionalId = transactionalId }), image is null ? null : Value(image));

    private static byte[] Value(TransactionImage image) => CoordinatorRecords.EncodeValue(
        new TransactionLogValue
        {
            ProducerId = image.ProducerId,
            PreviousProducerId = image.PreviousProducerId,
            NextProducerId = image.NextProducerId,
            ProducerEpoch = image.Epoch,
            TransactionTimeoutMs = image.TimeoutMs,
            TransactionStatus = (sbyte)image.Status,
            TransactionPartitions = image.Status == TransactionStatus.Empty ? null :
            [
                .. image.Partitions.GroupBy(partition => partition.Topic).Select(topic => new TransactionLogValue.PartitionsSchema
                {
                    Topic = topic.Key,
                    PartitionIds = [.. topic.Select(partition => partition.Partition)],
                }),
            ],
            TransactionLastUpdateTimestampMs = image.UpdatedAtMs,
            TransactionStartTimestampMs = image.StartedAtMs,
            ClientTransactionVersion = image.ClientVersion,
        },
        Version);

    /// <summary>Returns the record's transactional id; null for an unknown type of record.</summary>
    public static string? ReadKey(ReadOnlyMemory<byte> key) => CoordinatorRecords.TypeOf(key.Span) == TransactionLogKey.RecordType
        ? CoordinatorRecords.DecodeKey<TransactionLogKey>(key).TransactionalId
        : null;

    public static TransactionImage ReadValue(ReadOnlyMemory<byte> value)
    {
        TransactionLogValue body = CoordinatorRecords.DecodeValue<TransactionLogValue>(value);
        return new TransactionImage
        {
            ProducerId = body.ProducerId,
            PreviousProducerId = body.PreviousProducerId,
            NextProducerId = body.NextProducerId,
            Epoch = body.ProducerEpoch,
            TimeoutMs = body.TransactionTimeoutMs,
            Status = (TransactionStatus)body.TransactionStatus,
            Partitions = TransactionImage.None.Union(
                (body.TransactionPartitions ?? []).SelectMany(
                    topic => topic.PartitionIds.Select(id => new TopicPartition(topic.Topic, id)))),
            UpdatedAtMs = body.TransactionLastUpdateTimestampMs,
            StartedAtMs = body.TransactionStartTimestampMs,
            ClientVersion = body.ClientTransactionVersion,
        };
    }
}
