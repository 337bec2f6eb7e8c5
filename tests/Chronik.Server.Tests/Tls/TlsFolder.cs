using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Chronik.Broker.Tls;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Server.Tests.Tls;

/// <summary>The files of one port, and handshakes with it in memory.</summary>
internal sealed class TlsFolder : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-stores-").FullName;
    private CertificateStore? _store;
    private TlsSettings? _settings;

    public CertificateStore Store => _store!;

    public List<string> Log { get; } = [];

    /// <summary>Returns the exceptions of both ends.</summary>
    public static async Task<(Exception? Server, Exception? Client)> ShakeHandsAsync(
        SslServerAuthenticationOptions server, SslClientAuthenticationOptions client)
    {
        Pipe up = new();
        Pipe down = new();
        await using SslStream serving = new(new DuplexStream(up.Reader.AsStream(), down.Writer.AsStream()));
        await using SslStream asking = new(new DuplexStream(down.Reader.AsStream(), up.Writer.AsStream()));
        Exception?[] failures = await Task.WhenAll(
            EndAsync(serving.AuthenticateAsServerAsync(server), down), EndAsync(asking.AuthenticateAsClientAsync(client), up))
            .WaitAsync(Eventually.Timeout);
        return (failures[0], failures[1]);

        static async Task<Exception?> EndAsync(Task handshake, Pipe output)
        {
            try
            {
                await handshake;
                return null;
            }
            catch (Exception e) when (e is AuthenticationException or IOException)
            {
                await output.Writer.CompleteAsync();
                return e;
            }
        }
    }

    /// <summary>A client that takes any server.</summary>
    public static SslClientAuthenticationOptions Client(SslStreamCertificateContext? shown) => new()
    {
        TargetHost = "localhost",
        AllowTlsResume = false,
        ClientCertificateContext = shown,
        CertificateChainPolicy = new() { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true },
        RemoteCertificateValidationCallback = (_, _, _, _) => true,
    };

    public string Write(string name, string content) => Write(name, Encoding.UTF8.GetBytes(content));

    public string Write(string name, byte[] content)
    {
        string file = Path.Combine(_folder, name);
        File.WriteAllBytes(file, content);
        return file;
    }

    public void Open(string keyStore, string trustStore, string? keyPassword = null) =>
        Open(Encoding.UTF8.GetBytes(keyStore), Encoding.UTF8.GetBytes(trustStore), keyPassword);

    public void Open(byte[] keyStore, byte[] trustStore, string? keyPassword = null)
    {
        CertificateFiles files = new()
        {
            KeyStore = Write("own.pem", keyStore),
            TrustStore = Write("trusted.pem", trustStore),
            KeyPassword = keyPassword,
        };
        _settings = new TlsSettings { Key = "key", Files = files, Clients = ClientCertificates.Required, Protocols = SslProtocols.None };
        _store?.Dispose();
        _store = null;
        _store = new CertificateStore(files, new FakeTimeProvider(DateTimeOffset.UtcNow), Log.Add, Log.Add);
    }

    /// <summary>Replaces a file, and lets the store notice.</summary>
    public void Renew(string name, string content)
    {
        Write(name, content);
        Store.Look();
        Store.Look();
    }

    public SslServerAuthenticationOptions AsServer() => Store.ForServer(_settings!, Log.Add);

    public SslClientAuthenticationOptions AsClient(string host = "localhost") => Store.ForClient(_settings!, host, Log.Add);

    public async Task<bool> AdmitsAsync(SslStreamCertificateContext client) =>
        (await ShakeHandsAsync(AsServer(), Client(client))).Server is null;

    public void Dispose()
    {
        _store?.Dispose();
        Directory.Delete(_folder, recursive: true);
    }
}
