using System.Net;
using Chronik.Broker.Tls;
using Chronik.Gateway;
using Chronik.Http;
using Chronik.Security;
using Chronik.Server.Configuration;
using Chronik.Server.Endpoints;

namespace Chronik.Server.Tests.Api;

/// <summary>The API treats a caller as a Kafka client only if a Kafka port would serve it.</summary>
public sealed class PermissionTests
{
    [Theory]
    [InlineData("plain@127.0.0.1", "near", null)]
    [InlineData("plain@127.0.0.1", "far", "no Kafka port listens at 192.0.2.1")]
    [InlineData("plain@192.0.2.9", "far", "no Kafka port listens at 192.0.2.1")]
    [InlineData("plain@192.0.2.1", "far", null)]
    [InlineData("plain@0.0.0.0", "far", null)]
    [InlineData("tls@0.0.0.0", "far", "could be read on their way")]
    [InlineData("tls@0.0.0.0", "far https", null)]
    [InlineData("plain@0.0.0.0 sasl@0.0.0.0", "near", "log in with a user")]
    [InlineData("sasl@0.0.0.0", "far https certificate", "log in with a user")]
    [InlineData("sasl@0.0.0.0", "far https password", null)]
    [InlineData("sasl@127.0.0.1 mutual@0.0.0.0", "far https password", "need a certificate")]
    [InlineData("bearer@0.0.0.0", "near password", "does not know")]
    [InlineData("mutual@0.0.0.0", "near", "need a certificate")]
    [InlineData("mutual@0.0.0.0", "far https certificate", null)]
    [InlineData("mutual@0.0.0.0", "far https certificate other-authority", "need a certificate")]
    public void Only_callers_that_a_Kafka_port_would_serve_are_clients(string listeners, string caller, string? refusal)
    {
        ChronikOptions options = ChronikOptions.Load();
        TlsSettings https = Tls(ClientCertificates.Requested, Has("other-authority") ? "other" : "own");
        options = options with
        {
            Kafka = [.. listeners.Split(' ').Select(one => one.Split('@')).Select(one => ListenerOf(one[0], one[1]))],
            Http = options.Http with { Tls = Has("https") ? https : null },
        };
        string? found = new NodeEndpoints(options).HttpPolicy.DenialReason(new CallerOrigin(
            Has("near"), IPAddress.Parse(Has("near") ? "127.0.0.1" : "192.0.2.1"), Has("password"), Has("certificate") ? "CN=a" : null));
        if (refusal is null) Assert.Null(found);
        else Assert.Contains(refusal, found);

        bool Has(string word) => caller.Split(' ').Contains(word);

        static TlsSettings Tls(ClientCertificates clients, string authority) =>
            new() { Key = "", Files = new CertificateFiles { KeyStore = "", TrustStore = authority }, Clients = clients };

        static Listener ListenerOf(string kind, string address) => new(new IPEndPoint(IPAddress.Parse(address), 0), "", "")
        {
            Tls = kind is "tls" or "mutual" ? Tls(kind == "tls" ? ClientCertificates.None : ClientCertificates.Required, "own") : null,
            Info = kind is "sasl" or "bearer"
                ? new(kind, ListenerProtocol.SaslPlaintext)
                { Login = new SaslOptions { Mechanisms = [kind == "sasl" ? "PLAIN" : "OAUTHBEARER"] } }
                : new(kind, kind == "plain" ? ListenerProtocol.Plaintext : ListenerProtocol.Ssl),
        };
    }
}
