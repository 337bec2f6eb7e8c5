using Chronik.Gateway.Network;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Transactions;

namespace Chronik.Gateway.Handlers;

/// <summary>Serves an API that the coordinator of a transactional id answers.</summary>
internal abstract class TransactionHandler<TRequest, TResponse>(GatewayServices services, ApiKey key)
    : ApiHandler<TRequest, TResponse>(services, key)
    where TRequest : class, IRequestMessage<TResponse>, IMessage<TRequest>
    where TResponse : class, IResponseMessage
{
    protected override TResponse Failure(TRequest body, Request request, KafkaError error) =>
        (TResponse)TransactionResponses.Error(body, error);

    /// <summary>Returns NOT_COORDINATOR when the coordinator is not on this node.</summary>
    protected async ValueTask<TResponse> AskCoordinatorAsync(
        string transactionalId, TRequest body, short version, CancellationToken cancellation = default) =>
        (TResponse)(await Services.Node.AskTransactionCoordinatorAsync(transactionalId, body, version, cancellation).ConfigureAwait(false)
            ?? TransactionResponses.Error(body, KafkaError.NotCoordinator));
}
