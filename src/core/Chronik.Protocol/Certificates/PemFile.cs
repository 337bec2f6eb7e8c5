using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;

namespace Chronik.Security;

/// <summary>The certificates and private keys in a PEM file. .NET's reader alone would skip a damaged block silently.</summary>
internal sealed partial class PemFile
{
    private const string RsaAlgorithm = "1.2.840.113549.1.1.1";
    private const string EcAlgorithm = "1.2.840.10045.2.1";

    private readonly List<string> _keys = [];

    /// <param name="skipped">Told of each intact block that cannot be used.</param>
    /// <exception cref="CryptographicException">A block is damaged.</exception>
    public PemFile(string text, Action<string> skipped)
    {
        int line = 1;
        foreach (string part in BlockStart().Split(text))
        {
            string place = $"the block in line {line}";
            line += part.AsSpan().Count('\n');
            if (PemEncoding.TryFind(part, out PemFields block) && block.Location.Start.Value == 0)
            {
                if (Add(part[block.Label], part[block.Location], place) is { } problem) skipped($"{place} {problem}");
                if (HasBoundary(part[block.Location.End..])) throw new CryptographicException($"the block after {place} is incomplete");
            }
            else if (part.Contains("Proc-Type:", StringComparison.Ordinal))
                skipped($"{place} is a key in OpenSSL's old encryption; convert it: openssl pkcs8 -topk8 -in FILE");
            else if (HasBoundary(part))
                throw new CryptographicException($"{place} is damaged or incomplete");
        }
    }

    public X509Certificate2Collection Certificates { get; } = [];

    /// <summary>The certificate that the private key belongs to, with that key. Its place in the file does not matter.</summary>
    /// <exception cref="CryptographicException">There is none; the message says why.</exception>
    public X509Certificate2 FindOwn(string? password)
    {
        if (Certificates.Count == 0) throw new CryptographicException("it has no certificate");
        if (_keys.Count == 0) throw new CryptographicException("it has no private key; add the key to the file");
        X509Certificate2[] candidates = [.. Certificates.OrderBy(IsIssuer)]; // Issuers come last.
        foreach (X509Certificate2 certificate in candidates)
        {
            foreach (string key in _keys)
                if (TryAttachKey(certificate, key, password) is { } own) return own;
        }

        throw new CryptographicException(WhyNoKeyFits(candidates[0], password));
    }

    private static bool IsEncrypted(string key) => key.StartsWith("-----BEGIN ENCRYPTED", StringComparison.Ordinal);

    private static X509Certificate2? TryAttachKey(X509Certificate2 certificate, string key, string? password)
    {
        try
        {
            return IsEncrypted(key)
                ? X509Certificate2.CreateFromEncryptedPem(certificate.ExportCertificatePem(), key, password)
                : X509Certificate2.CreateFromPem(certificate.ExportCertificatePem(), key);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>Where files were joined, a block may follow the end of another one, or a byte order mark.</summary>
    [GeneratedRegex(@"(?<![^\s\uFEFF-])(?=-----BEGIN )")]
    private static partial Regex BlockStart();

    private static bool HasBoundary(string text) =>
        text.Contains("--BEGIN ", StringComparison.Ordinal) || text.Contains("--END ", StringComparison.Ordinal);

    private bool IsIssuer(X509Certificate2 certificate) =>
        Certificates.Any(other => other.Issuer == certificate.Subject && other.Subject != certificate.Subject);

    /// <summary>Adds the block's certificate or key. Returns why the block is skipped; null if it is added, or irrelevant to TLS.</summary>
    private string? Add(string label, string block, string place)
    {
        try
        {
            if (label is "CERTIFICATE" or "X509 CERTIFICATE")
                Certificates.Add(X509Certificate2.CreateFromPem(block.Replace(label, "CERTIFICATE", StringComparison.Ordinal)));
            else if (label is "PRIVATE KEY" or "ENCRYPTED PRIVATE KEY" or "RSA PRIVATE KEY" or "EC PRIVATE KEY") _keys.Add(block);
            else return WhyUnused(label);
            return null;
        }
        catch (CryptographicException)
        {
            throw new CryptographicException($"{place} is not a valid certificate");
        }
    }

    private static string? WhyUnused(string label) => label switch
    {
        "EC PARAMETERS" or "DH PARAMETERS" or "PUBLIC KEY" or "CERTIFICATE REQUEST" => null,
        "TRUSTED CERTIFICATE" => "has OpenSSL's trust settings; convert it: openssl x509 -in FILE",
        "PKCS7" => "is PKCS#7; convert it: openssl pkcs7 -print_certs -in FILE",
        "X509 CRL" => "is a revocation list, and revocation is not checked",
        _ => $"has the unknown type {label}",
    };

    private string WhyNoKeyFits(X509Certificate2 certificate, string? password)
    {
        Oid algorithm = certificate.PublicKey.Oid;
        if (algorithm.Value is not (RsaAlgorithm or EcAlgorithm))
            return $"{certificate.Subject} has a key of the type {algorithm.FriendlyName ?? algorithm.Value}; .NET needs RSA or ECDSA";
        if (!_keys.Exists(IsEncrypted)) return "its private key belongs to none of its certificates";
        return password is null
            ? "its private key is encrypted; set ssl.key.password"
            : "ssl.key.password is wrong, or the private key belongs to none of its certificates";
    }
}
