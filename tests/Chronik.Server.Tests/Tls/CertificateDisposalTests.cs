using System.Security.Cryptography.X509Certificates;
using Chronik.Broker.Tls;
using Chronik.Cli;

namespace Chronik.Server.Tests.Tls;

/// <summary>Windows keeps a private key as a file until its certificate is disposed.</summary>
public sealed class CertificateDisposalTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-keys-").FullName;
    private readonly TestAuthority _authority = new("trial");

    private string KeyStore => Path.Combine(_folder, "own.p12");

    public void Dispose()
    {
        _authority.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public void A_node_releases_its_keys()
    {
        WriteKeyStore();
        TlsSettings settings = new() { Key = "key", Files = new() { KeyStore = KeyStore, KeyStorePassword = "secret" } };
        X509Certificate2 own;
        using (CertificateStore store = new(settings.Files, TimeProvider.System, _ => { }, _ => { }))
        {
            own = store.ForServer(settings, _ => { }).ServerCertificateContext!.TargetCertificate;
            Assert.True(own.HasPrivateKey);
        }

        Assert.Equal(0, own.Handle);
    }

    [Fact]
    public void A_command_releases_its_key()
    {
        WriteKeyStore();
        string file = Path.Combine(_folder, "client.properties");
        File.WriteAllLines(
            file, ["security.protocol=SSL", $"ssl.keystore.location={KeyStore.Replace('\\', '/')}", "ssl.keystore.password=secret"]);
        ClientSecurity security = ClientSecurity.Read(file);
        X509Certificate2 own = security.TlsFor("localhost").ClientCertificateContext!.TargetCertificate;
        Assert.True(own.HasPrivateKey);
        new SocketDialer("localhost", security).Dispose();
        Assert.Equal(0, own.Handle);
    }

    private void WriteKeyStore()
    {
        using X509Certificate2 own = _authority.Sign("CN=broker", ["localhost"]);
        File.WriteAllBytes(KeyStore, _authority.Pkcs12(own, "secret"));
    }
}
