using System.Net.Security;
using System.Security.Authentication;
using Akka.Actor.Setup;
using Chronik.Broker.Tls;

namespace Chronik.Broker.Transport;

/// <summary>
/// Whether nodes use TLS between each other. To enable it in a running cluster, move all nodes from each value to the next. Key:
/// chronik.cluster.tls.
/// </summary>
public enum PeerTlsMode
{
    Off,

    /// <summary>Accepts TLS from other nodes, but does not use it for its own connections.</summary>
    Accept,

    /// <summary>Uses TLS for its own connections, and accepts others without it.</summary>
    Send,

    /// <summary>Refuses connections without TLS.</summary>
    Require,
}

/// <summary>
/// TLS between nodes, given to the actor system at its start. Both ends show a certificate. It must name the node's host, which identifies
/// the node.
/// </summary>
/// <param name="mode">When TLS is used.</param>
/// <param name="certificates">This node's certificate, and the authorities that sign the nodes' certificates.</param>
/// <param name="settings">Must demand client certificates.</param>
internal sealed class PeerTls(PeerTlsMode mode, CertificateStore certificates, TlsSettings settings) : Setup
{
    /// <summary>The first byte of a TLS handshake. A greeting begins with a letter instead.</summary>
    private const byte Handshake = 0x16;

    /// <summary>Encrypts a connection that this node has opened, if the mode demands it.</summary>
    /// <exception cref="PeerRejectedException">The other end does not use TLS, or its certificate does not name its host.</exception>
    internal async Task SecureAsync(PeerSocket socket, string host, CancellationToken cancellation)
    {
        if (mode is PeerTlsMode.Off or PeerTlsMode.Accept) return;
        string? refusal = null;
        try
        {
            SslClientAuthenticationOptions options = certificates.ForClient(settings, host, reason => refusal = reason);
            await socket.SecureAsync(tls => tls.AuthenticateAsClientAsync(options, cancellation)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            throw new PeerRejectedException(refusal is null
                ? $"does not complete a TLS handshake; chronik.cluster.tls must be accept there before it is send here: {e.Message}"
                : $"is refused: {refusal}");
        }
    }

    /// <summary>Encrypts a connection that another node has opened, if that node begins a TLS handshake.</summary>
    /// <param name="tls">Null where TLS is off.</param>
    /// <param name="socket">The connection.</param>
    /// <param name="cancellation">Ends the handshake.</param>
    /// <exception cref="PeerRejectedException">Only one end uses TLS, or the other end's certificate is not valid for a node.</exception>
    internal static async Task AcceptAsync(PeerTls? tls, PeerSocket socket, CancellationToken cancellation)
    {
        int first = await socket.PeekAsync(cancellation).ConfigureAwait(false);
        if (first < 0) return;
        if (first == Handshake)
        {
            if (tls is null) throw new PeerRejectedException("uses TLS, which is off here: set chronik.cluster.tls = accept");
            await tls.AcceptAsync(socket, cancellation).ConfigureAwait(false);
        }
        else if (tls?.Requires == true)
        {
            throw new PeerRejectedException("is refused: it does not use TLS, and chronik.cluster.tls = require");
        }
    }

    /// <summary>Checks that the other end's certificate names the host in its greeting.</summary>
    /// <param name="socket">A connection that another node has opened.</param>
    /// <param name="node">The other node's public address, as HOST:PORT.</param>
    /// <exception cref="PeerRejectedException">The certificate is for another host.</exception>
    internal static void VerifyPeerHost(PeerSocket socket, string node)
    {
        string host = node[..Math.Max(0, node.LastIndexOf(':'))].Trim('[', ']');
        if (socket.Certificate is { } certificate && !certificate.MatchesHostname(host, allowCommonName: false))
            throw new PeerRejectedException($"is refused: its certificate {certificate.Subject} does not name {host}") { Node = node };
    }

    private bool Requires => mode == PeerTlsMode.Require;

    private async Task AcceptAsync(PeerSocket socket, CancellationToken cancellation)
    {
        string? refusal = null;
        try
        {
            SslServerAuthenticationOptions options = certificates.ForServer(settings, reason => refusal = reason);
            await socket.SecureAsync(tls => tls.AuthenticateAsServerAsync(options, cancellation)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            throw new PeerRejectedException($"is refused: {refusal ?? e.Message}");
        }
    }
}
