using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Chronik.Cli.Tests;
using Chronik.Client;
using Chronik.Server.Tests.Tls;

namespace Chronik.Hosting.Tests;

[Trait("Tier", "2")]
public sealed class ConnectionTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task A_pause_that_is_longer_than_the_timeout_names_the_quota_and_is_no_failure()
    {
        await broker.Broker.CreateTopicAsync("slow");
        for (int i = 0; i < 2; i++) await broker.Broker.ProduceAsync("slow", null, new string('x', 90_000));
        await broker.OutputAsync("quota set --default-user consumer_byte_rate=10kB");
        Answer answer = await broker.RunAsync("consume slow --format %o --timeout 4");
        Assert.Equal((0, "01"), (answer.Code, answer.Output));
        Assert.Contains("quota consumer_byte_rate", answer.Errors, StringComparison.Ordinal);
        Assert.DoesNotContain("no answer", answer.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_application_trusts_an_issuing_authority_and_sends_its_own_issuers()
    {
        using TestAuthority brokers = new("brokers");
        using TestAuthority clients = new("clients");
        using X509Certificate2 signed = brokers.Sign("CN=broker", ["127.0.0.1"]);
        using X509Certificate2 ofBroker = X509CertificateLoader.LoadPkcs12(signed.Export(X509ContentType.Pkcs12), password: null);
        using X509Certificate2 own = clients.SignForClient("CN=shop");
        RemoteChronikOptions options = new() { Tls = true, CaPem = brokers.Chain.ExportCertificatePems(), ClientCertificate = own };
        options.ClientCertificateChain.AddRange(clients.Chain);
        using TcpListener port = new(IPAddress.Loopback, 0);
        port.Start();
        Task<ClientConnection> opening = new ExternalDialer("", options).OpenAsync($"{port.LocalEndpoint}", Eventually.Timeout, default);
        await using SslStream server = new(new NetworkStream(await port.AcceptSocketAsync(), ownsSocket: true));
        await server.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
        {
            ServerCertificateContext = SslStreamCertificateContext.Create(ofBroker, brokers.Chain, offline: true),
            ClientCertificateRequired = true,
            CertificateChainPolicy = new Security.TrustStore([clients.RootCertificate]).NewPolicy(),
        });
        await server.WriteAsync((byte[])[0, 0, 0, 10, .. new byte[10]]); // An empty answer to ApiVersions, for which the dialer waits.
        using ClientConnection connection = await opening;
        Assert.Equal("CN=shop", server.RemoteCertificate!.Subject);
    }
}
