using Chronik.Broker.Controller;
using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>UnregisterBroker: removes a broker that will not come back (KIP-631).</summary>
/// <remarks>
/// Kafka removes any broker. Here, INVALID_REQUEST refuses a running broker, which would register again a second later, and a broker that
/// still holds replicas, which would be missing forever. The message says what to do first.
/// </remarks>
internal sealed class UnregisterBrokerHandler(GatewayServices services)
    : ApiHandler<UnregisterBrokerRequest, UnregisterBrokerResponse>(services, ApiKey.UnregisterBroker)
{
    private const int TimeoutMs = 30_000; // The request has no timeout of its own.

    protected override void Authorize(UnregisterBrokerRequest body, RequestAccess<UnregisterBrokerResponse> access) =>
        access.Require(AclOperation.Alter, AclResource.Cluster);

    protected override async ValueTask<UnregisterBrokerResponse> HandleAsync(UnregisterBrokerRequest body, Request request)
    {
        try
        {
            UnregisterBroker command = new(new NodeId(body.BrokerId));
            IReadOnlyList<ItemResult> results =
                await Services.Node.SubmitAsync(command, Services.Limits.AdminTimeoutFor(TimeoutMs)).ConfigureAwait(false);
            return Answer(results[0].Error, results[0].Message);
        }
        catch (MetadataAppendException e)
        {
            return Answer(e.Error, e.Message);
        }
    }

    protected override UnregisterBrokerResponse Failure(UnregisterBrokerRequest body, Request request, KafkaError error) =>
        Answer(error, null);

    private static UnregisterBrokerResponse Answer(KafkaError error, string? message) =>
        new() { ErrorCode = (short)error, ErrorMessage = message };
}
