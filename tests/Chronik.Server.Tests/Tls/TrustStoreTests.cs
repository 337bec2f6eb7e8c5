using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chronik.Cli;
using Chronik.Security;

namespace Chronik.Server.Tests.Tls;

/// <summary>Every certificate of a truststore is trusted, and nothing above it.</summary>
public sealed class TrustStoreTests : IDisposable
{
    private static readonly TestCertificate Root = TestCertificate.Authority("company");
    private static readonly TestCertificate Issuing = TestCertificate.Authority("issuing", Root);
    private static readonly TestCertificate Broker = Issuing.Sign("broker");

    private readonly TlsFolder _port = new();

    public void Dispose() => _port.Dispose();

    [Theory]
    [InlineData("alone", true)]
    [InlineData("with the whole chain", true)]
    [InlineData("below a further authority", true)]
    [InlineData("below an expired root", true)]
    [InlineData("names its issuer by serial number", true)]
    [InlineData("listed itself", true)]
    [InlineData("of the root, which is listed too", true)]
    [InlineData("of the root", false)]
    [InlineData("of a sibling", false)]
    [InlineData("forged", false)]
    [InlineData("forged, with a forged issuer", false)]
    [InlineData("forged, with the name of the authority", false)]
    [InlineData("forged, with the name of a listed one", false)]
    [InlineData("expired", false)]
    [InlineData("listed itself, but expired", false)]
    [InlineData("for another purpose", false)]
    [InlineData("of an expired authority", false)]
    [InlineData("of a listed one that is no authority", false)]
    [InlineData("of an authority that may not sign", false)]
    [InlineData("below a client", false)]
    [InlineData("below too many authorities", false)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Ports_nodes_and_commands_decide_alike(string certificate, bool isTrusted)
    {
        (TestCertificate[] trusted, TestCertificate[] chain) = Case(certificate);
        string trustStore = string.Concat(trusted.Select(one => one.Pem));
        _port.Open(Broker.KeyPem + Broker.Pem, trustStore);
        SslStreamCertificateContext shown = chain[0].With(chain[1..]);
        Assert.Equal(isTrusted, await _port.AdmitsAsync(shown));

        SslServerAuthenticationOptions server = new() { ServerCertificateContext = shown };
        Assert.Equal(isTrusted, (await TlsFolder.ShakeHandsAsync(server, _port.AsClient())).Client is null);
        Assert.NotNull((await TlsFolder.ShakeHandsAsync(server, _port.AsClient("elsewhere"))).Client);

        string file = _port.Write("command.pem", trustStore).Replace('\\', '/');
        using ClientSecurity command = ClientSecurity.Read(_port.Write("client", $"security.protocol=SSL\nssl.truststore.location={file}"));
        Assert.Equal(isTrusted, (await TlsFolder.ShakeHandsAsync(server, command.TlsFor("localhost"))).Client is null);
    }

    [Theory]
    [InlineData("localhost", true)]
    [InlineData("elsewhere", false)]
    [InlineData("no name", false)]
    public void The_host_is_checked_although_an_error_of_the_chain_hides_it_as_on_Windows(string host, bool isRight)
    {
        _port.Open(Broker.KeyPem + Broker.Pem, Issuing.Pem);
        string file = _port.Write("command.pem", Issuing.Pem).Replace('\\', '/');
        using ClientSecurity command = ClientSecurity.Read(_port.Write("client", $"security.protocol=SSL\nssl.truststore.location={file}"));
        Assert.Equal(isRight, Accepts(_port.AsClient(host)));
        if (isRight) Assert.True(Accepts(command.TlsFor(host)));
        else Assert.Throws<RefusedCertificateException>(() => Accepts(command.TlsFor(host)));

        static bool Accepts(SslClientAuthenticationOptions client)
        {
            using X509Chain chain = new() { ChainPolicy = client.CertificateChainPolicy! };
            chain.ChainPolicy.ExtraStore.Add(Issuing.Certificate);
            chain.Build(Broker.Certificate);
            const SslPolicyErrors Errors = SslPolicyErrors.RemoteCertificateChainErrors;
            return client.RemoteCertificateValidationCallback!(client, Broker.Certificate, chain, Errors);
        }
    }

    [Fact]
    public async Task A_handshake_names_the_trusted_authorities_also_after_a_renewal()
    {
        if (!OperatingSystem.IsLinux()) return; // Windows cannot, and on macOS .NET's client does not show them.
        _port.Open(Broker.KeyPem + Broker.Pem, Issuing.Pem);
        Assert.Equal(["CN=issuing"], await NamedAsync());
        _port.Renew("trusted.pem", Issuing.Pem + Root.Pem);
        Assert.Equal(["CN=issuing", "CN=company"], await NamedAsync());

        async Task<string[]> NamedAsync()
        {
            string[] named = [];
            SslClientAuthenticationOptions client = TlsFolder.Client(null);
            client.LocalCertificateSelectionCallback = (_, _, _, _, issuers) =>
            {
                named = issuers;
                return null;
            };
            await TlsFolder.ShakeHandsAsync(_port.AsServer(), client);
            return named;
        }
    }

    private static (TestCertificate[] Trusted, TestCertificate[] Chain) Case(string name)
    {
        TestCertificate shop = Issuing.Sign("shop");
        TestCertificate further = TestCertificate.Authority("further", Issuing);
        TestCertificate forger = TestCertificate.Authority("issuing", TestCertificate.Authority("company"));
        TestCertificate oldRoot = TestCertificate.Authority("old", days: -1);
        TestCertificate expired = Issuing.Sign("shop", days: -1);
        X509Extension isAuthority = X509BasicConstraintsExtension.CreateForCertificateAuthority();
        X509Extension bySerial = X509AuthorityKeyIdentifierExtension.CreateFromCertificate(Issuing.Certificate, false, true);
        X509Extension signsCode = new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.3")], false);
        return name switch
        {
            "alone" => ([Issuing], [shop]),
            "with the whole chain" => ([Issuing], [shop, Issuing, Root]),
            "below a further authority" => ([Issuing], [further.Sign("shop"), further]),
            "below an expired root" => Below(TestCertificate.Authority("young", oldRoot), oldRoot),
            "names its issuer by serial number" => ([Issuing], [Issuing.Sign("shop", 365, bySerial)]),
            "listed itself" => ([shop], [shop, Issuing]),
            "of the root, which is listed too" => ([Issuing, Root], [Root.Sign("shop")]),
            "of the root" => ([Issuing], [Root.Sign("shop"), Issuing, Root]),
            "of a sibling" => ([Issuing], Below(TestCertificate.Authority("sibling", Root), Root).Chain),
            "forged" => ([Issuing], [forger.Sign("shop"), Issuing]),
            "forged, with a forged issuer" => ([Issuing], [forger.Sign("shop"), forger]),
            "forged, with the name of the authority" => ([Issuing], [TestCertificate.Authority("company").Sign("issuing")]),
            "forged, with the name of a listed one" => ([shop], [forger.Sign("shop")]),
            "expired" => ([Issuing], [expired]),
            "listed itself, but expired" => ([expired], [expired]),
            "for another purpose" => ([Issuing], [Issuing.Sign("shop", 365, signsCode)]),
            "of an expired authority" => Below(TestCertificate.Authority("past", Root, days: -1)),
            "of a listed one that is no authority" => ([shop], [shop.Sign("other"), shop]),
            "of an authority that may not sign" =>
                Below(new TestCertificate("mute", Root, 365, isAuthority, new X509KeyUsageExtension(X509KeyUsageFlags.CrlSign, true))),
            "below a client" => ([Issuing], [shop.Sign("other"), shop]),
            _ => TooLong(new TestCertificate("last", Root, 365, X509BasicConstraintsExtension.CreateForCertificateAuthority(0))),
        };

        static (TestCertificate[] Trusted, TestCertificate[] Chain) Below(TestCertificate trusted, params TestCertificate[] above) =>
            ([trusted], [trusted.Sign("shop"), trusted, .. above]);

        static (TestCertificate[], TestCertificate[]) TooLong(TestCertificate trusted) =>
            ([trusted], Below(TestCertificate.Authority("surplus", trusted)).Chain);
    }
}
