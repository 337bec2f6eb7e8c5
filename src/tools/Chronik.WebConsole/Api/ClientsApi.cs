using Chronik.Admin;
using Chronik.Gateway.Access;
using Chronik.Http;
using Chronik.Metadata;

namespace Chronik.WebConsole;

/// <summary>Lists the clients of the whole cluster.</summary>
internal static class ClientsApi
{
    public static ApiRoute Route() => ApiRoute.Get(
        HttpAudience.Operators, "clients", "The clients of all nodes, with their connections, bytes, requests and errors",
        ApiJson.Default.ClientPage, ListAsync, [.. ApiV1.Paging, ApiV1.Order($"{string.Join(", ", ClientPage.Orders)}; load by default")]);

    private static Task<ClientPage> ListAsync(ApiCall call)
    {
        call.Require(AclOperation.Describe, AclResource.Cluster);
        string order = call.Choice("order", otherwise: ClientPage.Orders[0], ClientPage.Orders);
        return ClusterClients.PageAsync(call.Api.Node, call.List with { Order = order });
    }
}
