using System.Buffers.Text;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.RegularExpressions;

namespace Chronik.Security;

/// <summary>The certificates and private keys in a PEM file. Unlike .NET's reader, it says which blocks it cannot read.</summary>
internal sealed partial class PemFile
{
    private const string RsaAlgorithm = "1.2.840.113549.1.1.1";
    private const string EcAlgorithm = "1.2.840.10045.2.1";

    private readonly List<string> _keys = [];

    private PemFile(string text, Action<SkippedBlock> skipped)
    {
        foreach (Match block in Block().Matches(text))
        {
            if (Add(block) is not { } unused) continue;
            int line = text.AsSpan(0, block.Index).Count('\n') + 1;
            skipped(unused with { Problem = $"the block in line {line} {unused.Problem}" });
        }
    }

    public X509Certificate2Collection Certificates { get; } = [];

    /// <summary>Null if the file is not PEM.</summary>
    /// <param name="content">The file.</param>
    /// <param name="skipped">Called for each block that cannot be used.</param>
    public static PemFile? Read(byte[] content, Action<SkippedBlock> skipped)
    {
        // PEM is ASCII. This takes out byte order marks and the zeros of UTF-16, also where such files were joined.
        string text = Encoding.ASCII.GetString([.. content.Where(code => code is > 0 and < 0x80)]);
        return text.Contains("-----BEGIN ", StringComparison.Ordinal) ? new PemFile(text, skipped) : null;
    }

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

    /// <summary>
    /// Matches, line by line: a whole block; a BEGIN without its proper END; an END without a BEGIN. Only a whole block has a label.
    /// </summary>
    [GeneratedRegex("""
        (?<![^\s-])-----BEGIN\ (?<label>[A-Z0-9\ ]+)-----(?<body>(?>(?:[^-]|-(?!-))*))-----END\ \k<label>-----
        | --\ ?BEGIN\ (?>(?:(?!-----BEGIN\ |-END\ ).)*)(?:-END\ )?
        | --END\ [A-Z]
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.Singleline)]
    private static partial Regex Block();

    private static SkippedBlock Damaged(string problem) => new(problem, IsDamaged: true);

    private static SkippedBlock Intact(string problem) => new(problem, IsDamaged: false);

    private bool IsIssuer(X509Certificate2 certificate) =>
        Certificates.Any(other => other.Issuer == certificate.Subject && other.Subject != certificate.Subject);

    /// <summary>Adds the block's certificate or key. Returns why the block is skipped; null if it is added, or irrelevant to TLS.</summary>
    private SkippedBlock? Add(Match block)
    {
        if (!block.Groups["label"].Success) return Damaged("is incomplete");
        string label = block.Groups["label"].Value;
        string body = block.Groups["body"].Value;
        if (body.Contains("Proc-Type:", StringComparison.Ordinal))
            return Intact("is a key in OpenSSL's old encryption; convert it: openssl pkcs8 -topk8 -in FILE");
        if (!Base64.IsValid(body)) return Damaged("is damaged");
        switch (label)
        {
            case "CERTIFICATE" or "X509 CERTIFICATE":
                return AddCertificate(Convert.FromBase64String(body));
            case "PRIVATE KEY" or "ENCRYPTED PRIVATE KEY" or "RSA PRIVATE KEY" or "EC PRIVATE KEY":
                _keys.Add(PemEncoding.WriteString(label, Convert.FromBase64String(body)));
                return null;
            default:
                return label switch
                {
                    "EC PARAMETERS" or "DH PARAMETERS" or "PUBLIC KEY" or "CERTIFICATE REQUEST" => null,
                    "TRUSTED CERTIFICATE" => Intact("has OpenSSL's trust settings; convert it: openssl x509 -in FILE"),
                    "PKCS7" => Intact("is PKCS#7; convert it: openssl pkcs7 -print_certs -in FILE"),
                    "X509 CRL" => Intact("is a revocation list, and revocation is not checked"),
                    _ => Intact($"has the unknown type {label}"),
                };
        }
    }

    private SkippedBlock? AddCertificate(byte[] encoded)
    {
        try
        {
            Certificates.Add(X509CertificateLoader.LoadCertificate(encoded));
            return null;
        }
        catch (CryptographicException)
        {
            return Damaged("is not a valid certificate");
        }
    }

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
