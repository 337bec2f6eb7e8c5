using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Chronik.Protocol.Clients;
using Chronik.Security;

namespace Chronik.Cli;

/// <summary>How a command proves who it is, and checks the broker: the file of <c>--command-config</c>.</summary>
internal sealed class ClientSecurity : IDisposable
{
    /// <summary>A description of the option.</summary>
    public const string Description = "A Kafka client's settings: security.protocol, sasl.jaas.config and others";

    private readonly ClientProperties _properties;
    private readonly SslStreamCertificateContext? _own;
    private readonly X509Certificate2Collection? _trusted;
    private readonly X509Certificate2Collection _keyStore = [];

    private ClientSecurity(ClientProperties properties)
    {
        _properties = properties;
        Login = properties.Login;
        if (!properties.HasTls) return;
        if (PemOf("ssl.truststore.certificates", "ssl.truststore.location") is { } trusted)
            _trusted = CertificateFile.ReadTrusted(trusted, properties.Find("ssl.truststore.password"));
        if (PemOf("ssl.keystore.certificate.chain", "ssl.keystore.location") is not { } keyStore) return;
        if (properties.Find("ssl.keystore.key") is { } key) keyStore = [.. keyStore, (byte)'\n', .. Encoding.UTF8.GetBytes(key)];
        (X509Certificate2 own, X509Certificate2Collection chain) =
            CertificateFile.ReadOwn(keyStore, properties.Find("ssl.keystore.password"), properties.Find("ssl.key.password"));
        _keyStore = [own, .. chain];
        _own = SslStreamCertificateContext.Create(own, chain, offline: true);
    }

    /// <summary>The login; null when there is none.</summary>
    public SaslCredentials? Login { get; }

    /// <summary>Whether connections are encrypted.</summary>
    public bool HasTls => _properties.HasTls;

    /// <summary>Reads a file.</summary>
    /// <exception cref="FormatException">The file, or one that it names, cannot be used. The message says why, without secrets.</exception>
    public static ClientSecurity Read(string file)
    {
        try
        {
            return new ClientSecurity(new ClientProperties(File.ReadAllText(file)));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or CryptographicException
            or ArgumentException)
        {
            throw new FormatException($"--command-config {file}: {e.Message.ReplaceLineEndings(" ")}", e);
        }
    }

    /// <summary>How to connect to a host with TLS.</summary>
    public SslClientAuthenticationOptions TlsFor(string host)
    {
        SslClientAuthenticationOptions options = new() { TargetHost = host, ClientCertificateContext = _own };
        X509ChainPolicy policy = new() { RevocationMode = X509RevocationMode.NoCheck };
        if (_trusted is not null)
        {
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            policy.CustomTrustStore.AddRange(_trusted);
        }

        options.CertificateChainPolicy = policy;
        return options;
    }

    /// <summary>Releases the private keys, which Windows keeps in files.</summary>
    public void Dispose()
    {
        foreach (X509Certificate2 certificate in _keyStore) certificate.Dispose();
    }

    private byte[]? PemOf(string textKey, string fileKey) => _properties.Find(textKey) is { } text ? Encoding.UTF8.GetBytes(text)
        : _properties.Find(fileKey) is { } file ? File.ReadAllBytes(file)
        : null;
}
