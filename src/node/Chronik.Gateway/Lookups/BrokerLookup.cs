using System.Net;
using Chronik.Broker;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Gateway.Lookups;

/// <summary>The address of a broker, as a client should use it.</summary>
/// <param name="Rack">The rack, or the data centre when the broker has no rack; may be null.</param>
internal readonly record struct BrokerAddress(NodeId Id, string Host, int Port, string? Rack)
{
    /// <summary>True when the controller could not reach the broker.</summary>
    public bool IsFenced { get; init; }
}

/// <summary>Finds brokers, with the addresses that are advertised to one client.</summary>
/// <param name="listener">The client's listener.</param>
/// <param name="local">The address at which the client has reached this node.</param>
internal readonly struct BrokerLookup(IBrokerNode node, GatewaySettings settings, ListenerInfo listener, EndPoint? local)
{
    /// <summary>
    /// Where clients send changes of the cluster. While no controller is known, that is this node, which waits for one and forwards the
    /// request: some clients give up when the response names no controller, or one that is not in the list of brokers.
    /// </summary>
    public NodeId Controller => node.Controller is { IsSome: true } known && Find(known) is not null ? known : node.Id;

    /// <summary>The address of another broker; null for an unknown or unavailable broker, and for one without that listener.</summary>
    public static BrokerAddress? FindPeer(IBrokerNode node, NodeId id, string listener)
    {
        if (!node.Metadata.Brokers.TryGetValue(id, out BrokerImage? broker) || !IsAvailable(node, broker)) return null;
        return AddressOf(broker, listener);
    }

    /// <summary>Null for an unknown or unavailable broker, and for one without the client's listener.</summary>
    public BrokerAddress? Find(NodeId id) => id == node.Id ? Self() : FindPeer(node, id, listener.Name);

    /// <summary>Always contains this node. Contains unavailable brokers only with <paramref name="includeFenced"/>.</summary>
    public List<BrokerAddress> All(bool includeFenced = false)
    {
        MetadataImage image = node.Metadata;
        List<BrokerAddress> brokers = new(Math.Max(1, image.Brokers.Count)) { Self() };
        foreach (BrokerImage broker in image.Brokers.Values)
        {
            if (broker.Id == node.Id) continue;
            if (!IsAvailable(node, broker) && !includeFenced) continue;
            if (AddressOf(broker, listener.Name) is { } address) brokers.Add(address);
        }

        brokers.Sort((a, b) => a.Id.Value.CompareTo(b.Id.Value));
        return brokers;
    }

    /// <summary>
    /// True when clients may be sent to this broker: it is this node, a live broker, or one that this node can reach.
    /// Clients never see the others.
    /// </summary>
    public bool IsAvailable(NodeId id) =>
        id == node.Id || (node.Metadata.Brokers.TryGetValue(id, out BrokerImage? broker) && IsAvailable(node, broker));

    /// <summary>The brokers that lack the client's listener; null when there are none.</summary>
    public HashSet<NodeId>? FindIdsWithoutListener()
    {
        HashSet<NodeId>? without = null;
        foreach (BrokerImage broker in node.Metadata.Brokers.Values)
            if (broker.Id != node.Id && broker.EndpointOf(listener.Name) is null) (without ??= []).Add(broker.Id);
        return without;
    }

    // Without a controller, IsLive may be outdated. A client of a node that is cut off must still find the other nodes.
    private static bool IsAvailable(IBrokerNode node, BrokerImage broker) => broker.IsLive || node.IsReachable(broker.Id);

    private static BrokerAddress? AddressOf(BrokerImage broker, string listener) => broker.EndpointOf(listener) is { } endpoint
        ? new BrokerAddress(broker.Id, endpoint.Host, endpoint.Port, broker.Rack ?? broker.DataCenter) { IsFenced = !broker.IsLive }
        : null;

    // Without a configured address, use the one that the client has reached: it works for this client.
    private BrokerAddress Self()
    {
        IPEndPoint? reached = local as IPEndPoint;
        IPAddress? address = reached?.Address is { IsIPv4MappedToIPv6: true } mapped ? mapped.MapToIPv4() : reached?.Address;
        (string? host, int? port) = settings.AdvertisedBy(listener);
        return new BrokerAddress(
            node.Id,
            host ?? address?.ToString() ?? "localhost",
            port ?? reached?.Port ?? 0,
            settings.Rack ?? settings.DataCenter);
    }
}
