using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Chronik.Security;

/// <summary>The certificates of a truststore. As in Java, each of them is trusted, but its issuer is not. Thread-safe.</summary>
/// <remarks>
/// .NET trusts only chains that end in a self-signed certificate. So each listed certificate that is not a root is reissued under a
/// generated root, whose key is thrown away. A refused chain is built again with the reissued certificate and that root. So the system
/// still checks signatures, dates, constraints and purposes, and none of its errors is overlooked.
/// </remarks>
internal sealed class TrustStore
{
    private const string AuthorityKeyIdentifier = "2.5.29.35";

    private readonly Anchor[] _anchors;

    internal TrustStore(X509Certificate2Collection certificates)
    {
        Certificates = [.. certificates];
        _anchors = [.. Certificates.Where(certificate => !IsRoot(certificate)).Select(Reissue)];
    }

    /// <summary>The certificates of the file.</summary>
    public IReadOnlyList<X509Certificate2> Certificates { get; }

    /// <summary>Whether a certificate names itself as its issuer.</summary>
    public static bool IsRoot(X509Certificate2 certificate) =>
        certificate.SubjectName.RawData.AsSpan().SequenceEqual(certificate.IssuerName.RawData);

    /// <summary>Says why the system has refused a chain.</summary>
    public static string ProblemsOf(X509Chain? chain) =>
        string.Join("; ", (chain?.ChainStatus ?? []).Select(status => status.StatusInformation.Trim()).Distinct());

    /// <summary>Whether a chain's first certificate is for a host. A client must ask this after <see cref="TrustsBelowRoot"/>.</summary>
    /// <remarks>Windows reports only the first error of a chain, so an untrusted root can hide a wrong host name.</remarks>
    public static bool IsForHost(X509Chain? chain, string host)
    {
        try
        {
            return chain is { ChainElements.Count: > 0 } && chain.ChainElements[0].Certificate.MatchesHostname(host);
        }
        catch (Exception e) when (e is ArgumentException or CryptographicException)
        {
            return false; // The host, or the certificate's list of names, is malformed.
        }
    }

    /// <summary>A policy for one handshake. Where it refuses a chain, ask <see cref="TrustsBelowRoot"/>.</summary>
    public X509ChainPolicy NewPolicy()
    {
        X509ChainPolicy policy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(Certificates.ToArray());
        return policy;
    }

    /// <summary>Whether a refused chain is valid up to a certificate of the file that is not a root.</summary>
    public bool TrustsBelowRoot(X509Chain? refused) => refused is not null && Array.Exists(_anchors, anchor => IsValid(refused, anchor));

    /// <summary>
    /// The certificate of the file on which an accepted chain depends. If several have the same subject and key, returns the one that
    /// expires last.
    /// </summary>
    public X509Certificate2? AnchorOf(X509Chain accepted) => accepted.ChainElements
        .Select(element => Certificates.Where(listed => HaveSameIdentity(listed, element.Certificate)).MaxBy(listed => listed.NotAfter))
        .FirstOrDefault(anchor => anchor is not null);

    private static bool IsValid(X509Chain refused, Anchor anchor)
    {
        X509Certificate2[] presented = [.. refused.ChainElements.Select(element => element.Certificate)];
        int anchorIndex = Array.FindIndex(presented, certificate => certificate.Subject == anchor.Listed.Subject);
        if (anchorIndex < 0) return false;

        // Cloning the policy keeps the purpose that it demands: client or server authentication.
        using X509Chain chain = new() { ChainPolicy = refused.ChainPolicy.Clone() };
        chain.ChainPolicy.CustomTrustStore.Clear();
        chain.ChainPolicy.CustomTrustStore.Add(anchor.Root);
        chain.ChainPolicy.ExtraStore.Clear();
        chain.ChainPolicy.ExtraStore.AddRange(presented[..anchorIndex]);
        chain.ChainPolicy.ExtraStore.Add(anchor.Reissued);
        bool isListedItself = presented[0].RawDataMemory.Span.SequenceEqual(anchor.Listed.RawDataMemory.Span);
        return chain.Build(isListedItself ? anchor.Reissued : presented[0]);
    }

    private static bool HaveSameIdentity(X509Certificate2 certificate, X509Certificate2 other) =>
        certificate.Subject == other.Subject && certificate.GetPublicKey().AsSpan().SequenceEqual(other.GetPublicKey());

    /// <summary>Keeps the issuer's name and the serial number, because certificates may name their issuer by these.</summary>
    private static Anchor Reissue(X509Certificate2 listed)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        X509SignatureGenerator signer = X509SignatureGenerator.CreateForECDsa(key);
        X509SubjectKeyIdentifierExtension keyId = new(signer.PublicKey, critical: false);
        X509AuthorityKeyIdentifierExtension signedBy = X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier(keyId);

        CertificateRequest root = new(listed.IssuerName, signer.PublicKey, HashAlgorithmName.SHA256);
        root.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        root.CertificateExtensions.Add(keyId);

        CertificateRequest reissued = new(listed.SubjectName, listed.PublicKey, HashAlgorithmName.SHA256);
        foreach (X509Extension extension in listed.Extensions.Where(original => original.Oid?.Value != AuthorityKeyIdentifier))
            reissued.CertificateExtensions.Add(extension);
        reissued.CertificateExtensions.Add(signedBy);
        return new Anchor(listed, Sign(root, keyId.SubjectKeyIdentifierBytes), Sign(reissued, listed.SerialNumberBytes));

        X509Certificate2 Sign(CertificateRequest request, ReadOnlyMemory<byte> serial) =>
            request.Create(listed.IssuerName, signer, listed.NotBefore.ToUniversalTime(), listed.NotAfter.ToUniversalTime(), serial.Span);
    }

    /// <summary>A certificate of the file, the root generated for it, and the same certificate reissued under that root.</summary>
    private sealed record Anchor(X509Certificate2 Listed, X509Certificate2 Root, X509Certificate2 Reissued);
}
