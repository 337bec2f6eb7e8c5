using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Chronik.Gateway.Access;
using Chronik.Server.Configuration;
using Chronik.Server.Tests.Tls;

namespace Chronik.Server.Tests.Logins;

/// <summary>The web server of an issuer has a certificate of the company's own authority.</summary>
public sealed class PrivateIssuerTests : IDisposable
{
    private const string KeySet =
        """{"keys":[{"kid":"e","kty":"OKP","crv":"Ed25519","x":"aSkMDqSJEAXroHD6v-v-Q7PyFXMPqfS_jfIWpqECBMc"}]}""";

    private static readonly TestCertificate Company = TestCertificate.Authority("company");

    private readonly TlsFolder _folder = new();
    private readonly TcpListener _server = new(IPAddress.Loopback, 0);

    public PrivateIssuerTests()
    {
        _server.Start();
        _ = ServeAsync(Company.Sign("issuer").With());
    }

    public void Dispose()
    {
        _server.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData("company.pem", "localhost", null)]
    [InlineData("company.p12", "localhost", null)]
    [InlineData("company.pem", "127.0.0.1", "Its certificate is for localhost, not for 127.0.0.1.")]
    [InlineData("foreign.pem", "localhost", "Its certificate, issued by CN=company, is not trusted (")]
    [InlineData(null, "localhost", "ssl.truststore.location of the listener's sasl.jaas.config")]
    public void The_listener_names_the_authority_as_in_Kafka(string? store, string host, string? problem)
    {
        string? file = store switch
        {
            "company.pem" => _folder.Write(store, Company.Pem),
            "company.p12" => _folder.Write(store, Company.Certificate.Export(X509ContentType.Pkcs12, "sencha")),
            "foreign.pem" => _folder.Write(store, TestCertificate.Authority("foreign").Pem),
            _ => null,
        };
        ChronikOptions options = Load(host, file is null ? null : $"{StoreOption(file)} ssl.truststore.password='sencha'");
        Assert.Empty(options.Warnings);
        BearerKeys.Loaded loaded = Assert.Single(options.BearerKeys).GetOrWaitForKeys("e");
        if (problem is null) Assert.True(loaded.Has("e"), loaded.Problem);
        else Assert.Contains(problem, loaded.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public void A_store_that_cannot_be_read_ends_the_start_and_another_option_is_named()
    {
        string locked = StoreOption(_folder.Write("company.p12", Company.Certificate.Export(X509ContentType.Pkcs12, "sencha")));
        string refusal =
            Assert.Throws<ChronikStartException>(() => Load("localhost", $"{locked} ssl.truststore.password='matcha'")).Message;
        Assert.Contains("company.p12 cannot be used: ", refusal, StringComparison.Ordinal);
        Assert.DoesNotContain("matcha", refusal, StringComparison.Ordinal);

        ChronikOptions options = Load("localhost", $"{locked} ssl.truststore.password='sencha' ssl.keystore.location='own.p12'");
        Assert.StartsWith("ssl.keystore.location in chronik.broker.", Assert.Single(options.Warnings), StringComparison.Ordinal);
    }

    private static string StoreOption(string file) => $"ssl.truststore.location='{file.Replace('\\', '/')}'";

    private ChronikOptions Load(string host, string? jaasOptions)
    {
        const string Own = "chronik.broker.listener.name.sasl_plaintext.oauthbearer.sasl.";
        List<(string, string)> values =
        [
            ("chronik.kafka.listeners", "SASL_PLAINTEXT://127.0.0.1:0"), ("chronik.broker.sasl.enabled.mechanisms", "OAUTHBEARER"),
            ($"{Own}oauthbearer.jwks.endpoint.url", $"https://{host}:{((IPEndPoint)_server.LocalEndpoint).Port}/keys"),
            ($"{Own}oauthbearer.expected.issuer", "i"), ($"{Own}oauthbearer.expected.audience", "a"),
        ];
        if (jaasOptions is not null) values.Add(($"{Own}jaas.config", $"OAuthBearerLoginModule required {jaasOptions};"));
        return ChronikOptions.Load(values.ToArray());
    }

    /// <summary>Ends with an exception when the listener is closed.</summary>
    private async Task ServeAsync(SslStreamCertificateContext certificate)
    {
        byte[] answer = Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {KeySet.Length}\r\n\r\n{KeySet}");
        while (true)
        {
            using TcpClient client = await _server.AcceptTcpClientAsync().ConfigureAwait(false);
            try
            {
                using SslStream tls = new(client.GetStream());
                SslServerAuthenticationOptions options = new() { ServerCertificateContext = certificate };
                await tls.AuthenticateAsServerAsync(options).ConfigureAwait(false);
                using StreamReader request = new(tls);
                while (await request.ReadLineAsync().ConfigureAwait(false) is { Length: > 0 })
                {
                    // The request's headers do not matter.
                }

                await tls.WriteAsync(answer).ConfigureAwait(false);
            }
            catch (Exception e) when (e is AuthenticationException or IOException)
            {
                // The client has refused the certificate.
            }
        }
    }
}
