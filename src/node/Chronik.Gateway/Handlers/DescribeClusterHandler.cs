using Chronik.Gateway.Access;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Network;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>DescribeCluster: the brokers and the controller (KIP-700, KIP-919).</summary>
internal sealed class DescribeClusterHandler(GatewayServices services)
    : ApiHandler<DescribeClusterRequest, DescribeClusterResponse>(services, ApiKey.DescribeCluster)
{
    private const sbyte Brokers = 1;
    private const sbyte Controllers = 2;

    protected override void Authorize(DescribeClusterRequest body, RequestAccess<DescribeClusterResponse> access) =>
        access.RequireNothing();

    protected override ValueTask<DescribeClusterResponse> HandleAsync(DescribeClusterRequest body, Request request)
    {
        if (body.EndpointType != Brokers)
        {
            // Every broker can be the controller, but a client that asks for controllers expects Kafka's controller protocol.
            KafkaError error = body.EndpointType == Controllers ? KafkaError.MismatchedEndpointType : KafkaError.UnsupportedEndpointType;
            const string Message = "this endpoint belongs to a broker, not to a controller";
            return new(new DescribeClusterResponse { ErrorCode = (short)error, ErrorMessage = Message, EndpointType = Brokers });
        }

        DescribeClusterResponse response = new()
        {
            ClusterId = Services.Node.ClusterId,
            ControllerId = request.Connection.Brokers.Controller.Value,
            EndpointType = Brokers,
            ClusterAuthorizedOperations = body.IncludeClusterAuthorizedOperations
                ? ClusterOperationsOf(request)
                : OperationsOmitted,
        };
        foreach (BrokerAddress broker in request.Connection.Brokers.All(body.IncludeFencedBrokers))
        {
            response.Brokers.Add(new()
            {
                BrokerId = broker.Id.Value,
                Host = broker.Host,
                Port = broker.Port,
                Rack = broker.Rack,
                IsFenced = broker.IsFenced,
            });
        }

        return new(response);
    }

    protected override DescribeClusterResponse Failure(DescribeClusterRequest body, Request request, KafkaError error) =>
        new() { ErrorCode = (short)error };
}
