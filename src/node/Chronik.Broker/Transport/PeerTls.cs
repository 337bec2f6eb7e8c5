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
/// TLS between nodes, given to the actor system at its start. Both ends prove that they belong to the cluster: by the shared secret, or by
/// a certificate that names the node's host.
/// </summary>
internal sealed class PeerTls : Setup
{
    /// <summary>The first byte of a TLS handshake. A greeting begins with a letter instead.</summary>
    private const byte Handshake = 0x16;

    private readonly PeerTlsMode _mode;
    private readonly Func<string, Action<string>, SslClientAuthenticationOptions> _forClient;
    private readonly Func<Action<string>, SslServerAuthenticationOptions> _forServer;
    private readonly bool _hasSecret;

    /// <param name="certificates">This node's certificate, and the authorities that sign the nodes' certificates.</param>
    /// <param name="settings">Must demand client certificates.</param>
    public PeerTls(PeerTlsMode mode, CertificateStore certificates, TlsSettings settings)
    {
        _mode = mode;
        _forClient = (host, refused) => certificates.ForClient(settings, host, refused);
        _forServer = refused => certificates.ForServer(settings, refused);
    }

    public PeerTls(PeerTlsMode mode, ClusterSecret secret)
    {
        _mode = mode;
        _forClient = secret.ForClient;
        _forServer = secret.ForServer;
        _hasSecret = true;
    }

    /// <summary>Encrypts a connection that this node has opened, if the mode demands it.</summary>
    /// <exception cref="PeerRejectedException">The other end does not use TLS, or does not belong to the cluster.</exception>
    internal async Task SecureAsync(PeerSocket socket, string host, CancellationToken cancellation)
    {
        if (_mode is PeerTlsMode.Off or PeerTlsMode.Accept) return;
        string? refusal = null;
        try
        {
            SslClientAuthenticationOptions options = _forClient(host, reason => refusal = reason);
            await socket.SecureAsync(tls => tls.AuthenticateAsClientAsync(options, cancellation)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            throw new PeerRejectedException(refusal is null
                ? "does not complete a TLS handshake; chronik.cluster.tls must be accept there before it is send or require here: "
                    + e.GetBaseException().Message
                : $"is refused: {refusal}");
        }
    }

    /// <summary>Encrypts a connection that another node has opened, if that node begins a TLS handshake.</summary>
    /// <param name="tls">Null where TLS is off.</param>
    /// <exception cref="PeerRejectedException">TLS is off here, or the other end does not belong to the cluster.</exception>
    internal static async Task AcceptAsync(PeerTls? tls, PeerSocket socket, CancellationToken cancellation)
    {
        if (await socket.PeekAsync(cancellation).ConfigureAwait(false) != Handshake) return;
        if (tls is null) throw new PeerRejectedException("uses TLS, which is off here: set chronik.cluster.tls = accept");
        string? refusal = null;
        try
        {
            SslServerAuthenticationOptions options = tls._forServer(reason => refusal = reason);
            await socket.SecureAsync(stream => stream.AuthenticateAsServerAsync(options, cancellation)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            throw new PeerRejectedException(refusal is null
                ? $"does not complete its TLS handshake; its own log may say why: {e.GetBaseException().Message}"
                : $"is refused: {refusal}");
        }
    }

    /// <summary>Why a node that has sent its greeting is refused; null if it is not. Both nodes log the text.</summary>
    /// <param name="node">The other node's public address, as HOST:PORT.</param>
    internal string? FindRefusal(PeerSocket socket, string node)
    {
        if (socket.Certificate is not { } certificate)
        {
            string needed = _hasSecret ? $"the cluster's {ClusterSecret.Key}" : "a certificate, and chronik.cluster.tls = require";
            return _mode == PeerTlsMode.Require ? $"the connecting node does not use TLS: it needs {needed}" : null;
        }

        string host = node[..Math.Max(0, node.LastIndexOf(':'))].Trim('[', ']');
        bool isForHost = _hasSecret || certificate.MatchesHostname(host, allowCommonName: false);
        return isForHost ? null : $"its certificate {certificate.Subject} does not name {host}";
    }
}
