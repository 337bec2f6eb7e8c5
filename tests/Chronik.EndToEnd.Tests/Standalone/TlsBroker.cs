using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>A broker with a second listener, which demands TLS and the login of the user admin.</summary>
internal sealed class TlsBroker : IAsyncDisposable
{
    public const string Password = "a-test-password";

    private readonly BrokerProcess _broker = new();

    public string Bootstrap { get; } = $"127.0.0.1:{FreePort.Next()}";

    public string CaFile => PathOf("ca.pem");

    public async Task StartAsync()
    {
        WriteCertificate();
        await File.WriteAllTextAsync(PathOf("admin.password"), Password);
        await File.WriteAllTextAsync(PathOf("tls.conf"), $"""
            chronik.admin-password-file = "{PathOf("admin.password")}"
            chronik.broker.ssl.keystore.location = "{PathOf("broker.pem")}"
            """);
        _broker.Arguments.AddRange(["--config", PathOf("tls.conf"), "--kafka", $"SASL_SSL://{Bootstrap}"]);
        await _broker.StartAsync();
    }

    public Task<string> RunCommandAsync(params string[] command) => Shell.RunAsync(Shell.Chronik, [.. command, "-b", _broker.Bootstrap]);

    public ValueTask DisposeAsync() => _broker.DisposeAsync();

    private string PathOf(string name) => Path.Combine(Path.GetDirectoryName(_broker.Data)!, name);

    private void WriteCertificate()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=broker", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 certificate = request.CreateSelfSigned(DateTimeOffset.Now.AddDays(-1), DateTimeOffset.Now.AddDays(90));
        File.WriteAllText(CaFile, certificate.ExportCertificatePem());
        File.WriteAllLines(PathOf("broker.pem"), [key.ExportPkcs8PrivateKeyPem(), certificate.ExportCertificatePem()]);
    }
}
