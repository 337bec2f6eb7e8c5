using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Chronik.Broker.Tls;

namespace Chronik.Gateway.Tls;

/// <summary>Puts TLS around connections from this node to Kafka ports of other brokers.</summary>
/// <param name="certificates">The certificate that this node shows, and the authorities that it trusts.</param>
/// <param name="settings">Those of the listener on which brokers forward requests.</param>
internal sealed class TlsClient(CertificateStore certificates, TlsSettings settings)
{
    /// <summary>Performs the TLS handshake on an open connection.</summary>
    /// <param name="socket">The connection.</param>
    /// <param name="host">The name that the other end's certificate must have.</param>
    /// <param name="cancellation">Ends the handshake.</param>
    /// <exception cref="IOException">The other end is not that broker, or does not accept this one.</exception>
    public async Task<Stream> SecureAsync(Socket socket, string host, CancellationToken cancellation = default)
    {
        string? refusal = null;
        SslStream tls = new(new NetworkStream(socket, ownsSocket: true));
        try
        {
            SslClientAuthenticationOptions options = certificates.ForClient(settings, host, reason => refusal = reason);
            await tls.AuthenticateAsClientAsync(options, cancellation).ConfigureAwait(false);
            return tls;
        }
        catch (Exception e)
        {
            await tls.DisposeAsync().ConfigureAwait(false);
            if (e is not AuthenticationException) throw;
            throw new IOException($"no TLS with the broker at {host}: {refusal ?? e.GetBaseException().Message}", e);
        }
    }
}
