using System.Globalization;
using System.Net;
using Akka.Configuration;
using Chronik.Broker.Transport;

namespace Chronik.Server.Configuration;

/// <summary>How a node joins a cluster: Akka's own keys, and those below <c>chronik.cluster</c>.</summary>
public sealed record ClusterSettings
{
    internal const string SystemName = "chronik";
    internal const string HostKey = "akka.remote.dot-netty.tcp.hostname";
    internal const string PortKey = "akka.remote.dot-netty.tcp.port";
    internal const string SslKey = "akka.remote.dot-netty.tcp.enable-ssl";
    internal const string TlsKey = "chronik.cluster.tls";
    internal const string SeedsKey = "akka.cluster.seed-nodes";

    /// <summary>Where other nodes reach this one.</summary>
    public required Listener Listener { get; init; }

    /// <summary>The nodes to join, as addresses of actor systems. The first node of a cluster may have none.</summary>
    public required IReadOnlyList<string> Seeds { get; init; }

    /// <summary>
    /// How many nodes create the cluster, once. Key: <c>chronik.cluster.bootstrap-expect</c>. Default: the number of seeds.
    /// </summary>
    public required int BootstrapExpect { get; init; }

    /// <summary>How to find further nodes through DNS; null: not at all.</summary>
    public DiscoverySettings? Discovery { get; init; }

    /// <summary>When nodes use TLS with each other. Key: <c>chronik.cluster.tls</c>.</summary>
    public PeerTlsMode TlsMode { get; init; }

    /// <summary>The file with the nodes' shared secret; null if they use certificates, or no TLS.</summary>
    internal string? SecretFile { get; init; }

    /// <summary>The settings of the actor system that follow from these. The user's own settings override them.</summary>
    /// <param name="frameBytes">The size of the largest message between nodes.</param>
    internal Config ToHocon(long frameBytes)
    {
        string seeds = string.Join(", ", Seeds.Select(seed => $"\"{seed}\""));
        return ConfigurationFactory.ParseString($$"""
            akka {
              actor.provider = cluster
              cluster.seed-nodes = [{{seeds}}]
              remote {
                dot-netty.tcp.maximum-frame-size = {{frameBytes.ToString(CultureInfo.InvariantCulture)}}b
                send-queue-size = {{(2 * frameBytes).ToString(CultureInfo.InvariantCulture)}}b
              }
            }
            """);
    }

    /// <summary>Turns HOST:PORT into the address of an actor system. Returns such an address unchanged.</summary>
    internal static string AddressOf(string text) =>
        text.Contains("://", StringComparison.Ordinal) ? text : $"akka.tcp://{SystemName}@{text}";
}

/// <summary>How further nodes are found through DNS.</summary>
/// <param name="Name">The name of the SRV records. Key: <c>chronik.discovery</c>.</param>
/// <param name="Server">The DNS server; null for the system's resolvers. Key: <c>chronik.discovery-dns</c>.</param>
public sealed record DiscoverySettings(string Name, IPEndPoint? Server)
{
    internal const string NameKey = "chronik.discovery";
    internal const string ServerKey = "chronik.discovery-dns";

    private const int MaxNameLength = 253;
    private const int MaxLabelLength = 63;

    /// <summary>True for names such as _service._tcp.DOMAIN.</summary>
    internal static bool IsName(string name)
    {
        string[] labels = name.TrimEnd('.').Split('.');
        return name.Length <= MaxNameLength
            && labels is [['_', _, ..], "_tcp", _, ..]
            && labels.All(label => label.Length is > 0 and <= MaxLabelLength
                && label.All(character => char.IsAsciiLetterOrDigit(character) || character is '-' or '_'));
    }
}
