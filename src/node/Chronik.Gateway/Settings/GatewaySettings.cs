using Chronik.Broker.Partitions;
using Chronik.Gateway.Access;
using Chronik.Gateway.Handlers;
using Chronik.Gateway.Telemetry;
using Chronik.Protocol.Clients;

namespace Chronik.Gateway;

/// <summary>The operator's settings for the client-facing side.</summary>
public sealed record GatewaySettings
{
    /// <summary>
    /// The host that clients of PLAINTEXT are told to connect to. Null: the address that the client has reached, which is right unless
    /// there is a proxy or address translation in between. Key: <c>chronik.kafka.advertise</c>.
    /// </summary>
    public string? AdvertisedHost { get; init; }

    /// <summary>
    /// The port that clients are told to connect to. Null: the port that the client has reached. Key: <c>chronik.kafka.advertise</c>.
    /// </summary>
    public int? AdvertisedPort { get; init; }

    /// <summary>The listener on which brokers forward requests to each other. Key: <c>inter.broker.listener.name</c>.</summary>
    public string InterBrokerListener { get; init; } = ListenerInfo.PlaintextName;

    /// <summary>How this node logs in there; null: it does not. Key: <c>sasl.jaas.config</c>.</summary>
    public SaslCredentials? InterBrokerLogin { get; init; }

    /// <summary>The SASL mechanisms of all listeners together. Key: <c>sasl.enabled.mechanisms</c>.</summary>
    public IReadOnlyList<string> Mechanisms { get; init; } = [];

    /// <summary>How delegation tokens are made; null: there are none.</summary>
    public TokenSettings? Tokens { get; init; }

    public string? Rack { get; init; }

    public string? DataCenter { get; init; }

    /// <summary>What consumers may read from a follower. Keys: <c>chronik.follower-read.policy</c> and <c>.enabled</c>.</summary>
    public FollowerReadPolicy FollowerReads { get; init; } = FollowerReadPolicy.Safe;

    /// <summary>
    /// True: a node that does not lead a partition forwards produce and fetch requests to the leader. False: it tells the client which node
    /// leads. Key: <c>chronik.gateway.forward</c>.
    /// </summary>
    public bool Forward { get; init; }

    /// <summary>How the permissions of clients are checked.</summary>
    public AccessSettings Access { get; init; } = new();

    /// <summary>Where the metrics of clients go; null: clients are not asked for any.</summary>
    public ClientMetricsSettings? ClientMetrics { get; init; }

    public GatewayLimits Limits { get; init; } = new();

    /// <summary>How many connections clients may have.</summary>
    public ConnectionSettings Connections { get; init; } = new();

    /// <summary>The address that clients of a listener are told to connect to; null where none is configured.</summary>
    public (string? Host, int? Port) AdvertisedBy(ListenerInfo listener) =>
        listener.AdvertisedHost is null && listener.Name == ListenerInfo.PlaintextName
            ? (AdvertisedHost, AdvertisedPort)
            : (listener.AdvertisedHost, listener.AdvertisedPort);
}
