using System.Security.Cryptography.X509Certificates;

namespace Chronik.Broker.Tls;

/// <summary>When a certificate expires on which connections depend.</summary>
/// <param name="What">Names the certificate and its file for operators.</param>
/// <param name="Time">In UTC.</param>
internal sealed record CertificateExpiry(string What, DateTime Time)
{
    public static CertificateExpiry OfOwn(X509Certificate2 own, string file) =>
        new($"the certificate in {file}", own.NotAfter.ToUniversalTime());

    public static CertificateExpiry OfAuthority(X509Certificate2 authority, string file) =>
        new($"the certificate of {authority.Subject} in {file}", authority.NotAfter.ToUniversalTime());
}
