using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Chronik.Security;

namespace Chronik.Client;

/// <summary>A client does not trust the other end's certificate. The message says why, and what to do.</summary>
internal sealed class RefusedCertificateException(string message) : AuthenticationException(message);

/// <summary>Which brokers a client trusts, and how it proves who it is.</summary>
/// <param name="Trusted">Null for the authorities of the operating system.</param>
/// <param name="TrustOption">The option that sets <paramref name="Trusted"/>, for messages.</param>
internal sealed record ClientTls(TrustStore? Trusted, SslStreamCertificateContext? Own, string TrustOption)
{
    public bool ChecksHost { get; init; } = true;

    public string AdviceForHost { get; init; } = "Use a name that it has.";

    /// <summary>A refused certificate fails the handshake, with a <see cref="RefusedCertificateException"/> as its cause.</summary>
    public SslClientAuthenticationOptions OptionsFor(string host) => new()
    {
        TargetHost = host,
        ClientCertificateContext = Own,
        CertificateChainPolicy = Trusted?.NewPolicy() ?? new X509ChainPolicy { RevocationMode = X509RevocationMode.NoCheck },
        RemoteCertificateValidationCallback = (_, _, chain, errors) =>
            WhyRefused(host, chain, errors) is { } reason ? throw new RefusedCertificateException(reason) : true,
    };

    private string? WhyRefused(string host, X509Chain? chain, SslPolicyErrors errors)
    {
        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateNotAvailable)) return "it has no certificate";
        // The system reports a chain error unless the chain ends at a trusted root. The trust store also accepts a chain with a trusted
        // certificate below the root. For such a chain, the host name is checked here.
        bool hasChainErrors = errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors);
        if (hasChainErrors && Trusted?.TrustsBelowRoot(chain) != true)
            return $"its certificate is refused: {TrustStore.ProblemsOf(chain)}. Check the authority in {TrustOption}.";
        bool isForOtherHost =
            errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch) || (hasChainErrors && !TrustStore.IsForHost(chain, host));
        return isForOtherHost && ChecksHost ? $"its certificate is not for {host}. {AdviceForHost}" : null;
    }
}
