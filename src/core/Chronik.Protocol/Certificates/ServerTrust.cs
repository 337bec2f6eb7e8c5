using System.Globalization;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Chronik.Security;

/// <summary>A client does not trust the other end's certificate. The message says why, and what to do, in whole sentences.</summary>
internal sealed class RefusedCertificateException(string message) : AuthenticationException(message);

/// <summary>Judges the certificate of a server: a broker, an object store, an issuer of tokens, or a collector of metrics.</summary>
/// <param name="Authorities">Null for those of the operating system.</param>
/// <param name="AdviceForAuthority">Tells the user where to name an authority.</param>
internal sealed record ServerTrust(TrustStore? Authorities, string AdviceForAuthority)
{
    public bool ChecksHost { get; init; } = true;

    public string AdviceForHost { get; init; } =
        "Use a name of the certificate in the server's address, or give the server a certificate with this one among its alternative "
        + "names.";

    /// <summary>The host names and addresses among a certificate's alternative names; null if it lacks that extension.</summary>
    public static string[]? AlternativeNamesOf(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().FirstOrDefault() is { } names
            ? [.. names.EnumerateDnsNames(), .. names.EnumerateIPAddresses().Select(address => address.ToString())]
            : null;

    /// <param name="hasChainErrors">The system has refused the chain.</param>
    /// <param name="hasOtherName">The system has refused the certificate's names.</param>
    /// <param name="now">Serves only to explain a refusal.</param>
    /// <exception cref="RefusedCertificateException">The certificate is not valid for this server.</exception>
    public void Check(string host, X509Certificate? certificate, X509Chain? chain, bool hasChainErrors, bool hasOtherName, DateTime now)
    {
        if (certificate is not X509Certificate2 shown) throw new RefusedCertificateException("The server shows no certificate.");
        List<string> causes = [];
        if (ChecksHost && (hasOtherName || (hasChainErrors && !TrustStore.IsForHost(chain, host))))
            causes.Add($"Its certificate is for {NamesOf(shown)}, not for {host}. {AdviceForHost}");

        // The system refuses a chain unless it ends at a trusted root. A trust store also accepts a trusted certificate below the root.
        if (hasChainErrors && Authorities?.TrustsBelowRoot(chain) != true) causes.AddRange(ProblemsOf(shown, chain, now));
        if (causes.Count == 0) return;

        // The server has chosen the names in its certificate, and must not write lines into a log with them.
        throw new RefusedCertificateException(string.Concat(string.Join(' ', causes).Select(one => char.IsControl(one) ? '?' : one)));
    }

    /// <summary>Returns at least one sentence.</summary>
    private IEnumerable<string> ProblemsOf(X509Certificate2 shown, X509Chain? chain, DateTime now)
    {
        X509ChainElement? outdated = chain?.ChainElements.FirstOrDefault(element => element.ChainElementStatus.Any(IsOutdated));
        if (outdated is not null) yield return DescribeDates(outdated.Certificate, now);
        X509ChainStatus[] problems = chain?.ChainStatus ?? [];
        X509ChainStatusFlags[] others = [.. problems.Where(problem => !IsOutdated(problem)).Select(problem => problem.Status).Distinct()];
        if (others.Length > 0 || outdated is null)
            yield return $"Its certificate, issued by {shown.Issuer}, is not trusted ({string.Join(", ", others)}). {AdviceForAuthority}";
    }

    private static bool IsOutdated(X509ChainStatus problem) => problem.Status == X509ChainStatusFlags.NotTimeValid;

    private static string DescribeDates(X509Certificate2 certificate, DateTime now) => certificate.NotBefore.ToUniversalTime() > now
        ? $"The certificate {certificate.Subject} is not valid before {Format(certificate.NotBefore)}. Check this machine's clock."
        : $"The certificate {certificate.Subject} expired on {Format(certificate.NotAfter)}. Renew it, or correct this machine's clock.";

    private static string Format(DateTime time) => time.ToUniversalTime().ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture);

    private static string NamesOf(X509Certificate2 certificate) =>
        AlternativeNamesOf(certificate) is { Length: > 0 } names ? string.Join(", ", names) : certificate.Subject;
}
