using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Chronik.Security;

namespace Chronik.Broker.Tls;

/// <summary>The secret that all nodes of a cluster share, as a key for TLS (docs/decisions/cluster-secret.md).</summary>
/// <remarks>
/// All nodes derive the same key pair. A handshake proves that the other end has the private key of its certificate, so a node only
/// compares the public keys. Names, dates and issuers do not count.
/// </remarks>
internal sealed class ClusterSecret : IDisposable
{
    public const string Key = "chronik.cluster.secret-file";

    /// <summary>Every caller learns the public key, and can try secrets against it without a connection.</summary>
    private const int LengthMin = 32;

    private const string Advice = "make one with: openssl rand -hex 32";

    private readonly byte[][] _accepted;
    private readonly X509Certificate2 _own;
    private readonly SslStreamCertificateContext _context;

    /// <param name="secrets">From <see cref="Read"/>. This node proves the first one, and accepts all.</param>
    public ClusterSecret(string[] secrets)
    {
        using ECDsa key = KeyOf(secrets[0]);
        _accepted = [key.ExportSubjectPublicKeyInfo(), .. secrets.Skip(1).Select(PublicKeyOf)];
        CertificateRequest request = new("CN=Chronik node", key, HashAlgorithmName.SHA256);
        _own = CertificateFile.ForTls(request.CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(1000)));
        _context = SslStreamCertificateContext.Create(_own, null, offline: true);
    }

    /// <summary>The file has a secret in each line.</summary>
    /// <exception cref="InvalidDataException">The file cannot be used; the message names the key.</exception>
    public static string[] Read(string file)
    {
        string[] secrets;
        try
        {
            const StringSplitOptions Options = StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries;
            secrets = TextInput.Read(File.OpenRead(file)).Split(['\r', '\n'], Options);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            throw new InvalidDataException($"{Key} = {file}: {e.Message}", e);
        }

        // A comment, or the frame of a PEM block, would be a secret that others know.
        bool areAllSecrets = Array.TrueForAll(secrets, line => line.Length >= LengthMin && line[0] != '#' && !line.Any(char.IsWhiteSpace));
        return secrets.Length > 0 && areAllSecrets
            ? secrets
            : throw new InvalidDataException(
                $"{Key} = {file}: each line must be a secret of at least {LengthMin} characters, without spaces; {Advice}");
    }

    /// <param name="refused">Told why the other end was refused.</param>
    public SslServerAuthenticationOptions ForServer(Action<string> refused) => new()
    {
        ServerCertificateContext = _context,
        ClientCertificateRequired = true,
        AllowRenegotiation = false,
        AllowTlsResume = false,
        CertificateChainPolicy = OfflinePolicy(),
        RemoteCertificateValidationCallback = (_, certificate, _, _) => Accepts(certificate, refused),
    };

    /// <param name="refused">Told why the other end was refused.</param>
    public SslClientAuthenticationOptions ForClient(string host, Action<string> refused) => new()
    {
        TargetHost = host,
        ClientCertificateContext = _context,
        AllowTlsResume = false,
        CertificateChainPolicy = OfflinePolicy(),
        RemoteCertificateValidationCallback = (_, certificate, _, _) => Accepts(certificate, refused),
    };

    /// <summary>Releases the private key, which Windows keeps in a file.</summary>
    public void Dispose() => _own.Dispose();

    private static ECDsa KeyOf(string secret)
    {
        byte[] key = HKDF.DeriveKey(HashAlgorithmName.SHA256, Encoding.UTF8.GetBytes(secret), 32, info: [.. "chronik node key"u8]);
        key[0] &= 0x7F; // A private key must be below the order of the curve.
        return ECDsa.Create(new ECParameters { Curve = ECCurve.NamedCurves.nistP256, D = key });
    }

    private static byte[] PublicKeyOf(string secret)
    {
        using ECDsa key = KeyOf(secret);
        return key.ExportSubjectPublicKeyInfo();
    }

    /// <summary>.NET builds a chain in any case. A stranger's certificate must not make it download issuers.</summary>
    private static X509ChainPolicy OfflinePolicy() => new()
    {
        RevocationMode = X509RevocationMode.NoCheck,
        DisableCertificateDownloads = true,
        TrustMode = X509ChainTrustMode.CustomRootTrust,
    };

    private bool Accepts(X509Certificate? certificate, Action<string> refused)
    {
        byte[]? shown = (certificate as X509Certificate2)?.PublicKey.ExportSubjectPublicKeyInfo();
        if (shown is not null && Array.Exists(_accepted, key => key.AsSpan().SequenceEqual(shown))) return true;
        refused($"it does not have the secret in {Key}");
        return false;
    }
}
