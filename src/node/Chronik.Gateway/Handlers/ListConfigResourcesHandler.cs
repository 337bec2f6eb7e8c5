using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>ListConfigResources: the resources with configs (KIP-1142). Version 0 asks only for client metrics subscriptions.</summary>
internal sealed class ListConfigResourcesHandler(GatewayServices services)
    : ApiHandler<ListConfigResourcesRequest, ListConfigResourcesResponse>(services, ApiKey.ListConfigResources)
{
    private const sbyte BrokerLogger = 8;

    private static readonly sbyte[] Known = [.. Enum.GetValues<ConfigResourceKind>().Select(kind => (sbyte)kind), BrokerLogger];

    protected override void Authorize(ListConfigResourcesRequest body, RequestAccess<ListConfigResourcesResponse> access) =>
        access.Require(AclOperation.DescribeConfigs, AclResource.Cluster);

    protected override ValueTask<ListConfigResourcesResponse> HandleAsync(ListConfigResourcesRequest body, Request request)
    {
        ListConfigResourcesResponse response = new();
        if (body.ResourceTypes.Exists(type => !Known.Contains(type))) return new(Failure(body, request, KafkaError.UnsupportedVersion));
        MetadataImage image = Services.Node.Metadata;
        Add(ConfigResourceKind.ClientMetrics, image.ClientMetrics.Keys);
        if (request.Version == 0) return new(response);
        Add(ConfigResourceKind.Group, image.GroupConfigs.Keys);
        Add(ConfigResourceKind.Topic, image.Topics.Keys);
        Add(ConfigResourceKind.Broker, request.Connection.Brokers.All().Select(broker => broker.Id.ToString()));
        return new(response);

        void Add(ConfigResourceKind kind, IEnumerable<string> names)
        {
            if (body.ResourceTypes.Count > 0 && !body.ResourceTypes.Contains((sbyte)kind)) return;
            response.ConfigResources.AddRange(names.Select(name =>
                new ListConfigResourcesResponse.ConfigResource { ResourceName = name, ResourceType = (sbyte)kind }));
        }
    }

    protected override ListConfigResourcesResponse Failure(ListConfigResourcesRequest body, Request request, KafkaError error) =>
        new() { ErrorCode = (short)error };
}
