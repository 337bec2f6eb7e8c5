using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Chronik.Cli;

namespace Chronik.Server.Tests.Tls;

/// <summary>Keystores and truststores as people have them, and when their certificates expire.</summary>
public sealed class CertificateFileTests : IDisposable
{
    private static readonly TestCertificate Root = TestCertificate.Authority("root");
    private static readonly TestCertificate Middle = TestCertificate.Authority("middle", Root);
    private static readonly TestCertificate Other = TestCertificate.Authority("other");
    private static readonly TestCertificate Broker = Middle.Sign("broker");
    private static readonly string KeyStore = Broker.KeyPem + Broker.Pem + Middle.Pem;

    private readonly TlsFolder _port = new();

    public void Dispose() => _port.Dispose();

    [Theory]
    [InlineData("byte order marks")]
    [InlineData("UTF-16")]
    [InlineData("no line end between blocks")]
    [InlineData("one line")]
    [InlineData("remarks")]
    public async Task Every_block_of_joined_files_counts(string form)
    {
        _port.Open(Join(Broker.KeyPem, Broker.Pem, Middle.Pem), Join(Root.Pem, Other.Pem));
        Assert.Empty(_port.Log);
        Assert.Equal("CN=middle", _port.AsServer().ServerCertificateContext!.IntermediateCertificates[0].Subject);
        Assert.True(await _port.AdmitsAsync(Root.Sign("a").With()));
        Assert.True(await _port.AdmitsAsync(Other.Sign("b").With()));

        byte[] Join(params string[] files) => [.. files.SelectMany(Save)];

        byte[] Save(string pem) => form switch
        {
            "byte order marks" => Encoding.UTF8.GetBytes($"\uFEFF{pem.ReplaceLineEndings("\r\n")}"),
            "UTF-16" => Encoding.Unicode.GetBytes($"\uFEFF{pem}"),
            "no line end between blocks" => Encoding.UTF8.GetBytes(pem.TrimEnd()),
            "one line" => Encoding.UTF8.GetBytes(pem.ReplaceLineEndings(" ")),
            _ => Encoding.UTF8.GetBytes($"# Büro --- 2024\nBag Attributes\n    friendlyName: a-b\n{pem}"),
        };
    }

    [Fact]
    public async Task A_truststore_may_be_one_certificate_in_DER()
    {
        _port.Open(Encoding.UTF8.GetBytes(KeyStore), Other.Certificate.RawData);
        Assert.True(await _port.AdmitsAsync(Other.Sign("b").With()));
    }

    [Theory]
    [InlineData("-----END CERTIFICATE-----", "", "incomplete")]
    [InlineData("-----BEGIN CERTIFICATE-----", "", "incomplete")]
    [InlineData("-----BEGIN", "#-----BEGIN", "incomplete")]
    [InlineData("-----\nMI", "-----\n!I", "is damaged")]
    [InlineData("-----\nMI", "-----\nAA", "is not a valid certificate")]
    [InlineData(" CERTIFICATE", " TRUSTED CERTIFICATE", "openssl x509", true)]
    [InlineData(" CERTIFICATE", " PKCS7", "openssl pkcs7", true)]
    [InlineData(" CERTIFICATE", " X509 CRL", "revocation is not checked", true)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_block_that_cannot_be_used_is_named_and_only_a_damaged_one_stops_a_start_a_renewal_or_a_command(
        string part, string damaged, string reason, bool isIntact = false)
    {
        string trustStore = Other.Pem.Replace(part, damaged, StringComparison.Ordinal) + Root.Pem;
        Exception? failure = Record.Exception(() => _port.Open(KeyStore, trustStore));
        Assert.Equal(isIntact, failure is null);
        Assert.Matches($"trusted.pem.*: the block in line [0-9]+ .*{reason}", failure?.Message ?? Assert.Single(_port.Log));
        if (isIntact)
        {
            Assert.True(await _port.AdmitsAsync(Root.Sign("a").With()));
            Assert.False(await _port.AdmitsAsync(Other.Sign("b").With()));
        }

        _port.Open(KeyStore, Other.Pem);
        _port.Log.Clear();
        _port.Renew("trusted.pem", trustStore);
        Assert.Matches($"{reason}.*{(isIntact ? "the rest of the file is used" : "the former certificate stays in use")}", _port.Log[0]);
        Assert.Equal(isIntact, await _port.AdmitsAsync(Root.Sign("a").With()));

        string file = _port.Write("command.pem", trustStore).Replace('\\', '/');
        string config = _port.Write("client", $"security.protocol=SSL\nssl.truststore.location={file}");
        await using StringWriter warnings = new();
        Exception? refusal = Record.Exception(() => ClientSecurity.Read(config, warnings).Dispose());
        Assert.Equal(isIntact, refusal is null);
        Assert.Contains(reason, refusal?.Message ?? warnings.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, null)]
    [InlineData(false, "needless")]
    [InlineData(true, "secret")]
    public void The_certificate_of_the_key_is_found_anywhere_in_the_file(bool isEncrypted, string? password)
    {
        string key = isEncrypted ? Broker.EncryptedKeyPem("secret") : Broker.KeyPem;
        _port.Open(Root.Pem + Middle.KeyPem + Middle.Pem + Broker.Pem + key, Other.Pem, password);
        Assert.Equal("CN=broker", _port.AsServer().ServerCertificateContext!.TargetCertificate.Subject);
    }

    [Fact]
    public void A_keystore_without_a_key_takes_the_one_beside_it_also_in_a_renewal()
    {
        _port.Write("tls.key", Broker.KeyPem);
        _port.Open(Broker.Pem + Middle.Pem.TrimEnd(), Root.Pem);
        Assert.Equal("CN=broker", Subject());

        // The new certificate waits for its key, which arrives later.
        TestCertificate renewed = Middle.Sign("renewed");
        _port.Renew("own.pem", renewed.Pem + Middle.Pem);
        Assert.Equal("CN=broker", Subject());
        _port.Renew("tls.key", renewed.KeyPem);
        Assert.Equal("CN=renewed", Subject());

        _port.Write("tls.key", "-----BEGIN PRIVATE KEY-----");
        _port.Open(KeyStore, Root.Pem);
        Assert.Equal("CN=broker", Subject());

        string Subject() => _port.AsServer().ServerCertificateContext!.TargetCertificate.Subject;
    }

    [Fact]
    public void A_keystore_that_cannot_be_used_is_refused_with_the_real_reason()
    {
        string oldKey = "-----BEGIN EC PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\nAAAA\n"
            + "-----END EC PRIVATE KEY-----\n";
        Refused("it has no private key", Broker.Pem);
        Refused("it has no certificate", Broker.KeyPem);
        Refused("belongs to none of its certificates", Other.KeyPem + Broker.Pem);
        Refused("set ssl.key.password", Broker.EncryptedKeyPem("secret") + Broker.Pem);
        Refused("ssl.key.password is wrong", Broker.EncryptedKeyPem("secret") + Broker.Pem, "other");
        Refused("openssl pkcs8 -topk8", oldKey + Broker.Pem, "secret");

        void Refused(string reason, string keyStore, string? password = null) => Assert.Contains(
            reason, Assert.Throws<InvalidDataException>(() => _port.Open(keyStore, Root.Pem, password)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Loading_does_not_ask_the_network_for_a_missing_issuer()
    {
        using TcpListener issuers = new(IPAddress.Loopback, 0);
        issuers.Start();
        X509AuthorityInformationAccessExtension address = new(null, [$"http://{issuers.LocalEndpoint}/issuer.crt"]);
        TestCertificate own = TestCertificate.Authority("absent").Sign("broker", 365, address);
        _port.Open(own.KeyPem + own.Pem, Other.Pem);
        Assert.False(issuers.Pending());
    }

    [Fact]
    public void The_root_of_the_certificate_and_the_last_trusted_authority_count_for_the_expiry()
    {
        TestCertificate ending = TestCertificate.Authority("ending", days: 3);
        TestCertificate own = ending.Sign("broker");
        foreach ((string keyStore, string trustStore) in new[] { (own.KeyPem + own.Pem, Other.Pem + ending.Pem), (KeyStore, ending.Pem) })
        {
            _port.Open(keyStore, trustStore);
            Assert.Matches("the certificate of CN=ending in .*trusted.pem expires in 3 days", _port.Store.Remark);
            Assert.StartsWith(_port.Store.Remark!, _port.Log[^1], StringComparison.Ordinal);
            Assert.InRange(_port.Store.DaysLeft, 2, 3);
        }
    }

    [Fact]
    public async Task One_of_several_authorities_counts_for_the_expiry_once_a_client_has_used_it()
    {
        TestCertificate ending = TestCertificate.Authority("ending", days: 3);
        _port.Open(KeyStore, ending.Pem + Root.Pem);
        Assert.True(await _port.AdmitsAsync(Root.Sign("a").With()));
        Assert.Null(_port.Store.Remark);
        Assert.True(await _port.AdmitsAsync(ending.Sign("b").With()));
        _port.Store.Look();
        Assert.Matches("CN=ending in .*trusted.pem expires in 3 days", Assert.Single(_port.Log));
    }

    [Fact]
    public void Only_certificates_that_connections_depend_on_stop_a_renewal()
    {
        TestCertificate past = TestCertificate.Authority("past", Root, days: -1);
        TestCertificate below = past.Sign("broker");
        _port.Open(KeyStore, Root.Pem);
        _port.Renew("own.pem", below.KeyPem + below.Pem + past.Pem);
        Assert.Contains("is not used: it expired", _port.Log[^1], StringComparison.Ordinal);
        _port.Renew("own.pem", KeyStore + past.Pem);
        Assert.Contains("new connections use", _port.Log[^1], StringComparison.Ordinal);
        Assert.Null(_port.Store.Remark);
        _port.Renew("trusted.pem", past.Pem);
        Assert.Matches("is not used: all certificates in .*trusted.pem have expired", _port.Log[^1]);
    }
}
