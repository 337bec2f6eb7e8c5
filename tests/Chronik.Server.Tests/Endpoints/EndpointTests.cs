using System.Net;
using Chronik.Broker.Tls;
using Chronik.Broker.Transport;
using Chronik.Gateway;
using Chronik.Gateway.Access;
using Chronik.Http;
using Chronik.Security;
using Chronik.Server.Configuration;
using Chronik.Server.Endpoints;

namespace Chronik.Server.Tests.Endpoints;

/// <summary>The table of endpoints, for all combinations of security settings. No test here opens a port.</summary>
public sealed class EndpointTests
{
    private static readonly ChronikOptions Defaults = ChronikOptions.Load();
    private static readonly CallerOrigin OfOtherMachine = new(false, IPAddress.Parse("192.0.2.1"), false, null);
    private static readonly IPAddress[] Addresses = [IPAddress.Loopback, IPAddress.Any];
    private static readonly ClientCertificates?[] TlsKinds = [null, .. Enum.GetValues<ClientCertificates>().Cast<ClientCertificates?>()];

    [Fact]
    public void An_endpoint_that_asks_for_less_than_a_Kafka_listener_stops_the_start_with_the_key_to_set()
    {
        int refusals = 0;
        foreach (ChronikOptions options in Combinations())
        {
            NodeEndpoints endpoints = new(options);
            bool asks = options.Kafka.Any(AsksWho);
            bool encrypts = options.Kafka.Any(port => port.Tls is not null);
            bool hides = options.Kafka.All(IsLocal);
            bool checksAcls = options.Gateway.Access.Mode == AccessMode.On;
            foreach ((Listener port, NodeEndpoint kafka) in options.Kafka.Zip(endpoints.Kafka))
            {
                string key = port.Tls is null ? "chronik.kafka.listeners" : "ssl.client.auth = required";
                Expect(kafka, (asks && !AsksWho(port)) || (encrypts && port.Tls is null), key);
            }

            bool takesCertificates = options.Kafka.Any(port => AsksWho(port) && !port.Info.HasLogin);
            bool hasOpenListener = options.Kafka.Any(port => !AsksWho(port) && !IsLocal(port));
            bool obeysAnybody = AsksWho(options.Http) ? asks && !takesCertificates : asks || hides;
            bool asksOperators = checksAcls || (asks && !hasOpenListener);
            Assert.Equal(asksOperators && !checksAcls, endpoints.HttpPolicy.AsksOperator(OfOtherMachine));
            Expect(endpoints.Http, !asksOperators && (obeysAnybody || (encrypts && options.Http.Tls is null)), "set chronik.");
            bool isRequired = options.Cluster!.TlsMode == PeerTlsMode.Require;
            bool sharesTrust = options.Kafka.Any(port => port.Tls is { Clients: not ClientCertificates.None });
            if (isRequired) Expect(endpoints.Nodes!, sharesTrust, "its own ssl.truststore.location");
            else Expect(endpoints.Nodes!, asks || encrypts || hides || checksAcls, "set chronik.cluster.");

            // The manual's steps for a running cluster pass through these two states.
            bool movesClients = hasOpenListener && options.Gateway.Access.Mode == AccessMode.Log;
            bool movesNodes = options.Cluster.TlsMode is PeerTlsMode.Accept or PeerTlsMode.Send;
            string[] weak = [.. endpoints.All.Where(one => one.Warning is not null).Select(one => one.Name)];
            bool starts = movesClients || weak.Length == 0 || (movesNodes && weak is ["nodes"]);
            if (starts) endpoints.RequireProtected();
            else if (++refusals % 50 == 0) Assert.Throws<ChronikStartException>(endpoints.RequireProtected); // Exceptions are slow.

            void Expect(NodeEndpoint endpoint, bool isWeaker, string key)
            {
                bool isRight = isWeaker && !IsLocal(endpoint.Port)
                    ? endpoint.Warning?.Contains(key, StringComparison.Ordinal) == true
                    : endpoint.Warning is null;
                if (!isRight) Assert.Fail($"{endpoint.Name}: {endpoint.Warning}\n{checksAcls}\n{string.Join('\n', endpoints.All)}");
            }
        }
    }

    [Fact]
    public void A_certificate_is_as_good_as_its_authority_and_the_rules_for_its_name()
    {
        Listener usual = PortOf(IPAddress.Any, ClientCertificates.Required);
        Listener own = usual with { Tls = usual.Tls! with { Files = usual.Tls.Files with { TrustStore = "own.pem" } } };
        Listener mapped = usual with { Info = usual.Info with { Names = new PrincipalMapper("RULE:^CN=kafka-(.*)$/$1/") } };
        CallerOrigin printer = OfOtherMachine with { Certificate = "CN=printer" };
        Assert.True(With(usual).HttpPolicy.HasKafkaIdentity(printer));
        Assert.All([own, mapped], port => Assert.True(With(port).HttpPolicy.AsksOperator(printer)));
        Assert.All([own, mapped], port => Assert.False(With(port).HttpPolicy.HasKafkaIdentity(printer)));
        Assert.Null(With(own).Nodes!.Warning);

        Listener between = usual with { Info = new ListenerInfo("NODES", ListenerProtocol.Ssl) };
        Assert.Null(With(own, between).Nodes!.Warning);
        Assert.NotNull(With(between).Nodes!.Warning);

        NodeEndpoints With(params Listener[] kafka) => new(Defaults with
        {
            Kafka = kafka,
            Http = usual,
            Gateway = Defaults.Gateway with { InterBrokerListener = "NODES" },
            Cluster = new ClusterSettings { Listener = usual, Seeds = [], BootstrapExpect = 1, TlsMode = PeerTlsMode.Require },
        });
    }

    [Fact]
    public void Without_ACLs_the_own_machine_can_always_operate_a_node()
    {
        foreach (ChronikOptions options in Combinations().Where(one => one.Cluster!.TlsMode == PeerTlsMode.Off))
        {
            HttpAccessPolicy policy = new NodeEndpoints(options).HttpPolicy;
            string? certificate = options.Http.Tls is { Clients: not ClientCertificates.None } ? "CN=erin" : null;
            CallerOrigin caller = new(true, IPAddress.Loopback, HasPassword: false, certificate);
            bool canLogIn = policy.HasKafkaIdentity(caller) || policy.HasKafkaIdentity(caller with { HasPassword = true });
            Assert.True(canLogIn || !policy.AsksOperator(caller));
        }
    }

    [Fact]
    public void A_caller_without_an_identity_is_a_client_only_where_all_Kafka_listeners_admit_one()
    {
        foreach (ChronikOptions options in Combinations().Where(one => one.Cluster!.TlsMode == PeerTlsMode.Off))
        {
            HttpAccessPolicy policy = new NodeEndpoints(options).HttpPolicy;
            bool isOpen = !options.Kafka.Any(AsksWho);
            bool hasWay = options.Kafka.Any(port => !IsLocal(port) && (port.Tls is null || options.Http.Tls is not null));
            Assert.Equal(isOpen, policy.DenialReason(new CallerOrigin(true, IPAddress.Loopback, false, null)) is null);
            Assert.Equal(isOpen && hasWay, policy.DenialReason(OfOtherMachine) is null);
        }
    }

    [Fact]
    public void Check_shows_the_table_unless_all_is_plain_and_on_loopback()
    {
        Assert.Empty(Check("--akka", "127.0.0.1:9192"));
        Assert.Equal(
            [
                "endpoint PLAINTEXT at 127.0.0.1:9092, without TLS, admits anybody on this machine",
                "endpoint SASL_PLAINTEXT at 0.0.0.0:9094, without TLS, admits clients with a login (SCRAM-SHA-512)",
                "endpoint HTTP at 0.0.0.0:9644, without TLS, admits anybody on this machine",
                "endpoint nodes at 192.0.2.1:9192, without TLS, admits anybody",
            ],
            Check(
                "--kafka", "127.0.0.1:9092", "--kafka", "SASL_PLAINTEXT://0.0.0.0:9094", "--http", "0.0.0.0:9644",
                "--akka", "192.0.2.1:9192", "--set", "chronik.broker.sasl.enabled.mechanisms=SCRAM-SHA-512",
                "--set", "chronik.insecure-endpoints=[nodes]"));
    }

    [Fact]
    public void A_refusal_names_each_weak_endpoint_with_its_cure_and_the_setting_that_allows_them()
    {
        string[] options =
        [
            "--kafka", "SASL_PLAINTEXT://0.0.0.0:9094", "--kafka", "NODES://0.0.0.0:9095", "--akka", "192.0.2.1:9192",
            "--set", "chronik.broker.listener.security.protocol.map=NODES:PLAINTEXT",
        ];
        Assert.Matches(
            "^the endpoint NODES .* unlike SASL_PLAINTEXT: take it out .*; the endpoint nodes .* set chronik.cluster.secret-file .* "
            + @"set chronik.insecure-endpoints = \[NODES, nodes\]",
            Refusal("[]"));
        Assert.StartsWith("the endpoint nodes", Refusal("[NODES]"));
        Assert.StartsWith("the endpoint NODES", Refusal("[nodes]"));
        Assert.StartsWith("chronik.insecure-endpoints names node, which is none of SASL_PLAINTEXT, NODES, HTTP", Refusal("[node]"));
        Assert.DoesNotContain(Check(Allowing("[NODES, nodes, http]")), line => line.StartsWith("warning", StringComparison.Ordinal));

        string[] Allowing(string names) => [.. options, "--set", $"chronik.insecure-endpoints={names}"];

        string Refusal(string names) => Assert.Throws<ChronikStartException>(() => Check(Allowing(names))).Message;
    }

    private static string[] Check(params string[] options)
    {
        Assert.Null(CommandLine.Parse(["--check", .. options], out string text));
        return text.Split(Environment.NewLine)[1..];
    }

    private static bool AsksWho(Listener port) => port.Info.HasLogin || port.Tls?.Clients == ClientCertificates.Required;

    private static bool IsLocal(Listener port) => port.Endpoint.Address.Equals(IPAddress.Loopback);

    /// <summary>Each kind of Kafka listener alone and beside each other one, with each kind of the other two ports and of ACLs.</summary>
    private static IEnumerable<ChronikOptions> Combinations()
    {
        Listener[] ports = [.. from address in Addresses from tls in TlsKinds select PortOf(address, tls)];
        Listener[] kafka = [.. ports, .. ports.Select(WithLogin)];
        IEnumerable<Listener[]> sets = kafka.SelectMany(
            (first, i) => kafka.Skip(i + 1).Select(second => new[] { first, second }).Append([first]));
        return
            from listeners in sets
            from http in ports
            from acls in Enum.GetValues<AccessMode>()
            from address in Addresses
            from mode in Enum.GetValues<PeerTlsMode>()
            let nodes = PortOf(address, mode == PeerTlsMode.Off ? null : ClientCertificates.Required)
            select Defaults with
            {
                Kafka = listeners,
                Http = http,
                Gateway = Defaults.Gateway with { Access = new AccessSettings { Mode = acls } },
                Cluster = new ClusterSettings { Listener = nodes, Seeds = [], BootstrapExpect = 1, TlsMode = mode },
            };
    }

    private static Listener PortOf(IPAddress address, ClientCertificates? clients)
    {
        CertificateFiles files = new() { KeyStore = "broker.pem", TrustStore = "authority.pem" };
        return new Listener(new IPEndPoint(address, 1), "chronik.http", $"{address}:1")
        {
            Info = clients is null ? ListenerInfo.Plaintext : new ListenerInfo("SSL", ListenerProtocol.Ssl),
            Tls = clients is { } asked ? new TlsSettings { Key = "", Files = files, Clients = asked } : null,
        };
    }

    private static Listener WithLogin(Listener port) => port with
    {
        Info = new ListenerInfo("SASL", port.Tls is null ? ListenerProtocol.SaslPlaintext : ListenerProtocol.SaslSsl)
        {
            Login = new SaslOptions { Mechanisms = ["SCRAM-SHA-512"] },
        },
    };
}
