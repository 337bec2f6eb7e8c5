using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Chronik.Broker.Tls;
using Chronik.Gateway.Tests;
using Chronik.Protocol.Messages;
using Chronik.Server.Configuration;

namespace Chronik.Server.Tests.Tls;

/// <summary>TLS on the ports for clients and browsers.</summary>
public sealed class TlsTests : IAsyncLifetime
{
    private const string KeyStore = "chronik.broker.ssl.keystore.location";
    private const string TrustStore = "chronik.broker.ssl.truststore.location";

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-tls-").FullName;
    private readonly TestAuthority _authority = new("trial");
    private readonly TestAuthority _foreign = new("foreign");
    private readonly StringWriter _log = new();
    private readonly TestCluster _cluster = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _authority.Dispose();
        _foreign.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData("pem")]
    [InlineData("p12")]
    public async Task Clients_produce_and_fetch_over_TLS_and_trust_the_whole_chain(string type)
    {
        using X509Certificate2 own = _authority.Sign("CN=broker", ["localhost", "127.0.0.1"]);
        string file = Path.Combine(_folder, $"broker.{type}");
        if (type == "pem") await File.WriteAllTextAsync(file, _authority.Pem(own));
        else await File.WriteAllBytesAsync(file, _authority.Pkcs12(own, "chain"));
        await using ChronikHost host = await StartAsync((KeyStore, file), ("chronik.broker.ssl.keystore.password", "chain"));
        await TestCluster.CreateTopicAsync(host.Node!, "t", partitions: 1, replicas: 1);
        using KafkaClient client = await ConnectAsync(host);

        // Larger than a TLS record, and than the buffer that joins small parts.
        string large = new('x', 300_000);
        await client.SendAsync(KafkaClient.Produce("t", KafkaClient.Batch(large)), 9);
        await client.SendAsync(KafkaClient.Produce("t", KafkaClient.Batch("small")), 9);
        Assert.Equal(0, (await client.ReceiveAsync<ProduceResponse>()).Responses[0].PartitionResponses[0].ErrorCode);
        Assert.Equal(0, (await client.ReceiveAsync<ProduceResponse>()).Responses[0].PartitionResponses[0].ErrorCode);
        FetchResponse fetched = await client.CallAsync(KafkaClient.Fetch("t", 0), 11);
        Assert.True(fetched.Responses[0].Partitions[0].Records!.Length > large.Length);

        // A password is never shown, wherever it was set.
        DescribeConfigsResponse described = await client.CallAsync(
            new DescribeConfigsRequest { Resources = [new() { ResourceType = 4, ResourceName = "1" }], IncludeSynonyms = true }, 4);
        DescribeConfigsResponse.DescribeConfigsResourceResult password =
            described.Results[0].Configs.Single(config => config.Name == "ssl.keystore.password");
        Assert.Equal((null, true, (sbyte)9), (password.Value, password.IsSensitive, password.ConfigType));
        Assert.All(password.Synonyms, synonym => Assert.Null(synonym.Value));
    }

    [Theory]
    [InlineData("trusted", "required", null)]
    [InlineData("trusted", "requested", null)]
    [InlineData("none", "requested", null)]
    [InlineData("none", "required", "it has no certificate")]
    [InlineData("foreign", "required", "its certificate CN=client is refused")]
    [InlineData("foreign", "requested", "its certificate CN=client is refused")]
    public async Task A_client_with_the_wrong_certificate_is_refused_and_the_log_says_why(string kind, string demand, string? refusal)
    {
        TestAuthority issuer = kind == "foreign" ? _foreign : _authority;
        using X509Certificate2 certificate = issuer.SignForClient("CN=client");
        SslStreamCertificateContext? shown =
            kind == "none" ? null : SslStreamCertificateContext.Create(certificate, issuer.Chain, offline: true);
        await using ChronikHost host = await StartAsync(
            (KeyStore, Write("broker.pem", "CN=broker")), (TrustStore, Write("clients.pem")), ("chronik.broker.ssl.client.auth", demand));
        for (int i = 0; i < (refusal is null ? 3 : 1); i++) // A resumed session would lack the client's chain.
        {
            if (refusal is null)
            {
                using KafkaClient client = await ConnectAsync(host, shown);
                Assert.Equal(0, (await client.CallAsync(new ApiVersionsRequest(), 0)).ErrorCode);
                continue;
            }

            await Assert.ThrowsAnyAsync<Exception>(async () =>
            {
                using KafkaClient client = await ConnectAsync(host, shown);
                await client.CallAsync(new ApiVersionsRequest(), 0);
            });
            await Eventually.TrueAsync(() => Log.Contains(refusal, StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task Mixing_plain_and_TLS_connections_is_refused_and_the_log_names_the_cause()
    {
        await using ChronikHost host = await StartAsync(
            ("chronik.kafka.listeners", "[\"SSL://127.0.0.1:0\", \"127.0.0.1:0\"]"), ("chronik.http", "https://127.0.0.1:0"),
            (KeyStore, Write("broker.pem", "CN=broker")));
        using (KafkaClient plain = await KafkaClient.ConnectAsync(host.KafkaEndpoints[0]))
        {
            await plain.SendAsync(new ApiVersionsRequest(), 0);
            await plain.AssertClosedAsync();
        }

        await Eventually.TrueAsync(() => Log.Contains("set security.protocol=SSL in the client", StringComparison.Ordinal));
        await Assert.ThrowsAnyAsync<Exception>(() => ConnectAsync(host, to: host.KafkaEndpoints[1]));
        await Eventually.TrueAsync(() => Log.Contains("set security.protocol=PLAINTEXT in the client", StringComparison.Ordinal));

        await Assert.ThrowsAsync<AuthenticationException>(() => ConnectAsync(host, trusted: _foreign));

        using HttpClient http = new(new SocketsHttpHandler { SslOptions = ClientOptions(_authority, null) });
        Assert.Equal("https", host.HttpAddress.Scheme);
        Assert.Equal("ready\n", await http.GetStringAsync(new Uri(host.HttpAddress, "/health/ready")));
        Uri unprotected = new($"http://{host.HttpAddress.Authority}/health/ready");
        await Assert.ThrowsAsync<HttpRequestException>(() => http.GetStringAsync(unprotected));
        await Eventually.TrueAsync(() => Log.Contains("this port needs https://", StringComparison.Ordinal));
    }

    [KcatFact]
    [Trait("Tier", "2")]
    public async Task A_client_that_does_not_trust_the_broker_is_logged()
    {
        await using ChronikHost host = await StartAsync((KeyStore, Write("broker.pem", "CN=broker")));
        string foreign = Path.Combine(_folder, "foreign.pem");
        await File.WriteAllTextAsync(foreign, _foreign.Root);
        Assert.Equal(0, List(Write("authority.pem")).Code);
        Assert.NotEqual(0, List(foreign).Code);
        Assert.Contains("it does not trust this node's certificate (", Log, StringComparison.Ordinal);

        (int Code, string Output) List(string authority) => Kcat.Tool.Run(
            "", "-L", "-m", "5", "-b", $"localhost:{host.KafkaEndpoints[0].Port}", "-X", "security.protocol=ssl",
            "-X", $"ssl.ca.location={authority}");
    }

    [Fact]
    public async Task A_renewed_certificate_is_used_without_a_restart_and_a_wrong_one_is_not()
    {
        string file = Write("broker.pem", "CN=first");
        await using ChronikHost host = await StartAsync((KeyStore, file));
        using KafkaClient former = await ConnectAsync(host);
        Assert.Equal("CN=first", Subject(former));
        Assert.Null(host.ServingProblemText);

        CertificateStore store = Assert.Single(host.Certificates);
        await ReplaceAsync("it is no certificate", "cannot be used");
        await ReplaceAsync(PemOf("CN=second", days: 365, "127.0.0.1"), "it lacks the name localhost");
        await ReplaceAsync(PemOf("CN=second", days: 0, "localhost", "127.0.0.1"), "it expired on");
        await ReplaceAsync(PemOf("CN=second", days: 20, "localhost", "127.0.0.1"), "new connections use the new certificate");
        Assert.Contains("expires in 20 days", Log, StringComparison.Ordinal);
        Assert.Contains("expires in 20 days", host.ServingProblemText, StringComparison.Ordinal);
        using HttpClient http = new();
        string metrics = "";
        await Eventually.TrueAsync(async () => (metrics = await ScrapeAsync(http, host)).Length > 0);
        Assert.Matches(@"chronik_certificate_expiry_days{[^}]*file=""[^""]+broker.pem""[^}]*} (19\.99|20)\n", metrics);
        string page = await http.GetStringAsync(new Uri(host.HttpAddress, "/api/v1/cluster"));
        Assert.Contains("\"certificateDays\":19", page, StringComparison.Ordinal);
        using KafkaClient latter = await ConnectAsync(host);
        Assert.Equal("CN=second", Subject(latter));
        Assert.Equal(0, (await former.CallAsync(new ApiVersionsRequest(), 0)).ErrorCode);

        async Task ReplaceAsync(string content, string expected)
        {
            await File.WriteAllTextAsync(file, content);
            store.Look(); // Called like the timer does. A file counts as complete after two equal readings.
            store.Look();
            Assert.Contains(expected, Log, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Missing_or_wrong_TLS_settings_stop_the_start_without_showing_a_password()
    {
        string file = Write("broker.pem", "CN=broker");
        (string, string) listener = ("chronik.kafka.listeners", "[\"SSL://127.0.0.1:0\"]");
        Assert.Contains($"needs a certificate: {KeyStore}", Refusal(listener), StringComparison.Ordinal);
        Assert.Contains("cannot be read", Refusal(listener, (KeyStore, file + "x")), StringComparison.Ordinal);
        Assert.Contains(
            $"needs the authorities of client certificates: {TrustStore}",
            Refusal(listener, (KeyStore, file), ("chronik.broker.ssl.client.auth", "required")), StringComparison.Ordinal);
        Assert.Contains(
            "must be a list of TLSv1.2 and TLSv1.3",
            Refusal(listener, (KeyStore, file), ("chronik.broker.ssl.enabled.protocols", "TLSv1.1")), StringComparison.Ordinal);
        Assert.Contains(
            "there is no listener NODE, only HTTP, PLAINTEXT", Refusal(("chronik.broker.listener.name.node.ssl.client.auth", "none")),
            StringComparison.Ordinal);
        string misspelt = Refusal(("chronik.broker.ssl.keystore.pasword", "geheim"));
        Assert.Contains("did you mean chronik.broker.ssl.keystore.password?", misspelt, StringComparison.Ordinal);
        Assert.DoesNotContain("geheim", misspelt, StringComparison.Ordinal);
        byte[] javaStore = [0xFE, 0xED, 0xFE, 0xED, 0, 0, 0, 2];
        File.WriteAllBytes(file, javaStore);
        Assert.Contains("keytool -importkeystore", Refusal(listener, (KeyStore, file)), StringComparison.Ordinal);

        static string Refusal(params (string, string)[] values) =>
            Assert.Throws<ChronikStartException>(() => ChronikOptions.Load(values)).Message;
    }

    /// <summary>The metrics; empty in the first moments after the start.</summary>
    private static async Task<string> ScrapeAsync(HttpClient http, ChronikHost host)
    {
        using HttpResponseMessage answer = await http.GetAsync(new Uri(host.HttpAddress, "/metrics"));
        return answer.IsSuccessStatusCode ? await answer.Content.ReadAsStringAsync() : "";
    }

    private string Log
    {
        get
        {
            lock (_log) return _log.ToString();
        }
    }

    private static string Subject(KafkaClient client) => ((SslStream)client.Stream!).RemoteCertificate!.Subject;

    private string PemOf(string subject, int days, params string[] names)
    {
        using X509Certificate2 certificate = _authority.Sign(subject, names, days);
        return _authority.Pem(certificate);
    }

    /// <summary>Writes a certificate of the authority, or the authority itself.</summary>
    private string Write(string name, string? subject = null)
    {
        string file = Path.Combine(_folder, name);
        File.WriteAllText(file, subject is null ? _authority.Root : PemOf(subject, 365, "localhost", "127.0.0.1"));
        return file;
    }

    private Task<ChronikHost> StartAsync(params (string Key, string Value)[] more) =>
        _cluster.StartAloneAsync([("chronik.kafka.listeners", "[\"SSL://127.0.0.1:0\"]"), .. more], new LockedWriter(_log));

    private async Task<KafkaClient> ConnectAsync(
        ChronikHost host, SslStreamCertificateContext? shown = null, TestAuthority? trusted = null, IPEndPoint? to = null) =>
        await KafkaClient.ConnectAsync(to ?? host.KafkaEndpoints[0], async plain =>
        {
            SslStream tls = new(plain);
            await tls.AuthenticateAsClientAsync(ClientOptions(trusted ?? _authority, shown)).WaitAsync(Eventually.Timeout);
            return tls;
        });

    private static SslClientAuthenticationOptions ClientOptions(TestAuthority trusted, SslStreamCertificateContext? shown) => new()
    {
        TargetHost = "localhost",
        ClientCertificateContext = shown,
        CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { trusted.RootCertificate },
            RevocationMode = X509RevocationMode.NoCheck,
        },
    };
}
