using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Chronik.Server.Tests.Tls;

/// <summary>An authority in memory that signs certificates through an intermediate one, as real authorities do.</summary>
internal sealed class TestAuthority : IDisposable
{
    private readonly X509Certificate2 _root;
    private readonly X509Certificate2 _intermediate;

    public TestAuthority(string name)
    {
        using ECDsa rootKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest root = new($"CN={name}", rootKey, HashAlgorithmName.SHA256);
        root.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        _root = root.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-2), DateTimeOffset.UtcNow.AddYears(5));
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest intermediate = new($"CN={name} intermediate", key, HashAlgorithmName.SHA256);
        intermediate.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        using X509Certificate2 signed =
            intermediate.Create(_root, DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddYears(4), [1, 2, 3]);
        _intermediate = signed.CopyWithPrivateKey(key);
    }

    /// <summary>The root certificate, as PEM.</summary>
    public string Root => _root.ExportCertificatePem();

    public X509Certificate2 RootCertificate => _root;

    /// <summary>Signs a certificate for host names and addresses; it is valid for clients and servers.</summary>
    public X509Certificate2 Sign(string subject, string[] names, int days = 365)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new(subject, key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder alternatives = new();
        foreach (string name in names)
        {
            if (IPAddress.TryParse(name, out IPAddress? address)) alternatives.AddIpAddress(address);
            else alternatives.AddDnsName(name);
        }

        if (names.Length > 0) request.CertificateExtensions.Add(alternatives.Build());
        request.CertificateExtensions.Add(
            new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.1"), new Oid("1.3.6.1.5.5.7.3.2")], false));
        using X509Certificate2 signed = request.Create(
            _intermediate, DateTimeOffset.UtcNow.AddHours(-1), DateTimeOffset.UtcNow.AddDays(days), RandomNumberGenerator.GetBytes(8));
        return signed.CopyWithPrivateKey(key);
    }

    /// <summary>Signs a certificate that a client in this process can show. Windows refuses a key that is only in memory.</summary>
    public X509Certificate2 SignForClient(string subject)
    {
        using X509Certificate2 signed = Sign(subject, []);
        return X509CertificateLoader.LoadPkcs12(signed.Export(X509ContentType.Pkcs12), password: null);
    }

    /// <summary>A certificate with its chain and key, as PEM.</summary>
    public string Pem(X509Certificate2 certificate) =>
        $"{certificate.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem()}\n{certificate.ExportCertificatePem()}\n"
        + $"{_intermediate.ExportCertificatePem()}\n";

    /// <summary>The same as <see cref="Pem"/>, in the format PKCS#12.</summary>
    public byte[] Pkcs12(X509Certificate2 certificate, string password) =>
        new X509Certificate2Collection { certificate, X509CertificateLoader.LoadCertificate(_intermediate.RawData) }
            .Export(X509ContentType.Pkcs12, password)!;

    /// <summary>The intermediate certificate, which clients send with their own.</summary>
    public X509Certificate2Collection Chain => [X509CertificateLoader.LoadCertificate(_intermediate.RawData)];

    public void Dispose()
    {
        _root.Dispose();
        _intermediate.Dispose();
    }
}
