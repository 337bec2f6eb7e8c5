using System.Collections.Concurrent;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Text;
using Chronik.Client;
using Chronik.Security;
using Chronik.Server.Configuration;

namespace Chronik.Hosting;

/// <summary>Connects an application to the brokers of an external cluster. Thread-safe.</summary>
internal sealed class ExternalDialer(string bootstrapServers, RemoteChronikOptions options) : IDialer
{
    private readonly ConcurrentDictionary<int, string> _advertised = new();
    private readonly ClientTls _tls = new(TrustedIn(options.CaPem), CertificateOf(options), nameof(options.CaPem));

    public Action<string>? Warn { get; set; }

    /// <summary>
    /// The bootstrap servers, and the brokers from earlier metadata, because all bootstrap servers may be down. Shuffled, so that a retry
    /// avoids a broker that does not answer.
    /// </summary>
    public IEnumerable<string> First => BrokerSocket.Split(bootstrapServers).Union(_advertised.Values).Shuffle();

    public string AdviceForFirst => "Check the bootstrap servers, and the options for TLS and the login.";

    public string AdviceForNamed => "The cluster names this address for a broker (advertised.listeners, chronik --advertise).";

    public string AddressOf(int id, string host, int port)
    {
        string address = $"{host}:{port}";
        _advertised[id] = address;
        return address;
    }

    public async Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop)
    {
        BrokerSocket socket = new(options.ClientId)
        {
            StartTls = options.Tls ? SecureAsync : null,
            Login = options.User is null ? null : new(options.SaslMechanism, options.User, options.Password!),
        };
        (Stream stream, LoginSession? login) = await socket.OpenAsync(address, IActorCluster.AnswerTimeout, stop).ConfigureAwait(false);
        return new ClientConnection(address, options.ClientId, stream, stream, timeout, stop)
        {
            Login = login,
            Warn = Warn,
            AdviceIfUnanswered = "If this port needs a login or TLS, set User and Password, or Tls",
        };
    }

    private static TrustStore? TrustedIn(string? pem)
    {
        if (pem is null) return null;
        if (!pem.Contains("-----BEGIN ", StringComparison.Ordinal))
            throw new ChronikStartException("CaPem has no certificate: set it to the text of a PEM file.");
        try
        {
            return CertificateFile.ReadTrusted(Encoding.UTF8.GetBytes(pem), password: null, skipped =>
            {
                if (skipped.IsDamaged) throw new CryptographicException(skipped.Problem);
            });
        }
        catch (CryptographicException e)
        {
            throw new ChronikStartException($"CaPem cannot be used: {e.Message}", e);
        }
    }

    private static SslStreamCertificateContext? CertificateOf(RemoteChronikOptions options) => options.ClientCertificate is { } certificate
        ? SslStreamCertificateContext.Create(certificate, options.ClientCertificateChain, offline: true)
        : null;

    private async Task<Stream> SecureAsync(Socket socket, string host, CancellationToken stop)
    {
        try
        {
            return await BrokerSocket.StartTlsAsync(socket, _tls.OptionsFor(host), stop).ConfigureAwait(false);
        }
        catch (AuthenticationException e)
        {
            throw new ClientException($"{host}: no TLS: {e.GetBaseException().Message}");
        }
    }
}
