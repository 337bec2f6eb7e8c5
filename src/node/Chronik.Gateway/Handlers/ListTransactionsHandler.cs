using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>ListTransactions: the transactions of all coordinators on this node. Clients ask every broker (KIP-664).</summary>
internal sealed class ListTransactionsHandler(GatewayServices services)
    : TransactionHandler<ListTransactionsRequest, ListTransactionsResponse>(services, ApiKey.ListTransactions)
{
    protected override void Authorize(ListTransactionsRequest body, RequestAccess<ListTransactionsResponse> access) =>
        access.AmendAnswer(answer => answer.TransactionStates.RemoveAll(
            listed => !access.Allows(AclOperation.Describe, AclResource.TransactionalId(listed.TransactionalId), isAudited: false)));

    protected override async ValueTask<ListTransactionsResponse> HandleAsync(ListTransactionsRequest body, Request request)
    {
        ListTransactionsResponse response = new();
        foreach (IResponseMessage answer in
            await Services.Node.AskAllTransactionCoordinatorsAsync(body, request.Version).ConfigureAwait(false))
        {
            ListTransactionsResponse part = (ListTransactionsResponse)answer;
            response.TransactionStates.AddRange(part.TransactionStates);
            response.UnknownStateFilters = part.UnknownStateFilters;
            if (part.ErrorCode != (short)KafkaError.None) response.ErrorCode = part.ErrorCode;
        }

        return response;
    }
}
