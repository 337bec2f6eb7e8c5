using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Chronik.Security;

namespace Chronik.Client;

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
        RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
        {
            ServerTrust trust =
                new(Trusted, $"Check the authority in {TrustOption}.") { ChecksHost = ChecksHost, AdviceForHost = AdviceForHost };
            trust.Check(
                host, certificate, chain, errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors),
                errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch), TimeProvider.System.GetUtcNow().UtcDateTime);
            return true;
        },
    };
}
