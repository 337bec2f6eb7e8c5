using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>FindCoordinator: the coordinator of a group or transaction, from version 4 on of several (KIP-699).</summary>
/// <remarks>
/// Share groups are coordinated like all groups. Kafka's share coordinators, which have a key type of their own, do not exist here: each
/// partition keeps the state of its share groups. The answer for that type is INVALID_REQUEST with the reason, so that the client fails at
/// once instead of retrying until its timeout.
/// </remarks>
internal sealed class FindCoordinatorHandler(GatewayServices services)
    : ApiHandler<FindCoordinatorRequest, FindCoordinatorResponse>(services, ApiKey.FindCoordinator)
{
    private const sbyte Group = 0;
    private const sbyte Transaction = 1;
    private const sbyte Share = 2;
    private const short FirstVersionWithBatches = 4;
    private const short FirstVersionWithShareGroups = 6;

    protected override void Authorize(FindCoordinatorRequest body, RequestAccess<FindCoordinatorResponse> access)
    {
        if (KindOf(body.KeyType, access.Version) is not { } kind)
        {
            access.RequireNothing(); // The type is refused.
            return;
        }

        AclOperation operation = kind == AclResourceType.Cluster ? AclOperation.ClusterAction : AclOperation.Describe;
        if (access.Version < FirstVersionWithBatches) access.Require(operation, ResourceOf(body.Key));
        else access.Filter(
            body.CoordinatorKeys, operation, key => ResourceOf(key),
            (answer, key, error) => answer.Coordinators.Add(Refused(key, error, null)));

        AclResource ResourceOf(string key) => kind == AclResourceType.Cluster ? AclResource.Cluster : new AclResource(kind, key);
    }

    protected override async ValueTask<FindCoordinatorResponse> HandleAsync(FindCoordinatorRequest body, Request request)
    {
        if (request.Version >= FirstVersionWithBatches)
        {
            FindCoordinatorResponse response = new();
            foreach (string key in body.CoordinatorKeys)
                response.Coordinators.Add(await FindAsync(key, body.KeyType, request).ConfigureAwait(false));
            return response;
        }

        FindCoordinatorResponse.Coordinator coordinator = await FindAsync(body.Key, body.KeyType, request).ConfigureAwait(false);
        return new FindCoordinatorResponse
        {
            ErrorCode = coordinator.ErrorCode,
            ErrorMessage = coordinator.ErrorMessage,
            NodeId = coordinator.NodeId,
            Host = coordinator.Host,
            Port = coordinator.Port,
        };
    }

    protected override FindCoordinatorResponse Failure(FindCoordinatorRequest body, Request request, KafkaError error)
    {
        if (request.Version < FirstVersionWithBatches) return new() { ErrorCode = (short)error, NodeId = NodeId.None.Value, Port = -1 };
        return new() { Coordinators = [.. body.CoordinatorKeys.Select(key => Refused(key, error, null))] };
    }

    private async ValueTask<FindCoordinatorResponse.Coordinator> FindAsync(string key, sbyte type, Request request)
    {
        switch (type)
        {
            case Share:
                return Refused(
                    key, KafkaError.InvalidRequest, "there is no share coordinator: each partition keeps the state of its share groups");
            case not (Group or Transaction):
                return Refused(key, KafkaError.InvalidRequest, $"coordinator type {type} is unknown");
        }

        (KafkaError error, NodeId node) = type == Group
            ? await Services.Node.FindGroupCoordinatorAsync(key).ConfigureAwait(false)
            : await Services.Node.FindTransactionCoordinatorAsync(key).ConfigureAwait(false);
        if (node != Services.Node.Id) request.Connection.StaleAnswers.OnAnswer(namesThisNode: false);
        if (error != KafkaError.None) return Refused(key, error, null);
        if (request.Connection.Brokers.Find(node) is not { } broker) return Refused(key, KafkaError.CoordinatorNotAvailable, null);
        return new() { Key = key, NodeId = node.Value, Host = broker.Host, Port = broker.Port };
    }

    /// <summary>What a client must have permissions for; null for types that are refused.</summary>
    private static AclResourceType? KindOf(sbyte type, short version) => type switch
    {
        Group => AclResourceType.Group,
        Transaction => AclResourceType.TransactionalId,
        Share when version >= FirstVersionWithShareGroups => AclResourceType.Cluster,
        _ => null,
    };

    private static FindCoordinatorResponse.Coordinator Refused(string key, KafkaError error, string? message) =>
        new() { Key = key, ErrorCode = (short)error, ErrorMessage = message, NodeId = NodeId.None.Value, Port = -1 };
}
