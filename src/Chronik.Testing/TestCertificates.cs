using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chronik.Storage;

namespace Chronik.Testing;

/// <summary>A certificate authority, and the certificate that it has issued to the brokers of a test.</summary>
/// <remarks>Brokers read certificates from files, again and again. The key of the authority is in memory only.</remarks>
internal sealed class TestCertificates : IDisposable
{
    private const string ServerUse = "1.3.6.1.5.5.7.3.1";
    private const string ClientUse = "1.3.6.1.5.5.7.3.2";

    private readonly X509Certificate2 _authority;
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("chronik-testing-"); // On Unix only its owner can enter it.

    public TestCertificates()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=Chronik.Testing", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(
            certificateAuthority: true, hasPathLengthConstraint: false, pathLengthConstraint: 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        _authority = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddYears(1));
        AuthorityPem = _authority.ExportCertificatePem();

        SubjectAlternativeNameBuilder names = new();
        names.AddDnsName("localhost");
        names.AddIpAddress(IPAddress.Loopback);
        (string certificate, string privateKey) = Issue("broker", ServerUse, names.Build());
        File.WriteAllText(KeyStore, $"{privateKey}\n{certificate}\n");
        File.WriteAllText(TrustStore, AuthorityPem);
    }

    /// <summary>The certificate of the authority.</summary>
    public string AuthorityPem { get; }

    /// <summary>The settings of a broker with these certificates. Clients may have one, too.</summary>
    public IEnumerable<(string Key, string Value)> Settings =>
    [
        ("chronik.broker.ssl.keystore.location", KeyStore),
        ("chronik.broker.ssl.truststore.location", TrustStore),
        ("chronik.broker.ssl.client.auth", "requested"),
    ];

    private string KeyStore => Path.Combine(_folder.FullName, "broker.pem");

    private string TrustStore => Path.Combine(_folder.FullName, "authority.pem");

    /// <summary>Issues a certificate to a client.</summary>
    /// <param name="certificates">The certificates of the brokers; null if these have none.</param>
    /// <param name="name">The name of the client.</param>
    /// <exception cref="InvalidOperationException">The brokers have no certificates.</exception>
    public static ClientCertificate IssueToClient(TestCertificates? certificates, string name)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        (string certificate, string key) = Require(certificates).Issue(name, ClientUse);
        return new ClientCertificate(certificate, key);
    }

    /// <exception cref="InvalidOperationException">The brokers have no certificates.</exception>
    public static TestCertificates Require(TestCertificates? certificates) => certificates
        ?? throw new InvalidOperationException($"There are no certificates without TLS: set {nameof(ChronikBrokerOptions.Tls)} = true.");

    /// <summary>Deletes the files.</summary>
    public void Dispose()
    {
        _authority.Dispose();
        if (Directory.Exists(_folder.FullName)) FileRetry.Default.Run("delete", _folder.FullName, () => _folder.Delete(recursive: true));
    }

    private (string Certificate, string Key) Issue(string name, string use, params IEnumerable<X509Extension> more)
    {
        X500DistinguishedNameBuilder subject = new();
        subject.AddCommonName(name);
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new(subject.Build(), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(
            certificateAuthority: false, hasPathLengthConstraint: false, pathLengthConstraint: 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(use)], false));
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(_authority, true, false));
        foreach (X509Extension extension in more) request.CertificateExtensions.Add(extension);
        using X509Certificate2 certificate =
            request.Create(_authority, _authority.NotBefore, _authority.NotAfter, RandomNumberGenerator.GetBytes(16));
        return (certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem());
    }
}
