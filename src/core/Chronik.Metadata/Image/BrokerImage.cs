using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>The address of a broker's listener, as clients or other brokers use it.</summary>
internal readonly record struct BrokerEndpoint(string Listener, string Host, int Port)
{
    /// <summary>The listener for other brokers. It comes after those for clients, and clients never see it.</summary>
    public const string ForBrokers = "AKKA";
}

/// <param name="Endpoints">Its listeners; at least one.</param>
internal sealed record BrokerImage(NodeId Id, ImmutableArray<BrokerEndpoint> Endpoints, string? Rack)
{
    /// <summary>
    /// The address for other brokers; null if the broker runs alone, or has registered with a version that did not report it.
    /// </summary>
    public BrokerEndpoint? ForBrokers => EndpointOf(BrokerEndpoint.ForBrokers);

    /// <summary>The first listener of this name; null if there is none.</summary>
    public BrokerEndpoint? EndpointOf(string listener)
    {
        foreach (BrokerEndpoint endpoint in Endpoints)
            if (endpoint.Listener == listener) return endpoint;
        return null;
    }

    /// <summary>The id of its data directory; empty if it registered before directories had one.</summary>
    public Guid Directory { get; init; }

    /// <summary>
    /// The id of the process that registered. A broker that finds its own id in its metadata log has received everything that was committed
    /// before it started (KIP-631).
    /// </summary>
    public Guid Incarnation { get; init; }

    /// <summary>The protocol levels that it supports between brokers.</summary>
    public ProtocolVersions Protocol { get; init; } = ProtocolVersions.First;

    public string? DataCenter { get; init; }

    /// <summary>
    /// False after the controller could not reach the broker for a while. It gets new replicas only if the replication factor needs them.
    /// It registers again when it returns.
    /// </summary>
    public bool IsLive { get; init; } = true;

    /// <summary>
    /// True if the broker should become empty: it gets no new replicas, and its replicas move away. A new registration does not change
    /// that.
    /// </summary>
    public bool IsDraining { get; init; }

    /// <summary>True if a draining broker will be unregistered when it is empty.</summary>
    public bool IsLeaving { get; init; }

    /// <summary>True if a draining broker is a standby. It has a replica of every partition as a learner, which never votes.</summary>
    public bool IsStandby { get; init; }

    /// <summary>
    /// True if an operator wants other brokers to lead the broker's partitions. It keeps its replicas. A new registration does not change
    /// that.
    /// </summary>
    internal bool IsDemoted { get; init; }

    /// <summary>True if the broker is open for new replicas.</summary>
    public bool IsOpen => IsLive && !IsDraining;

    public BrokerRegistered ToRecord() => new(Id, Endpoints, Rack)
    {
        Directory = Directory,
        Incarnation = Incarnation,
        Protocol = Protocol,
        DataCenter = DataCenter,
    };

    /// <summary>The data centre and rack for operators; null if it has neither.</summary>
    public string? Place => DataCenter is null || Rack is null ? DataCenter ?? Rack : $"{DataCenter}/{Rack}";

    /// <summary>Whether a client's rack setting names this broker's rack or data centre.</summary>
    public bool IsIn(string place) => place == Rack || place == DataCenter;

    /// <summary>Whether two registrations have the same content. Ignores <see cref="Incarnation"/>.</summary>
    public bool IsAs(BrokerImage other) =>
        Rack == other.Rack
        && DataCenter == other.DataCenter
        && Directory == other.Directory
        && Protocol == other.Protocol
        && IsLive == other.IsLive
        && Endpoints.SequenceEqual(other.Endpoints);
}
