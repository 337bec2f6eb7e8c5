using System.Collections.Concurrent;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Text;
using Chronik.Security;
using Chronik.Server.Configuration;

namespace Chronik.Client;

/// <summary>Connects an application to the brokers of an external cluster. Thread-safe.</summary>
internal sealed class ExternalDialer(string bootstrapServers, ChronikConnectionOptions options) : IDialer
{
    private readonly ConcurrentDictionary<int, string> _advertised = new();
    private readonly ClientTls _tls = new(TrustedBy(options), CertificateOf(options), TrustOptionOf(options));

    public Action<string>? Warn { get; set; }

    public TimeSpan ConnectTimeout { get; init; } = IDialer.AnswerTimeout;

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
        (Stream stream, LoginSession? login) = await socket.OpenAsync(address, ConnectTimeout, stop).ConfigureAwait(false);
        return new ClientConnection(address, options.ClientId, stream, stream, timeout, stop)
        {
            Login = login,
            Warn = Warn,
            AdviceIfUnanswered = "If this port needs a login or TLS, set User and Password, or Tls",
        };
    }

    private static string TrustOptionOf(ChronikConnectionOptions options) => options switch
    {
        { CaFile: { } path } => $"CaFile = {path}",
        { CaPem: not null } => "CaPem",
        _ => "CaPem or CaFile",
    };

    private static TrustStore? TrustedBy(ChronikConnectionOptions options)
    {
        if (options is { CaPem: null, CaFile: null }) return null;
        if (options.CaPem?.Contains("-----BEGIN ", StringComparison.Ordinal) == false)
            throw new ChronikStartException("CaPem has no certificate: set it to the text of a PEM file.");
        try
        {
            byte[] content = options.CaPem is { } pem ? Encoding.UTF8.GetBytes(pem) : File.ReadAllBytes(options.CaFile!);
            return CertificateFile.ReadTrusted(content, password: null, skipped =>
            {
                if (skipped.IsDamaged) throw new CryptographicException(skipped.Problem);
            });
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new ChronikStartException($"{TrustOptionOf(options)} cannot be used: {e.Message}", e);
        }
    }

    private static SslStreamCertificateContext? CertificateOf(ChronikConnectionOptions options) => options.ClientCertificate is { } own
        ? SslStreamCertificateContext.Create(own, options.ClientCertificateChain, offline: true)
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
