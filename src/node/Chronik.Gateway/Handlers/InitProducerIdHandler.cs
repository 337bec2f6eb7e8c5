using Akka.Actor;
using Chronik.Broker.Controller;
using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Transactions;

namespace Chronik.Gateway.Handlers;

/// <summary>
/// InitProducerId (KIP-98): gives an idempotent producer a unique id with epoch 0. For a transactional one, the coordinator answers.
/// </summary>
/// <remarks>
/// The node reserves ids in blocks, because each reservation is a commit in the metadata log. A restart loses the rest of a block, as in
/// Kafka. A producer that asks for a new epoch gets a new id, which serves the same purpose.
/// </remarks>
internal sealed class InitProducerIdHandler(GatewayServices services)
    : ApiHandler<InitProducerIdRequest, InitProducerIdResponse>(services, ApiKey.InitProducerId)
{
    private const int BlockSize = 1_000;
    private const short FirstVersionWithProducerFenced = 4;

    /// <summary>How long to wait for a new controller: less than a client waits for an answer.</summary>
    private static readonly TimeSpan ControllerTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    private readonly SemaphoreSlim _refill = new(1, 1);
    private readonly Lock _lock = new();
    private long _next; // The ids from _next up to, but without, _end are reserved and unused.
    private long _end;
    private long _failedAt; // When a refill last failed. Requests that began earlier fail, too. Guarded by _refill.

    protected override void Authorize(InitProducerIdRequest body, RequestAccess<InitProducerIdResponse> access)
    {
        if (body.TransactionalId is { } id)
        {
            access.Require(AclOperation.Write, AclResource.TransactionalId(id));
            return;
        }

        bool mayWrite = access.Allows(AclOperation.IdempotentWrite, AclResource.Cluster, isAudited: false)
            || access.AllowsAny(AclOperation.Write, AclResourceType.Topic);
        if (!mayWrite) access.Refuse(KafkaError.ClusterAuthorizationFailed);
    }

    protected override async ValueTask<InitProducerIdResponse> HandleAsync(InitProducerIdRequest body, Request request)
    {
        if (body.TransactionalId is not null) return await InitTransactionalAsync(body, request).ConfigureAwait(false);
        if (TryTake() is { } id) return Granted(id);
        long began = Services.Time.GetTimestamp();
        await _refill.WaitAsync().ConfigureAwait(false);
        try
        {
            while (true)
            {
                if (TryTake() is { } taken) return Granted(taken);
                if (_failedAt > began || await AllocateAsync(began).ConfigureAwait(false) is not { } results)
                    return Refused(KafkaError.CoordinatorLoadInProgress); // All clients retry after this error.
                if (results[0] is not ProducerIdsResult { Error: KafkaError.None } block) return Refused(results[0].Error);
                lock (_lock)
                {
                    _next = block.First;
                    _end = block.First + block.Count;
                }
            }
        }
        finally
        {
            _refill.Release();
        }
    }

    protected override InitProducerIdResponse Failure(InitProducerIdRequest body, Request request, KafkaError error) => Refused(error);

    private async Task<InitProducerIdResponse> InitTransactionalAsync(InitProducerIdRequest body, Request request)
    {
        if (body.TransactionalId!.Length == 0) return Refused(KafkaError.InvalidRequest);
        IResponseMessage? answer = await Services.Node.AskTransactionCoordinatorAsync(body.TransactionalId, body, request.Version)
            .ConfigureAwait(false);
        if (answer is not InitProducerIdResponse response) return Refused(KafkaError.NotCoordinator);
        ClientName client = ClientName.Of(request.ClientId, request.Connection.ClientHost);
        if (response.ErrorCode == 0) Services.Metrics.Notes.NoteTransactionalProducer(response.ProducerId, client);
        response.ErrorCode = (short)TransactionResponses.ForClient(
            (KafkaError)response.ErrorCode, request.Version, FirstVersionWithProducerFenced);
        return response;
    }

    /// <summary>
    /// Reserves a block of ids, waiting for a controller if necessary. Null when none answered in time. A block whose
    /// answer is lost stays unused. A timeout sets <c>_failedAt</c>, so that the requests that wait behind this one fail at once.
    /// </summary>
    private async Task<IReadOnlyList<ItemResult>?> AllocateAsync(long began)
    {
        for (TimeSpan left = ControllerTimeout; left > TimeSpan.Zero; left = ControllerTimeout - Services.Time.GetElapsedTime(began))
        {
            try
            {
                return await Services.Node.SubmitAsync(new AllocateProducerIds(BlockSize), left).ConfigureAwait(false);
            }
            catch (Exception e) when (e is TimeoutException or AskTimeoutException or MetadataAppendException)
            {
                await Task.Delay(RetryDelay, Services.Time).ConfigureAwait(false);
            }
        }

        _failedAt = Services.Time.GetTimestamp();
        return null;
    }

    private static InitProducerIdResponse Granted(long id) => new() { ProducerId = id };

    private static InitProducerIdResponse Refused(KafkaError error) => new() { ErrorCode = (short)error, ProducerEpoch = -1 };

    private long? TryTake()
    {
        lock (_lock) return _next < _end ? _next++ : null;
    }
}
