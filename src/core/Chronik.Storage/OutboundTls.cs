using System.Net.Security;
using Chronik.Security;

namespace Chronik.Storage;

/// <summary>The TLS of a node's HTTP clients. A refused certificate causes a <see cref="RefusedCertificateException"/>.</summary>
internal static class OutboundTls
{
    private const string SystemAdvice =
        "Add the issuer's certificate to those that this machine trusts, or on Linux name its PEM file in SSL_CERT_FILE. Then start the "
        + "program again.";

    /// <summary>For a server whose authority the user cannot name in a setting.</summary>
    public static SslClientAuthenticationOptions TrustingTheSystem() => Trusting(new ServerTrust(null, SystemAdvice));

    public static SslClientAuthenticationOptions Trusting(ServerTrust trust) => new()
    {
        CertificateChainPolicy = trust.Authorities?.NewPolicy(),
        RemoteCertificateValidationCallback = (sender, certificate, chain, errors) =>
        {
            trust.Check(
                ((SslStream)sender).TargetHostName, certificate, chain, errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors),
                errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch), TimeProvider.System.GetUtcNow().UtcDateTime);
            return true;
        },
    };

    /// <summary>Why a request has failed, on one line. After a failed handshake, its own message only says "see inner exception".</summary>
    public static string ReasonOf(Exception failure)
    {
        Exception cause = failure is HttpRequestException or IOException ? failure.GetBaseException() : failure;
        string reason = cause.Message.ReplaceLineEndings(" ").TrimEnd('.');
        bool isHandshake = failure is HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError };
        return isHandshake ? $"the TLS handshake failed: {reason}" : reason;
    }
}
