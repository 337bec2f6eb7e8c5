using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Transactions;

/// <summary>
/// Responses that refuse a whole request. Public, because the gateway needs the same responses when it cannot reach a coordinator.
/// </summary>
internal static class TransactionResponses
{
    /// <summary>Returns a response with the error in all its error fields.</summary>
    /// <exception cref="ArgumentException">The request belongs to another API.</exception>
    public static IResponseMessage Error(IRequestMessage request, KafkaError error) => request switch
    {
        InitProducerIdRequest => new InitProducerIdResponse { ErrorCode = (short)error, ProducerEpoch = -1 },
        AddPartitionsToTxnRequest add => ForAddPartitions(add, _ => error),
        EndTxnRequest => new EndTxnResponse { ErrorCode = (short)error },
        DescribeTransactionsRequest describe => new DescribeTransactionsResponse
        {
            TransactionStates =
            [
                .. describe.TransactionalIds.Select(id => new DescribeTransactionsResponse.ListedTransaction
                {
                    TransactionalId = id, ErrorCode = (short)error,
                }),
            ],
        },
        ListTransactionsRequest => new ListTransactionsResponse { ErrorCode = (short)error },
        _ => throw new ArgumentException($"{request.ApiKey} is not an API of transactions", nameof(request)),
    };

    /// <summary>Older clients do not know PRODUCER_FENCED and get INVALID_PRODUCER_EPOCH in its place.</summary>
    /// <param name="version">The version of the client's request.</param>
    /// <param name="fencedSince">The first version of the API that has PRODUCER_FENCED.</param>
    public static KafkaError ForClient(KafkaError error, short version, short fencedSince) =>
        error == KafkaError.ProducerFenced && version < fencedSince ? KafkaError.InvalidProducerEpoch : error;

    /// <summary>The response for version 4 and later, with an error per partition.</summary>
    internal static AddPartitionsToTxnResponse ForAddPartitions(
        AddPartitionsToTxnRequest request, Func<TopicPartition, KafkaError> error) =>
        new()
        {
            ResultsByTransaction =
            [
                .. request.Transactions.Select(transaction => new AddPartitionsToTxnResponse.AddPartitionsToTxnResult
                {
                    TransactionalId = transaction.TransactionalId,
                    TopicResults =
                    [
                        .. transaction.Topics.Select(topic => new AddPartitionsToTxnResponse.AddPartitionsToTxnTopicResult
                        {
                            Name = topic.Name,
                            ResultsByPartition =
                            [
                                .. topic.Partitions.Select(id => new AddPartitionsToTxnResponse.AddPartitionsToTxnPartitionResult
                                {
                                    PartitionIndex = id, PartitionErrorCode = (short)error(new TopicPartition(topic.Name, id)),
                                }),
                            ],
                        }),
                    ],
                }),
            ],
        };
}
