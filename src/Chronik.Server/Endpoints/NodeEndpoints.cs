using Chronik.Broker.Tls;
using Chronik.Broker.Transport;
using Chronik.Gateway.Access;
using Chronik.Http;
using Chronik.Server.Configuration;

namespace Chronik.Server.Endpoints;

/// <summary>Every endpoint of a node: each Kafka listener, the HTTP port, the schema registry, and the port for nodes.</summary>
/// <remarks>
/// An endpoint that other machines reach gets a warning if it is less protected than one of the Kafka listeners; its weakness is the text
/// that says how. A proof is the login or certificate that a caller must show. A local endpoint serves only this machine.
/// </remarks>
internal sealed class NodeEndpoints
{
    /// <summary>The advice for an open port for nodes. Neither logins nor ACLs apply to a program that gets in there.</summary>
    public const string NodesAdvice = $"set {ClusterSettings.TlsKey} = require";

    private const string ListenersKey = "chronik.kafka.listeners";

    private readonly NodeEndpoint? _authenticating; // The first Kafka listener that authenticates its clients.
    private readonly NodeEndpoint? _encrypted; // The first Kafka listener with TLS.
    private readonly bool _isKafkaLocal;
    private readonly bool _checksAcls;
    private readonly string _interBroker;

    public NodeEndpoints(ChronikOptions options)
    {
        NodeEndpoint[] kafka = [.. options.Kafka.Select(OfKafka)];
        _authenticating = Array.Find(kafka, endpoint => endpoint.NeedsProof);
        _encrypted = Array.Find(kafka, endpoint => endpoint.IsEncrypted);
        _isKafkaLocal = Array.TrueForAll(kafka, endpoint => endpoint.IsLocal);
        _checksAcls = options.Gateway.Access.Mode == AccessMode.On;
        _interBroker = options.Gateway.InterBrokerListener;
        Kafka = [.. kafka.Select(endpoint => WithWarning(endpoint, KafkaWeakness))];
        Http = WithWarning(OfHttp(options.Http), HttpWeakness);
        Nodes = options.Cluster is { } cluster ? WithWarning(OfNodes(cluster), NodesWeakness) : null;
        Registry = options.Registry is { } registry ? WithWarning(OfRegistry(registry), MissingHttps) : null;
        All = [.. Kafka, Http, .. new[] { Registry, Nodes }.OfType<NodeEndpoint>()];
    }

    public IReadOnlyList<NodeEndpoint> Kafka { get; }

    public NodeEndpoint Http { get; }

    public NodeEndpoint? Registry { get; }

    /// <summary>Null for a node without a cluster.</summary>
    public NodeEndpoint? Nodes { get; }

    public IReadOnlyList<NodeEndpoint> All { get; }

    /// <summary>The table, a line for each endpoint. It is empty for a node that is all on loopback and has no security.</summary>
    public IEnumerable<string> Table => All.All(endpoint => endpoint is { IsLocal: true, NeedsProof: false, IsEncrypted: false })
        ? []
        : All.Select(endpoint => endpoint.ToString());

    public IEnumerable<string> Warnings => All.Select(endpoint => endpoint.Warning).OfType<string>();

    /// <summary>Decides from the same table whether a Kafka listener would serve a caller of the HTTP port.</summary>
    public HttpAccessPolicy HttpPolicy => PolicyOf(Http);

    public HttpAccessPolicy PolicyOf(NodeEndpoint http) =>
        new(SecurityOf(http), [.. Kafka.Select(SecurityOf)], ReferenceEquals(http, Registry) ? "chronik.registry" : "chronik.http");

    private static ListenerSecurity SecurityOf(NodeEndpoint endpoint) =>
        new(endpoint.Port.Endpoint.Address, endpoint.Port.Info, endpoint.Port.Tls, endpoint.NeedsProof);

    private static NodeEndpoint WithWarning(NodeEndpoint endpoint, Func<NodeEndpoint, string?> weaknessOf) =>
        !endpoint.IsLocal && weaknessOf(endpoint) is { } weakness
            ? endpoint with { Warning = $"the endpoint {endpoint.Name} at {endpoint.Port.Text} {weakness}" }
            : endpoint;

    private static NodeEndpoint OfKafka(Listener port)
    {
        string? login = port.Info.Login is { } sasl ? $"a login ({string.Join(", ", sasl.Mechanisms)})" : null;
        string proofs = string.Join(" and ", new[] { login, CertificateFor(port) }.OfType<string>());
        return new NodeEndpoint(port.Info.Name, port, proofs.Length > 0 ? $"clients with {proofs}" : null, port.Tls is not null);
    }

    private static NodeEndpoint OfNodes(ClusterSettings cluster)
    {
        bool requires = cluster.TlsMode == PeerTlsMode.Require;
        return new NodeEndpoint("nodes", cluster.Listener, requires ? $"nodes with {CertificateFor(cluster.Listener)}" : null, requires);
    }

    private static string? CertificateFor(Listener port) =>
        port.Tls is { Clients: ClientCertificates.Required } tls ? $"a certificate of {Path.GetFileName(tls.Files.TrustStore)}" : null;

    private static bool SharesAuthority(NodeEndpoint kafka, NodeEndpoint other) =>
        kafka.Port.Tls is { Clients: not ClientCertificates.None } tls && tls.Files.TrustStore == other.Port.Tls?.Files.TrustStore;

    private static bool AdmitsAllCertificatesOf(NodeEndpoint kafka, NodeEndpoint http) =>
        SharesAuthority(kafka, http) && kafka.NeedsProof && kafka.Port.Info is { HasLogin: false, Names: null };

    private NodeEndpoint OfHttp(Listener port)
    {
        string login = port.Tls is { Clients: ClientCertificates.Requested } ? "a password or a certificate" : "a password";
        string? proof = CertificateFor(port) ?? (_checksAcls && _authenticating is not null ? login : null);
        NodeEndpoint http = new(TlsReader.HttpName, port, proof is null ? null : $"callers with {proof}", port.Tls is not null);

        // With ACLs and without TLS, the port counts as local, whatever address it listens on.
        return _checksAcls && !http.IsEncrypted ? http with { IsLocal = true } : http;
    }

    /// <summary>The registry serves only callers that a Kafka listener would serve, so it never asks for less.</summary>
    private NodeEndpoint OfRegistry(Listener port)
    {
        string? proof = _authenticating is null ? CertificateFor(port) : "the login or certificate of a Kafka client";
        NodeEndpoint registry = new("registry", port, proof is null ? null : $"callers with {proof}", port.Tls is not null);
        bool needsTls = _checksAcls || _authenticating is not null || Kafka.All(kafka => kafka.IsEncrypted);
        return _isKafkaLocal || (needsTls && !registry.IsEncrypted) ? registry with { IsLocal = true } : registry;
    }

    private string? KafkaWeakness(NodeEndpoint kafka)
    {
        if (!kafka.NeedsProof && _authenticating is { } guarded)
        {
            string advice = kafka.IsEncrypted
                ? $"set {ListenerKeys.OwnKey(kafka.Name, "ssl.client.auth")} = required"
                : $"take it out of {ListenersKey}, or give it the address 127.0.0.1";
            return $"admits anybody, unlike {guarded.Name}: {advice}";
        }

        return !kafka.IsEncrypted && _encrypted is { } encrypted
            ? $"has no TLS, unlike {encrypted.Name}: use {(kafka.NeedsProof ? "SASL_SSL" : "SSL")} in {ListenersKey}"
            : null;
    }

    private string? HttpWeakness(NodeEndpoint http)
    {
        // With ACLs, the port serves a caller without an identity only where a Kafka listener would.
        bool obeysAnybody = !_checksAcls && !http.NeedsProof;
        string advice = $"set {http.Port.Key} = 127.0.0.1:{http.Port.Endpoint.Port}";
        if (obeysAnybody && _authenticating is { } guarded)
            return $"lets anybody remove nodes, although {guarded.Name} asks who they are: set chronik.kafka.acls = on, or {advice}";
        if (!_checksAcls && _authenticating is not null && !Kafka.Any(kafka => AdmitsAllCertificatesOf(kafka, http)))
        {
            return $"lets anybody with {CertificateFor(http.Port)} remove nodes, although that is not enough for {_authenticating.Name}: "
                + $"set chronik.kafka.acls = on, or {advice}";
        }

        if (obeysAnybody && _isKafkaLocal)
            return $"lets anybody remove nodes, although only this machine reaches the Kafka listeners: {advice}";
        return MissingHttps(http);
    }

    private string? MissingHttps(NodeEndpoint http) => !http.IsEncrypted && _encrypted is { } encrypted
        ? $"has no TLS, unlike {encrypted.Name}: set {http.Port.Key} = https://{http.Port.Text}"
        : null;

    private string? NodesWeakness(NodeEndpoint nodes)
    {
        if (nodes.NeedsProof) return SharedAuthorityWeakness(nodes);
        bool isKafkaProtected = _authenticating is not null || _encrypted is not null || _isKafkaLocal || _checksAcls;
        return isKafkaProtected
            ? $"lets anybody join as a node, who can then read and change everything, passwords and ACLs included: {NodesAdvice} "
                + "(in a running cluster first accept, then send)"
            : null;
    }

    private string? SharedAuthorityWeakness(NodeEndpoint nodes)
    {
        // Clients are assumed to use the inter-broker listener, too, unless other machines can reach another listener.
        NodeEndpoint[] others = [.. Kafka.Where(kafka => kafka.Name != _interBroker)];
        IEnumerable<NodeEndpoint> forClients = others.All(kafka => kafka.IsLocal) ? Kafka : others;
        return forClients.FirstOrDefault(kafka => SharesAuthority(kafka, nodes)) is { } shared
            ? $"trusts the same authorities as {shared.Name}, so a client whose certificate has a host name can join as a node: "
                + "give inter.broker.listener.name a listener for nodes alone, with its own ssl.truststore.location"
            : null;
    }
}
