using Chronik.Gateway.Lookups;
using Chronik.Model;

namespace Chronik.Gateway.Forwarding;

/// <summary>
/// Forwards one client's requests to the partition leaders (<c>chronik.gateway.forward</c>). Each client has its own connection to each
/// leader, so order and in-flight limits are the same there as here. For the connection actor's thread.
/// </summary>
/// <remarks>
/// The connections between nodes are not suitable: they drop messages that do not fit, because Raft sends again. Client batches need
/// back-pressure, order and answers.
/// </remarks>
/// <param name="abort">Ends the client's connection, with a reason.</param>
internal sealed class Forwarder(GatewayServices services, Action<string> abort) : IDisposable
{
    private const string ClientIdPrefix = "chronik-forwarded-by-";

    private readonly Dictionary<NodeId, ForwardLink> _links = [];
    private readonly Dictionary<PartitionId, Route> _routes = []; // Partitions with unanswered batches. Guarded by its own lock.

    /// <summary>
    /// The client id that a node uses towards the leader. The leader never forwards such a request, so a request is forwarded once at most.
    /// </summary>
    public static string ClientIdOf(NodeId node) => $"{ClientIdPrefix}{node.Value}";

    public static bool IsForwarded(string clientId) => clientId.StartsWith(ClientIdPrefix, StringComparison.Ordinal);

    /// <summary>True while a batch of this client is on its way to another node.</summary>
    public bool HasRoutes
    {
        get
        {
            lock (_routes) return _routes.Count > 0;
        }
    }

    /// <summary>
    /// The link for a partition's next batch. While earlier batches are unanswered, that is the link that carried them, even if
    /// the leader has changed, so that no batch overtakes another. Otherwise it is a link to the leader. Null when this node
    /// leads, or when no leader is known.
    /// </summary>
    public ForwardLink? RouteOf(PartitionId partitionId, bool isLedHere, NodeId leader)
    {
        lock (_routes)
        {
            if (_routes.TryGetValue(partitionId, out Route? route)) return route.Link;
        }

        return isLedHere ? null : LinkTo(leader);
    }

    /// <summary>Null when the node is this one, or unknown, or has no known address.</summary>
    public ForwardLink? LinkTo(NodeId leader)
    {
        if (leader == services.Node.Id) return null;
        if (BrokerLookup.FindPeer(services.Node, leader, services.Settings.InterBrokerListener) is not { } address) return null;
        if (_links.TryGetValue(leader, out ForwardLink? link) && !link.HasEnded) return link;
        link = new ForwardLink(services, address, () => abort("batches with acks=0 were forwarded to a leader that was lost"));
        _links[leader] = link;
        return link;
    }

    /// <summary>Counts a batch that was sent.</summary>
    public void OnBatchSent(PartitionId partitionId, ForwardLink link)
    {
        lock (_routes)
        {
            if (_routes.TryGetValue(partitionId, out Route? route)) route.Batches++;
            else _routes.Add(partitionId, new Route(link) { Batches = 1 });
        }
    }

    /// <summary>Counts a batch that was answered. Any thread.</summary>
    public void OnBatchAnswered(PartitionId partitionId)
    {
        lock (_routes)
        {
            if (--_routes[partitionId].Batches == 0) _routes.Remove(partitionId);
        }
    }

    public void Dispose()
    {
        foreach (ForwardLink link in _links.Values) link.Dispose();
    }

    private sealed class Route(ForwardLink link)
    {
        public ForwardLink Link => link;

        public int Batches { get; set; }
    }
}
