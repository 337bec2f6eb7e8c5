using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Chronik.Security;

/// <summary>Reads certificates from PEM and PKCS#12 files. The content tells which of the two a file is.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class CertificateFile
{
    private const uint JavaKeyStore = 0xFEEDFEED;
    private const uint JavaExtendedKeyStore = 0xCECECECE;

    /// <summary>Reads a certificate with its private key, and the certificates of its issuers.</summary>
    /// <param name="content">The file.</param>
    /// <param name="password">The password of a PKCS#12 file.</param>
    /// <param name="keyPassword">The password of the private key in a PEM file.</param>
    /// <param name="skipped">Called for each block of a PEM file that cannot be used.</param>
    /// <remarks>Dispose all of them: until then, Windows keeps their private keys as files in the user's profile.</remarks>
    /// <exception cref="CryptographicException">The file is damaged or incomplete, or the password is wrong.</exception>
    public static (X509Certificate2 Own, X509Certificate2Collection Chain) ReadOwn(
        byte[] content, string? password, string? keyPassword, Action<SkippedBlock> skipped)
    {
        PemFile? pem = PemFile.Read(content, skipped);
        X509Certificate2Collection all = pem?.Certificates ?? ReadBinary(content, password);
        X509Certificate2 own = pem is null
            ? all.FirstOrDefault(certificate => certificate.HasPrivateKey) ?? throw new CryptographicException("it has no private key")
            : ForTls(pem.FindOwn(keyPassword));
        return (own, [.. all.Where(certificate => certificate.Thumbprint != own.Thumbprint)]);
    }

    /// <summary>Reads a certificate with its private key and its issuers, and refuses a PEM file that has a damaged block.</summary>
    /// <exception cref="CryptographicException">The file is damaged or incomplete, or the password is wrong.</exception>
    public static (X509Certificate2 Own, X509Certificate2Collection Chain) ReadOwn(byte[] content, string? password, string? keyPassword) =>
        ReadOwn(content, password, keyPassword, ThrowIfDamaged);

    /// <summary>Reads the certificates of trusted authorities. The file may also be a single certificate in DER.</summary>
    /// <param name="content">The file.</param>
    /// <param name="password">The password of a PKCS#12 file.</param>
    /// <param name="skipped">Called for each block of a PEM file that cannot be used.</param>
    /// <exception cref="CryptographicException">The file is damaged or empty, or the password is wrong.</exception>
    public static TrustStore ReadTrusted(byte[] content, string? password, Action<SkippedBlock> skipped) =>
        new(ReadCertificates(content, password, skipped));

    /// <summary>Reads the certificates of trusted authorities, and refuses a PEM file that has a damaged block.</summary>
    /// <exception cref="CryptographicException">The file is damaged or empty, or the password is wrong.</exception>
    public static X509Certificate2Collection ReadTrusted(byte[] content, string? password) =>
        ReadCertificates(content, password, ThrowIfDamaged);

    private static X509Certificate2Collection ReadCertificates(byte[] content, string? password, Action<SkippedBlock> skipped)
    {
        X509Certificate2Collection trusted = PemFile.Read(content, skipped)?.Certificates ?? ReadBinary(content, password);
        return trusted.Count > 0 ? trusted : throw new CryptographicException("it has no certificate");
    }

    private static void ThrowIfDamaged(SkippedBlock block)
    {
        if (block.IsDamaged) throw new CryptographicException(block.Problem);
    }

    private static X509Certificate2 ForTls(X509Certificate2 own)
    {
        if (!OperatingSystem.IsWindows()) return own;

        // A key from PEM is only in memory, and Windows does not use such keys for TLS. Loading it as PKCS#12 stores it.
        using (own) return X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), null);
    }

    private static X509Certificate2Collection ReadBinary(byte[] content, string? password)
    {
        if (content.Length > sizeof(uint) && BinaryPrimitives.ReadUInt32BigEndian(content) is JavaKeyStore or JavaExtendedKeyStore)
        {
            throw new CryptographicException(
                "it is a Java keystore (JKS); convert it: keytool -importkeystore -srckeystore FILE -destkeystore FILE.p12 -deststoretype "
                + "PKCS12");
        }

        try
        {
            return [X509CertificateLoader.LoadCertificate(content)];
        }
        catch (CryptographicException)
        {
            return X509CertificateLoader.LoadPkcs12Collection(content, password);
        }
    }
}
