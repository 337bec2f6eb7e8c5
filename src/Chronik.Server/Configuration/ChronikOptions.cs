using System.Net;
using Akka.Configuration;
using Chronik.Broker.Tls;
using Chronik.Gateway;
using Chronik.Gateway.Access;
using Chronik.Groups;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.WebConsole;

namespace Chronik.Server.Configuration;

/// <summary>The checked configuration of a node. Comes from the command line, or from <see cref="Load"/>.</summary>
public sealed record ChronikOptions
{
    /// <summary>The broker's id. Key: <c>chronik.node-id</c>.</summary>
    public required NodeId NodeId { get; init; }

    /// <summary>The data folder as the user named it. Key: <c>chronik.data</c>.</summary>
    public required string Data { get; init; }

    /// <summary>Where Kafka clients connect; at least one. Key: <c>chronik.kafka.listeners</c>.</summary>
    public required IReadOnlyList<Listener> Kafka { get; init; }

    /// <summary>Where health and metrics are served. Key: <c>chronik.http</c>.</summary>
    public required Listener Http { get; init; }

    /// <summary>Where the schema registry is served; null for nowhere. Key: <c>chronik.registry</c>.</summary>
    public Listener? Registry { get; init; }

    internal IEnumerable<Listener> HttpPorts => Registry is null ? [Http] : [Http, Registry];

    /// <summary>Further names under which the HTTP port answers. Key: <c>chronik.http-hosts</c>.</summary>
    public IReadOnlyList<string> HttpHosts { get; init; } = [];

    /// <summary>The endpoints that may ask for less than the Kafka listeners. Key: <c>chronik.insecure-endpoints</c>.</summary>
    internal IReadOnlyList<string> InsecureEndpoints { get; init; } = [];

    /// <summary>The limits of the console's searches. Section: <c>chronik.console</c>.</summary>
    internal SearchLimits Searches { get; init; } = SearchLimits.Default;

    /// <summary>The file with the first password of <c>User:admin</c>; null for none. Key: <c>chronik.admin-password-file</c>.</summary>
    public string? AdminPasswordFile { get; init; }

    /// <summary>The lowest level that is logged: error, warning, information or debug. Key: <c>chronik.log.level</c>.</summary>
    public LogLevel LogLevel { get; init; } = LogLevel.Information;

    /// <summary>Whether each line of the log is a JSON object. Key: <c>chronik.log.format</c>.</summary>
    public bool LogsJson { get; init; }

    /// <summary>Settings for clients: the advertised address, the rack, limits.</summary>
    public required GatewaySettings Gateway { get; init; }

    /// <summary>The storage and its limits.</summary>
    public required StorageOptions Storage { get; init; }

    /// <summary>The limits of partitions.</summary>
    public required PartitionLimits Partitions { get; init; }

    /// <summary>The limits of group coordinators.</summary>
    public required GroupLimits Groups { get; init; }

    /// <summary>Settings that have Kafka's names. Section: <c>chronik.broker</c>.</summary>
    public required BrokerSettings Broker { get; init; }

    /// <summary>The object store that committed records are copied to; null if there is none.</summary>
    public ObjectStoreSettings? ObjectStore { get; init; }

    /// <summary>How the node joins a cluster; null for a single node, which listens to no other nodes.</summary>
    public ClusterSettings? Cluster { get; init; }

    /// <summary>Whether the balancer moves partitions by itself. Key: <c>chronik.balancer.enabled</c>.</summary>
    public bool Balances { get; init; }

    /// <summary>
    /// How long followers wait for a silent leader before they start an election. Key: <c>chronik.raft.election-timeout</c>.
    /// </summary>
    public TimeSpan ElectionTimeout { get; init; }

    /// <summary>The user's settings for Akka. Section: <c>akka</c>.</summary>
    public required Config Akka { get; init; }

    /// <summary>One line for each group of settings that has no effect. The start logs them, and <c>--check</c> prints them.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>The keys of the issuers of tokens, which the host keeps up to date.</summary>
    internal IReadOnlyList<BearerKeys> BearerKeys { get; init; } = [];

    /// <summary>Returns the defaults with some values changed, for programs that host a node.</summary>
    /// <param name="values">Full keys and their values, written as for <c>--set</c>.</param>
    /// <exception cref="ChronikStartException">A key does not exist, or its value is wrong.</exception>
    public static ChronikOptions Load(params IEnumerable<(string Key, string Value)> values)
    {
        ConfigurationLayers layers = new();
        foreach ((string? key, string? value) in values)
        {
            layers.AddOption("--set", key, value);
        }

        return new OptionsReader(layers).Read();
    }
}

/// <summary>An address to listen on. Keeps its key and text for error messages.</summary>
/// <param name="Endpoint">The address.</param>
/// <param name="Key">The key that sets it.</param>
/// <param name="Text">HOST:PORT as the user wrote it.</param>
public sealed record Listener(IPEndPoint Endpoint, string Key, string Text)
{
    /// <summary>For Kafka clients: the listener's name, its protocol, and the address that they are told.</summary>
    public ListenerInfo Info { get; init; } = ListenerInfo.Plaintext;

    /// <summary>How the port uses TLS; null: not at all.</summary>
    public TlsSettings? Tls { get; init; }
}
