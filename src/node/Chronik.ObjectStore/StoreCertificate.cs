using System.Globalization;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Chronik.ObjectStore;

/// <summary>Says why the certificate of a store is refused, and what to do. It accepts exactly what .NET accepts.</summary>
internal static class StoreCertificate
{
    /// <summary>A <see cref="RemoteCertificateValidationCallback"/>.</summary>
    /// <exception cref="RefusedException">The certificate is not valid for this server.</exception>
    public static bool Check(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        if (errors == SslPolicyErrors.None) return true;
        if (certificate is not X509Certificate2 shown) throw new RefusedException("The server shows no certificate.");
        List<string> causes = [];
        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch))
        {
            causes.Add(
                $"Its certificate is for {NamesOf(shown)}, not for {(sender as SslStream)?.TargetHostName}. Use a name of the certificate "
                + "in the store's address, or give the server a certificate with this one among its alternative names.");
        }

        X509ChainElement[] elements = [.. chain?.ChainElements ?? Enumerable.Empty<X509ChainElement>()];
        X509ChainElement? outdated = Array.Find(elements, element => element.ChainElementStatus.Any(IsOutdated));
        if (outdated is not null) causes.Add(DescribeDates(outdated.Certificate));
        X509ChainStatus[] problems = chain?.ChainStatus ?? [];
        X509ChainStatusFlags[] others = [.. problems.Where(problem => !IsOutdated(problem)).Select(problem => problem.Status).Distinct()];
        if (others.Length > 0 || causes.Count == 0)
        {
            causes.Add(
                $"Its certificate, issued by {shown.Issuer}, is not trusted ({string.Join(", ", others)}). Add the issuer's certificate to "
                + "those that this machine trusts, or on Linux name its PEM file in SSL_CERT_FILE. Then start the program again.");
        }

        throw new RefusedException(string.Join(' ', causes));
    }

    private static bool IsOutdated(X509ChainStatus problem) => problem.Status == X509ChainStatusFlags.NotTimeValid;

    private static string DescribeDates(X509Certificate2 certificate) => certificate.NotBefore > TimeProvider.System.GetUtcNow()
        ? $"The certificate {certificate.Subject} is not valid before {Format(certificate.NotBefore)}. Check this machine's clock."
        : $"The certificate {certificate.Subject} expired on {Format(certificate.NotAfter)}. Renew it, or correct this machine's clock.";

    private static string Format(DateTime time) => time.ToUniversalTime().ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture);

    private static string NamesOf(X509Certificate2 certificate)
    {
        string[] names =
        [
            .. certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
                .SelectMany(all => all.EnumerateDnsNames().Concat(all.EnumerateIPAddresses().Select(address => address.ToString()))),
        ];
        return names.Length > 0 ? string.Join(", ", names) : certificate.Subject;
    }

    /// <summary>The message has whole sentences.</summary>
    internal sealed class RefusedException(string message) : AuthenticationException(message);
}
