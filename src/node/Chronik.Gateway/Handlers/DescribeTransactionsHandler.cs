using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>DescribeTransactions: producer, state and partitions of transactions, from their coordinators (KIP-664).</summary>
internal sealed class DescribeTransactionsHandler(GatewayServices services)
    : TransactionHandler<DescribeTransactionsRequest, DescribeTransactionsResponse>(services, ApiKey.DescribeTransactions)
{
    protected override void Authorize(DescribeTransactionsRequest body, RequestAccess<DescribeTransactionsResponse> access)
    {
        access.Filter(
            body.TransactionalIds, AclOperation.Describe, id => AclResource.TransactionalId(id),
            (answer, id, error) => answer.TransactionStates.Add(new() { TransactionalId = id, ErrorCode = (short)error }));
        access.AmendAnswer(answer =>
        {
            foreach (DescribeTransactionsResponse.ListedTransaction transaction in answer.TransactionStates)
                transaction.Topics.RemoveAll(
                    topic => !access.Allows(AclOperation.Describe, AclResource.Topic(topic.Topic), isAudited: false));
        });
    }

    protected override async ValueTask<DescribeTransactionsResponse> HandleAsync(DescribeTransactionsRequest body, Request request)
    {
        DescribeTransactionsResponse response = new();
        LongAnswer answer = new(request);
        foreach (string id in body.TransactionalIds)
        {
            DescribeTransactionsRequest forId = new() { TransactionalIds = [id] };
            DescribeTransactionsResponse part = await AskCoordinatorAsync(id, forId, request.Version).ConfigureAwait(false);
            await answer.CountAsync(part.Write).ConfigureAwait(false);
            response.TransactionStates.AddRange(part.TransactionStates);
        }

        return response;
    }
}
