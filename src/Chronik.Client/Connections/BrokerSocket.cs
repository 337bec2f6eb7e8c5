using System.Globalization;
using System.Net.Security;
using System.Net.Sockets;
using Chronik.Protocol;
using Chronik.Protocol.Clients;

namespace Chronik.Client;

/// <summary>Opens a socket to a broker's port, starts TLS, and logs in.</summary>
internal sealed class BrokerSocket(string clientId)
{
    public const int DefaultPort = 9092;

    // Firewalls and load balancers forget idle connections, Azure's after 4 minutes. The probes prevent that, and find a dead peer.
    private static readonly (SocketOptionLevel Level, SocketOptionName Name, int Value)[] KeepAlive =
    [
        (SocketOptionLevel.Socket, SocketOptionName.KeepAlive, 1),
        (SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 60),
        (SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 10),
        (SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 3),
    ];

    private Socket? _socket;

    /// <summary>Starts TLS on a socket that is connected to the named host; null for no TLS.</summary>
    public Func<Socket, string, CancellationToken, Task<Stream>>? StartTls { get; init; }

    public SaslCredentials? Login { get; init; }

    /// <summary>In place of <see cref="Login"/>, for one that changes. Throws a <see cref="ClientException"/> if it has none.</summary>
    public Func<CancellationToken, Task<SaslCredentials>>? GetLogin
    {
        get => field ?? (Login is { } login ? _ => Task.FromResult(login) : null);
        init;
    }

    /// <summary>Makes the exception for a login that breaks off. A broker that stops causes that, and so does a wrong protocol.</summary>
    public Func<string, Exception> BrokenLogin { get; init; } = problem => new ConnectionLostException(null, problem);

    /// <summary>What sets the time limit, for messages; null if the user cannot set it.</summary>
    public string? TimeoutOption { get; init; }

    public static string[] Split(string brokers) =>
        brokers.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    /// <exception cref="ClientException">A port is not a number.</exception>
    public static bool AreAddresses(string brokers) => Split(brokers) is { Length: > 0 } addresses
        && addresses.All(address => Uri.CheckHostName(Parse(address).Host) != UriHostNameType.Unknown);

    /// <summary>Whether an address begins with SSL:// or SASL_SSL://. <see cref="Parse"/> drops the protocol.</summary>
    public static bool NamesTls(string brokers) => brokers.Contains("SSL://", StringComparison.OrdinalIgnoreCase);

    public static async Task<Stream> StartTlsAsync(Socket socket, SslClientAuthenticationOptions options, CancellationToken stop)
    {
        SslStream tls = new(new NetworkStream(socket, ownsSocket: true));
        try
        {
            await tls.AuthenticateAsClientAsync(options, stop).ConfigureAwait(false);
            return tls;
        }
        catch
        {
            await tls.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <param name="address">HOST:PORT, or HOST; may begin with PLAINTEXT://, or another protocol.</param>
    /// <exception cref="ConnectionLostException">The broker is not reachable.</exception>
    /// <exception cref="ClientException">The broker does not accept the login, or the address is not understood.</exception>
    public async Task<(Stream Stream, LoginSession? Login)> OpenAsync(string address, TimeSpan timeout, CancellationToken stop)
    {
        (string host, int port) = Parse(address);
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(timeout);
        Socket socket = _socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        Stream? stream = null;
        try
        {
            await socket.ConnectAsync(host, port, limit.Token).ConfigureAwait(false);
            KeepAliveOn(socket); // On Unix, a socket with these options could not try a host's several addresses.
            if (StartTls is null) stream = new NetworkStream(socket, ownsSocket: true);
            else stream = await StartTls(socket, host, limit.Token).ConfigureAwait(false);
            LoginSession? session = GetLogin is { } getLogin ? new(address, clientId, stream, getLogin) : null;
            if (session is not null) await LogInAsync(address, session, limit.Token).ConfigureAwait(false);
            return (stream, session);
        }
        catch (Exception e)
        {
            if (stream is not null) await stream.DisposeAsync().ConfigureAwait(false);
            socket.Dispose();
            stop.ThrowIfCancellationRequested();
            if (e is SocketException or IOException) throw new ConnectionLostException(null, $"{address}: {e.GetBaseException().Message}");
            if (e is not OperationCanceledException) throw;
            string option = TimeoutOption is null ? "" : $" ({TimeoutOption})";
            throw new ConnectionLostException(
                null, string.Create(CultureInfo.InvariantCulture, $"{address}: no connection within {timeout.TotalSeconds:0.#} s{option}"));
        }
    }

    /// <summary>Lets the socket drop its unsent bytes when it is closed. The system would go on sending them for minutes.</summary>
    public void DropUnsent()
    {
        try
        {
            _socket!.LingerState = new(enable: true, seconds: 0);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection has ended already.
        }
    }

    public static (string Host, int Port) Parse(string address)
    {
        // Addresses in Kafka's settings begin with a protocol.
        if (address.IndexOf("://", StringComparison.Ordinal) is > 0 and int scheme) address = address[(scheme + 3)..];
        int colon = address.LastIndexOf(':');
        if (colon < 0 || address.EndsWith(']')) return (address.Trim('[', ']'), DefaultPort);
        return ushort.TryParse(address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out ushort port)
            ? (address[..colon].Trim('[', ']'), port)
            : throw new ClientException($"{address}: write a broker as HOST:PORT") { IsMisuse = true };
    }

    private static void KeepAliveOn(Socket socket)
    {
        foreach ((SocketOptionLevel level, SocketOptionName name, int value) in KeepAlive)
        {
            try
            {
                socket.SetSocketOption(level, name, value);
            }
            catch (Exception e) when (e is SocketException or PlatformNotSupportedException)
            {
                // This system lacks the option, so its own value applies.
            }
        }
    }

    private async Task LogInAsync(string address, LoginSession session, CancellationToken stop)
    {
        try
        {
            await session.LogInFirstAsync(stop).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or ProtocolException)
        {
            throw BrokenLogin($"{address}: the login failed: {e.GetBaseException().Message}");
        }
    }
}
