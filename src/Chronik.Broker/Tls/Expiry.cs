using System.Security.Cryptography.X509Certificates;

namespace Chronik.Broker.Tls;

/// <summary>When a certificate expires on which connections depend.</summary>
/// <param name="What">Names the certificate and its file for operators.</param>
/// <param name="Time">In UTC.</param>
internal sealed record Expiry(string What, DateTime Time)
{
    public static Expiry OfOwn(X509Certificate2 own, string file) => new($"the certificate in {file}", own.NotAfter.ToUniversalTime());

    public static Expiry OfAuthority(X509Certificate2 authority, string file) =>
        new($"the certificate of {authority.Subject} in {file}", authority.NotAfter.ToUniversalTime());
}
