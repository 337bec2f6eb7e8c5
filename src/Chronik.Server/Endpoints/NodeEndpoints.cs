using Chronik.Broker.Tls;
using Chronik.Broker.Transport;
using Chronik.Gateway.Access;
using Chronik.Http;
using Chronik.Server.Configuration;

namespace Chronik.Server.Endpoints;

/// <summary>Every endpoint of a node: each Kafka listener, the HTTP port, the schema registry, and the port for nodes.</summary>
/// <remarks>
/// An endpoint that other machines reach must be protected as well as the Kafka listeners; its weakness is the text that says how it is
/// not. A proof is the login or certificate that a caller must show. A local endpoint serves only this machine.
/// </remarks>
internal sealed class NodeEndpoints
{
    public const string InsecureKey = "chronik.insecure-endpoints";

    private const string ListenersKey = "chronik.kafka.listeners";
    private const string NodesName = "nodes";
    private const string RegistryName = "registry";

    private readonly NodeEndpoint? _authenticating; // The first Kafka listener that authenticates its clients.
    private readonly NodeEndpoint? _encrypted; // The first Kafka listener with TLS.
    private readonly bool _isKafkaLocal;
    private readonly bool _checksAcls;
    private readonly bool _canLogIn; // True if a caller of the HTTP port can show all that one of the Kafka listeners asks for.
    private readonly string _interBroker;
    private readonly HashSet<string> _insecure;
    private readonly OperatorLogin _operatorLogin;
    private readonly PeerTlsMode _nodesTls;
    private readonly bool _areClientsMoving; // True while a running cluster is being secured, and clients leave its open listener.

    /// <exception cref="ChronikStartException">chronik.insecure-endpoints has an unknown name.</exception>
    public NodeEndpoints(ChronikOptions options)
    {
        NodeEndpoint[] kafka = [.. options.Kafka.Select(OfKafka)];
        _authenticating = Array.Find(kafka, endpoint => endpoint.NeedsProof);
        _encrypted = Array.Find(kafka, endpoint => endpoint.IsEncrypted);
        _isKafkaLocal = Array.TrueForAll(kafka, endpoint => endpoint.IsLocal);
        _checksAcls = options.Gateway.Access.Mode == AccessMode.On;
        _canLogIn = Array.Exists(kafka, endpoint => HttpAccessPolicy.CanLogIn(SecurityOf(endpoint), options.Http.Tls));
        _interBroker = options.Gateway.InterBrokerListener;
        _insecure = InsecureOf(options);
        _operatorLogin = OperatorLoginOf(options, kafka);
        _nodesTls = options.Cluster?.TlsMode ?? PeerTlsMode.Off;
        _areClientsMoving = options.Gateway.Access.Mode == AccessMode.Log
            && Array.Exists(kafka, endpoint => endpoint is { NeedsProof: false, IsLocal: false });
        Kafka = [.. kafka.Select(endpoint => WithWarning(endpoint, KafkaWeakness))];
        Http = WithWarning(OfHttp(options), HttpWeakness);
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

    /// <summary>True if Kafka's clients need a proof or a permission.</summary>
    public bool IsKafkaGuarded => _authenticating is not null || _checksAcls;

    /// <summary>True if Kafka's clients meet logins, TLS or ACLs.</summary>
    public bool IsKafkaSecured => IsKafkaGuarded || _encrypted is not null;

    /// <summary>The table, a line for each endpoint. It is empty for a node that is all on loopback and has no security.</summary>
    public IEnumerable<string> Table => All.All(endpoint => endpoint is { IsLocal: true, NeedsProof: false, IsEncrypted: false })
        ? []
        : All.Select(endpoint => endpoint.ToString());

    public IEnumerable<string> Warnings => All.Select(endpoint => endpoint.Warning).OfType<string>();

    /// <summary>The cure for an open port for nodes. Neither logins nor ACLs apply to a program that gets in there.</summary>
    public string NodesAdvice => _nodesTls switch
    {
        PeerTlsMode.Off => $"set {ClusterSecret.Key} to a file that all nodes share, made with `openssl rand -hex 32` "
            + $"(in a running cluster first with {ClusterSettings.TlsKey} = accept, then send, then require)",
        PeerTlsMode.Accept => $"set {ClusterSettings.TlsKey} = send when all nodes accept TLS, and then require",
        _ => $"set {ClusterSettings.TlsKey} = require when all nodes send with TLS",
    };

    /// <summary>Decides from the same table whether a Kafka listener would serve a caller of the HTTP port.</summary>
    public HttpAccessPolicy HttpPolicy => PolicyOf(Http);

    public HttpAccessPolicy PolicyOf(NodeEndpoint http) =>
        new(SecurityOf(http), [.. Kafka.Select(SecurityOf)], ReferenceEquals(http, Registry) ? "chronik.registry" : "chronik.http")
        {
            OperatorLogin = _operatorLogin,
        };

    /// <summary>Refuses weak endpoints, except those that a running cluster has on its way to security.</summary>
    /// <exception cref="ChronikStartException">An endpoint is weaker than the Kafka listeners.</exception>
    public void RequireProtected()
    {
        if (_areClientsMoving) return;
        bool areNodesMoving = _nodesTls is PeerTlsMode.Accept or PeerTlsMode.Send;
        NodeEndpoint[] weak = [.. All.Where(one => one.Warning is not null && !(areNodesMoving && ReferenceEquals(one, Nodes)))];
        if (weak.Length == 0) return;
        string names = string.Join(", ", _insecure.Union(weak.Select(endpoint => endpoint.Name)));
        throw new ChronikStartException(
            $"{string.Join("; ", weak.Select(endpoint => endpoint.Warning))}. If your network protects "
            + $"{(weak.Length == 1 ? "it" : "them")}, set {InsecureKey} = [{names}] instead (docs/operate/security.md#endpoints)");
    }

    private static HashSet<string> InsecureOf(ChronikOptions options)
    {
        string[] known = [.. options.Kafka.Select(port => port.Info.Name).Distinct(), TlsReader.HttpName, RegistryName, NodesName];
        return [.. options.InsecureEndpoints.Select(Find)];

        // The manual has a listener NODES beside the port for nodes, so the exact spelling wins.
        string Find(string name) => Array.Find(known, one => one == name)
            ?? Array.Find(known, one => one.Equals(name, StringComparison.OrdinalIgnoreCase))
            ?? throw new ChronikStartException($"{InsecureKey} names {name}, which is none of {string.Join(", ", known)}");
    }

    private static ListenerSecurity SecurityOf(NodeEndpoint endpoint) =>
        new(endpoint.Port.Endpoint.Address, endpoint.Port.Info, endpoint.Port.Tls, endpoint.NeedsProof);

    private static NodeEndpoint OfKafka(Listener port)
    {
        string? login = port.Info.Login is { } sasl ? $"a login ({string.Join(", ", sasl.Mechanisms)})" : null;
        string proofs = string.Join(" and ", new[] { login, CertificateFor(port) }.OfType<string>());
        return new NodeEndpoint(port.Info.Name, port, proofs.Length > 0 ? $"clients with {proofs}" : null, port.Tls is not null);
    }

    private static NodeEndpoint OfNodes(ClusterSettings cluster)
    {
        bool requires = cluster.TlsMode == PeerTlsMode.Require;
        string? proof = cluster.SecretFile is null ? CertificateFor(cluster.Listener) : "the cluster's secret";
        return new NodeEndpoint(NodesName, cluster.Listener, requires ? $"nodes with {proof}" : null, requires);
    }

    private static string? CertificateFor(Listener port) =>
        port.Tls is { Clients: ClientCertificates.Required } tls ? $"a certificate of {Path.GetFileName(tls.Files.TrustStore)}" : null;

    private static bool SharesAuthority(Listener kafka, Listener other) => HttpAccessPolicy.SharesAuthority(kafka.Tls, other.Tls);

    private static bool AdmitsAllCertificatesOf(NodeEndpoint kafka, NodeEndpoint http) =>
        SharesAuthority(kafka.Port, http.Port) && kafka.NeedsProof && kafka.Port.Info is { HasLogin: false, Names: null };

    private NodeEndpoint WithWarning(NodeEndpoint endpoint, Func<NodeEndpoint, string?> weaknessOf) =>
        !endpoint.IsLocal && !_insecure.Contains(endpoint.Name) && weaknessOf(endpoint) is { } weakness
            ? endpoint with { Warning = $"the endpoint {endpoint.Name} at {endpoint.Port.Text} {weakness}" }
            : endpoint;

    /// <summary>A caller must log in unless an open Kafka listener serves its machine.</summary>
    private OperatorLogin OperatorLoginOf(ChronikOptions options, NodeEndpoint[] kafka)
    {
        NodeEndpoint[] open = Array.FindAll(kafka, endpoint => !endpoint.NeedsProof);
        if (_checksAcls || _insecure.Contains(TlsReader.HttpName) || _authenticating is null) return OperatorLogin.None;
        if (Array.Exists(open, endpoint => !endpoint.IsLocal)) return OperatorLogin.None;

        // Operators on the node's machine keep a way in: where they cannot log in, and while they repair ACLs that have locked them out.
        bool isOpenHere = open.Length > 0 || !_canLogIn || options.Gateway.Access.Mode == AccessMode.Log;
        return isOpenHere ? OperatorLogin.OtherMachines : OperatorLogin.All;
    }

    private NodeEndpoint OfHttp(ChronikOptions options)
    {
        Listener port = options.Http;
        NodeEndpoint http = new(TlsReader.HttpName, port, Proof: null, port.Tls is not null);

        // Other machines can log in only with TLS. Without a way to log in, they get only the health routes.
        bool asksOthers = _checksAcls || _operatorLogin != OperatorLogin.None;
        if (asksOthers && (!http.IsEncrypted || !(_checksAcls || _canLogIn))) http = http with { IsLocal = true };
        bool asks = (_checksAcls && _authenticating is not null)
            || _operatorLogin == OperatorLogin.All || (_operatorLogin == OperatorLogin.OtherMachines && !http.IsLocal);
        string login = port.Tls is { Clients: ClientCertificates.Requested } ? "a password or a certificate" : "a password";
        return (CertificateFor(port) ?? (asks ? login : null)) is { } proof ? http with { Proof = $"callers with {proof}" } : http;
    }

    /// <summary>The registry serves only callers that a Kafka listener would serve, so it never asks for less.</summary>
    private NodeEndpoint OfRegistry(Listener port)
    {
        string? proof = _authenticating is null ? CertificateFor(port) : "the login or certificate of a Kafka client";
        NodeEndpoint registry = new(RegistryName, port, proof is null ? null : $"callers with {proof}", port.Tls is not null);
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
        // With ACLs or a login, the port serves a caller without an identity only where a Kafka listener would.
        if (_checksAcls || _operatorLogin != OperatorLogin.None) return MissingHttps(http);
        bool obeysAnybody = !http.NeedsProof;
        string advice = $"set {http.Port.Key} = 127.0.0.1:{http.Port.Endpoint.Port}";
        if (obeysAnybody && _authenticating is { } guarded)
            return $"lets anybody remove nodes, although {guarded.Name} asks who they are: set chronik.kafka.acls = on, or {advice}";
        if (_authenticating is not null && !Kafka.Any(kafka => AdmitsAllCertificatesOf(kafka, http)))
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
        const string Open = "lets anybody join as a node, who can then read and change everything";
        if (IsKafkaSecured) return $"{Open}, passwords and ACLs included: {NodesAdvice}";
        return _isKafkaLocal
            ? $"{Open}, although only this machine reaches the Kafka listeners: give them another address (--kafka), or {NodesAdvice}"
            : null;
    }

    private string? SharedAuthorityWeakness(NodeEndpoint nodes)
    {
        // Clients are assumed to use the inter-broker listener, too, unless other machines can reach another listener.
        NodeEndpoint[] others = [.. Kafka.Where(kafka => kafka.Name != _interBroker)];
        IEnumerable<NodeEndpoint> forClients = others.All(kafka => kafka.IsLocal) ? Kafka : others;
        return forClients.FirstOrDefault(kafka => SharesAuthority(kafka.Port, nodes.Port)) is { } shared
            ? $"trusts the same authorities as {shared.Name}, so a client whose certificate has a host name can join as a node: "
                + "give inter.broker.listener.name a listener for nodes alone, with its own ssl.truststore.location"
            : null;
    }
}
