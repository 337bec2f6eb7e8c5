using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Chronik.Security;

/// <summary>Reads certificates from PEM and PKCS#12 files. The content tells which of the two a file is.</summary>
public static class CertificateFile
{
    private const uint JavaKeyStore = 0xFEEDFEED;

    /// <summary>Reads a certificate with its private key, and the certificates of its issuers.</summary>
    /// <remarks>Dispose all of them: until then, Windows keeps their private keys as files in the user's profile.</remarks>
    /// <exception cref="CryptographicException">The file is damaged or incomplete, or the password is wrong.</exception>
    public static (X509Certificate2 Own, X509Certificate2Collection Chain) ReadOwn(byte[] content, string? password, string? keyPassword)
    {
        X509Certificate2Collection all = [];
        X509Certificate2 own;
        if (TextOf(content) is { } text)
        {
            all.ImportFromPem(text);
            own = ReadPem(text, keyPassword);
        }
        else
        {
            all.AddRange(X509CertificateLoader.LoadPkcs12Collection(content, password));
            own = all.FirstOrDefault(one => one.HasPrivateKey) ?? throw new CryptographicException("it has no private key");
        }

        return (own, [.. all.Where(one => one.Thumbprint != own.Thumbprint)]);
    }

    /// <summary>Reads the certificates of trusted authorities.</summary>
    /// <exception cref="CryptographicException">The file is damaged or empty, or the password is wrong.</exception>
    public static X509Certificate2Collection ReadTrusted(byte[] content, string? password)
    {
        X509Certificate2Collection trusted = [];
        if (TextOf(content) is { } text) trusted.ImportFromPem(text);
        else trusted.AddRange(X509CertificateLoader.LoadPkcs12Collection(content, password));
        return trusted.Count > 0 ? trusted : throw new CryptographicException("it has no certificate");
    }

    private static X509Certificate2 ReadPem(string text, string? keyPassword)
    {
        X509Certificate2 own = keyPassword is null
            ? X509Certificate2.CreateFromPem(text, text)
            : X509Certificate2.CreateFromEncryptedPem(text, text, keyPassword);
        if (!OperatingSystem.IsWindows()) return own;

        // A key from PEM is only in memory, and Windows does not use such keys for TLS. Loading it as PKCS#12 stores it.
        using (own) return X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), null);
    }

    /// <summary>The text of a PEM file; null for PKCS#12.</summary>
    private static string? TextOf(byte[] content)
    {
        if (content.AsSpan().IndexOf("-----BEGIN "u8) >= 0) return Encoding.UTF8.GetString(content);
        if (content.Length > sizeof(uint) && BinaryPrimitives.ReadUInt32BigEndian(content) == JavaKeyStore)
        {
            throw new CryptographicException(
                "it is a Java keystore (JKS); convert it: keytool -importkeystore -srckeystore FILE -destkeystore FILE.p12 -deststoretype "
                + "PKCS12");
        }

        return null;
    }
}
