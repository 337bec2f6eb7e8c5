using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Chronik.Server.Tests.Tls;

/// <summary>A certificate with its key, which may break any rule. Without an issuer it signs itself.</summary>
internal sealed class TestCertificate
{
    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

    public TestCertificate(string name, TestCertificate? issuer, int days, params X509Extension[] extensions)
    {
        CertificateRequest request = new($"CN={name}", _key, HashAlgorithmName.SHA256);
        foreach (X509Extension extension in extensions) request.CertificateExtensions.Add(extension);
        Certificate = request.Create(
            issuer?.Certificate.SubjectName ?? request.SubjectName, X509SignatureGenerator.CreateForECDsa((issuer ?? this)._key),
            DateTimeOffset.UtcNow.AddDays(-10), DateTimeOffset.UtcNow.AddDays(days), RandomNumberGenerator.GetBytes(8));
    }

    public X509Certificate2 Certificate { get; }

    public string Pem => Certificate.ExportCertificatePem() + "\n";

    public string KeyPem => _key.ExportPkcs8PrivateKeyPem() + "\n";

    public static TestCertificate Authority(string name, TestCertificate? issuer = null, int days = 1000) =>
        new(name, issuer, days, X509BasicConstraintsExtension.CreateForCertificateAuthority());

    /// <summary>Signs a certificate for localhost.</summary>
    public TestCertificate Sign(string name, int days = 365, params X509Extension[] extensions)
    {
        SubjectAlternativeNameBuilder hosts = new();
        hosts.AddDnsName("localhost");
        return new TestCertificate(name, this, days, [hosts.Build(), .. extensions]);
    }

    public string EncryptedKeyPem(string password) =>
        _key.ExportEncryptedPkcs8PrivateKeyPem(password, new(PbeEncryptionAlgorithm.Aes128Cbc, HashAlgorithmName.SHA256, 1)) + "\n";

    /// <summary>For a handshake in this process. Windows refuses a key that is only in memory.</summary>
    public SslStreamCertificateContext With(params TestCertificate[] chain)
    {
        using X509Certificate2 joined = Certificate.CopyWithPrivateKey(_key);
        X509Certificate2 stored = X509CertificateLoader.LoadPkcs12(joined.Export(X509ContentType.Pkcs12), password: null);
        return SslStreamCertificateContext.Create(stored, [.. chain.Select(one => one.Certificate)], offline: true);
    }
}
