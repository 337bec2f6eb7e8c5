using System.Collections.Concurrent;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Chronik.Client;

/// <summary>Connects an application to the brokers of an external cluster. Thread-safe.</summary>
internal sealed class ExternalDialer(string bootstrapServers, ChronikConnectionOptions options) : IDialer
{
    private readonly ConcurrentDictionary<int, string> _advertised = new();
    private readonly TrustedAuthorities _authorities = new(options);
    private readonly SslStreamCertificateContext? _certificate = CertificateOf(options);
    private LoginSource? _logins;

    public Action<string>? Warn { get; set; }

    public TimeSpan ConnectTimeout { get; init; } = IDialer.AnswerTimeout;

    public TimeSpan GetLoginTimeout => options.GetLogin is null ? TimeSpan.Zero : ConnectTimeout;

    public RefusalGrace Grace { get; init; } = new(TimeProvider.System);

    /// <summary>
    /// The bootstrap servers, and the brokers from earlier metadata, because all bootstrap servers may be down. Shuffled, so that a retry
    /// avoids a broker that does not answer.
    /// </summary>
    public IEnumerable<string> First => BrokerSocket.Split(bootstrapServers).Union(_advertised.Values).Shuffle();

    public string AdviceForFirst => "Check the bootstrap servers, and the options for TLS and the login.";

    public string AdviceForNamed => "The cluster names this address for a broker (advertised.listeners, chronik --advertise).";

    /// <summary>With TLS 1.3, a broker refuses a client's certificate only after the client has ended its handshake.</summary>
    private string AdviceWithoutLogin => options.Tls
        ? "If this port needs a login, set User and Password. If it needs a certificate, check ClientCertificate"
        : "If this port needs a login or TLS, set User and Password, or Tls";

    private LoginSource Logins => LazyInitializer.EnsureInitialized(
        ref _logins, () => new(options.GetLogin!, options.SaslMechanism, GetLoginTimeout, problem => Warn?.Invoke(problem)));

    public string AddressOf(int id, string host, int port)
    {
        string address = $"{host}:{port}";
        _advertised[id] = address;
        return address;
    }

    /// <summary>Waits for a first answer, so that the caller can skip a server that is frozen, or is no broker.</summary>
    public async Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop)
    {
        BrokerSocket socket = new(options.ClientId)
        {
            StartTls = options.Tls ? SecureAsync : null,
            Login = options is { User: { } user, Password: { } password } ? new(options.SaslMechanism, user, password) : null,
            GetLogin = options.GetLogin is null ? null : Logins.GetAsync,
        };
        (Stream stream, LoginSession? login) = await OpenAsync(socket, address, stop).ConfigureAwait(false);
        ClientConnection connection = new(address, options.ClientId, stream, stream, timeout, stop)
        {
            Login = login,
            DropUnsent = socket.DropUnsent,
            Warn = Warn,
            AdviceIfUnanswered = login is null ? AdviceWithoutLogin : null, // A login has proved that the options fit the port.
        };
        await connection.GreetAsync(timeout < ConnectTimeout ? timeout : ConnectTimeout).ConfigureAwait(false);
        return connection;
    }

    private static SslStreamCertificateContext? CertificateOf(ChronikConnectionOptions options) => options.ClientCertificate is { } own
        ? SslStreamCertificateContext.Create(own, options.ClientCertificateChain, offline: true)
        : null;

    private async Task<(Stream, LoginSession?)> OpenAsync(BrokerSocket socket, string address, CancellationToken stop)
    {
        try
        {
            (Stream, LoginSession?) opened = await socket.OpenAsync(address, ConnectTimeout, stop).ConfigureAwait(false);
            Grace.OnConnected();
            return opened;
        }
        catch (ClientException e) when (!e.IsMisuse)
        {
            if (e.IsTemporary || Grace.AllowsRetry()) throw new ConnectionLostException(null, e.Message);
            throw;
        }
    }

    private async Task<Stream> SecureAsync(Socket socket, string host, CancellationToken stop)
    {
        try
        {
            ClientTls tls = new(_authorities.Read(Warn), _certificate, _authorities.Option);
            return await BrokerSocket.StartTlsAsync(socket, tls.OptionsFor(host), stop).ConfigureAwait(false);
        }
        catch (AuthenticationException e)
        {
            throw new ClientException($"{host}: no TLS: {e.GetBaseException().Message}");
        }
    }
}
