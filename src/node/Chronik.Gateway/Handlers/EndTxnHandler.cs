using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Transactions;

namespace Chronik.Gateway.Handlers;

/// <summary>
/// EndTxn: commits or aborts a transaction. The answer comes once the decision is committed, before all partitions have the markers.
/// </summary>
/// <remarks>
/// Below version 5, the request does not say which transaction it ends (KAFKA-17754). A client that has closed the connection may have
/// started its next transaction, so a decision that is still pending then is cancelled.
/// </remarks>
internal sealed class EndTxnHandler(GatewayServices services)
    : TransactionHandler<EndTxnRequest, EndTxnResponse>(services, ApiKey.EndTxn)
{
    private const short FirstVersionWithProducerFenced = 2;

    protected override void Authorize(EndTxnRequest body, RequestAccess<EndTxnResponse> access) =>
        access.Require(AclOperation.Write, AclResource.TransactionalId(body.TransactionalId));

    protected override async ValueTask<EndTxnResponse> HandleAsync(EndTxnRequest body, Request request)
    {
        using CancelOnDispose cancellation = new();
        request.Operation = cancellation;
        EndTxnResponse response =
            await AskCoordinatorAsync(body.TransactionalId, body, request.Version, cancellation.Token).ConfigureAwait(false);
        response.ErrorCode = (short)TransactionResponses.ForClient(
            (KafkaError)response.ErrorCode, request.Version, FirstVersionWithProducerFenced);
        return response;
    }

    /// <summary>Disposed when the client is gone, or when the handler returns.</summary>
    private sealed class CancelOnDispose : IDisposable
    {
        private readonly CancellationTokenSource _source = new();

        public CancellationToken Token => _source.Token;

        public void Dispose() => _source.Cancel(); // The source has no timer or handle to dispose.
    }
}
