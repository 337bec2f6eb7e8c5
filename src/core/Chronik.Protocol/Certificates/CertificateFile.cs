using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Chronik.Security;

/// <summary>Reads certificates from PEM and PKCS#12 files. The content tells which of the two a file is.</summary>
internal static class CertificateFile
{
    private const uint JavaKeyStore = 0xFEEDFEED;
    private const uint JavaExtendedKeyStore = 0xCECECECE;

    /// <summary>Reads a certificate with its private key, and the certificates of its issuers.</summary>
    /// <param name="content">The file.</param>
    /// <param name="password">The password of a PKCS#12 file.</param>
    /// <param name="keyPassword">The password of the private key in a PEM file.</param>
    /// <param name="skipped">Told of each intact block of a PEM file that cannot be used.</param>
    /// <remarks>Dispose all of them: until then, Windows keeps their private keys as files in the user's profile.</remarks>
    /// <exception cref="CryptographicException">The file is damaged or incomplete, or the password is wrong.</exception>
    public static (X509Certificate2 Own, X509Certificate2Collection Chain) ReadOwn(
        byte[] content, string? password, string? keyPassword, Action<string> skipped)
    {
        PemFile? pem = ReadPem(content, skipped);
        X509Certificate2Collection all = pem?.Certificates ?? ReadBinary(content, password);
        X509Certificate2 own = pem is null
            ? all.FirstOrDefault(certificate => certificate.HasPrivateKey) ?? throw new CryptographicException("it has no private key")
            : ForTls(pem.FindOwn(keyPassword));
        return (own, [.. all.Where(certificate => certificate.Thumbprint != own.Thumbprint)]);
    }

    /// <summary>Reads the certificates of trusted authorities. The file may also be a single certificate in DER.</summary>
    /// <param name="content">The file.</param>
    /// <param name="password">The password of a PKCS#12 file.</param>
    /// <param name="skipped">Told of each intact block of a PEM file that cannot be used.</param>
    /// <exception cref="CryptographicException">The file is damaged or empty, or the password is wrong.</exception>
    public static TrustStore ReadTrusted(byte[] content, string? password, Action<string> skipped)
    {
        X509Certificate2Collection trusted = ReadPem(content, skipped)?.Certificates ?? ReadBinary(content, password);
        return trusted.Count > 0 ? new(trusted) : throw new CryptographicException("it has no certificate");
    }

    /// <summary>Null for PKCS#12 and DER, which begin with a long sequence of ASN.1. No text in UTF-8 begins with these bytes.</summary>
    private static PemFile? ReadPem(byte[] content, Action<string> skipped)
    {
        if (content is [0x30, >= 0x80 and <= 0x84, ..]) return null;
        if (content.Length > sizeof(uint) && BinaryPrimitives.ReadUInt32BigEndian(content) is JavaKeyStore or JavaExtendedKeyStore)
        {
            throw new CryptographicException(
                "it is a Java keystore (JKS); convert it: keytool -importkeystore -srckeystore FILE -destkeystore FILE.p12 -deststoretype "
                + "PKCS12");
        }

        try
        {
            return new PemFile(TextInput.Read(new MemoryStream(content), hasComments: true), skipped);
        }
        catch (FormatException e)
        {
            throw new CryptographicException($"it is neither PKCS#12 nor PEM: {e.Message}", e);
        }
    }

    /// <summary>A certificate that TLS can use, in the place of one whose key is only in memory.</summary>
    public static X509Certificate2 ForTls(X509Certificate2 own)
    {
        if (!OperatingSystem.IsWindows()) return own;

        // Windows does not use such keys for TLS. Loading the key as PKCS#12 stores it.
        using (own) return X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), null);
    }

    private static X509Certificate2Collection ReadBinary(byte[] content, string? password)
    {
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
