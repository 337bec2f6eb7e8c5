using System.Globalization;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Chronik.Clients;
using Chronik.Protocol;
using Chronik.Protocol.Clients;

namespace Chronik.Cli;

/// <summary>Connects a command to brokers through their ports.</summary>
/// <param name="brokers">The first brokers to ask: HOST:PORT, separated by commas.</param>
/// <param name="security">The login and TLS; null for neither. The dialer disposes it.</param>
internal sealed class SocketDialer(string brokers, ClientSecurity? security) : IDialer, IDisposable
{
    public const int DefaultPort = 9092;

    private const string ClientId = "chronik-cli";
    private const int AttemptsToConnect = 3; // Leaves time to try several brokers within the timeout.

    /// <summary>The profile in use, for messages.</summary>
    public Profile? Profile { get; init; }

    public ClientSecurity? Security => security;

    public IEnumerable<string> First => Split(brokers);

    public string AdviceForFirst => Profile switch
    {
        null => $"Start one with `chronik`, or name another with -b HOST:PORT or in {CommonOptions.BrokersVariable}.",
        { LocalFolder: not null } => $"This is {Profile}. `chronik local up` starts its cluster, and `chronik local down` unselects it.",
        _ => $"This is {Profile}. Select another with `chronik profile use`, or name a broker with -b HOST:PORT.",
    };

    public string AdviceForNamed => "The cluster names this address for a broker (advertised.listeners, chronik --advertise).";

    /// <exception cref="CommandException">The text is not a list of brokers.</exception>
    public static void Check(string brokers)
    {
        string[] addresses = Split(brokers);
        if (addresses.Length == 0 || addresses.Any(address => Uri.CheckHostName(Parse(address).Host) == UriHostNameType.Unknown))
            throw new CommandException($"-b {brokers}: write brokers as HOST:PORT, separated by commas", ExitCodes.Usage);
    }

    public string AddressOf(int id, string host, int port) => $"{host}:{port}";

    public void Dispose() => security?.Dispose();

    public Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop) =>
        OpenAsync(address, timeout, timeout, stop);

    /// <param name="address">HOST:PORT, or HOST; may begin with PLAINTEXT://, or another protocol.</param>
    /// <param name="timeout">Connecting may take a third of this time.</param>
    /// <param name="answerTimeout">How long to wait for an answer.</param>
    /// <exception cref="ConnectionLostException">The broker is not reachable.</exception>
    /// <exception cref="CommandException">The broker refuses the login, or its certificate is refused.</exception>
    public async Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, TimeSpan answerTimeout, CancellationToken stop)
    {
        (string host, int port) = Parse(address);
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        TimeSpan most = timeout / AttemptsToConnect;
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(most);
        try
        {
            await socket.ConnectAsync(host, port, limit.Token);
            Stream stream = new NetworkStream(socket, ownsSocket: true);
            if (security?.HasTls == true) stream = await SecureAsync(address, stream, security.TlsFor(host), limit.Token);
            if (security?.Login is { } login) await LogInAsync(address, stream, login, limit.Token);
            return new ClientConnection(address, ClientId, stream, stream, answerTimeout, stop)
            {
                TimeoutOption = "--timeout",
                AdviceIfUnanswered = security?.Login is null ? "If this port needs a login, store one with `chronik profile create`" : null,
            };
        }
        catch (CommandException e)
        {
            socket.Dispose();
            if (Profile is null) throw;
            throw new CommandException($"{Profile}: {e.Message}", CommandException.ExitCodeOf(e));
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            socket.Dispose();
            stop.ThrowIfCancellationRequested();
            string reason = e is SocketException
                ? e.Message
                : string.Create(CultureInfo.InvariantCulture, $"no connection within {most.TotalSeconds:0.#} s (a third of --timeout)");
            throw new ConnectionLostException(null, $"{address}: {reason}");
        }
    }

    private static async Task LogInAsync(string address, Stream stream, SaslCredentials login, CancellationToken stop)
    {
        try
        {
            if (await SaslLogin.LogInAsync(stream, login, ClientId, stop) is { } refusal)
                throw new CommandException($"{address} refuses the login of {login}: {refusal}");
        }
        catch (Exception e) when (e is IOException or ProtocolException)
        {
            throw new CommandException($"{address}: the login failed: {e.Message} Check security.protocol.");
        }
    }

    private static async Task<Stream> SecureAsync(
        string address, Stream plain, SslClientAuthenticationOptions options, CancellationToken stop)
    {
        SslStream tls = new(plain);
        try
        {
            await tls.AuthenticateAsClientAsync(options, stop);
            return tls;
        }
        catch (Exception e) when (e is AuthenticationException or IOException or PlatformNotSupportedException)
        {
            await tls.DisposeAsync();
            string reason = e.GetBaseException().Message.ReplaceLineEndings(" ").TrimEnd('.');
            string advice = e is RefusedCertificateException ? "" : " Check security.protocol, and the keys that begin with ssl.";
            throw new CommandException($"{address}: no TLS: {reason}.{advice}");
        }
    }

    private static string[] Split(string brokers) =>
        brokers.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private static (string Host, int Port) Parse(string address)
    {
        // Addresses in Kafka's settings begin with a protocol.
        if (address.IndexOf("://", StringComparison.Ordinal) is > 0 and int scheme) address = address[(scheme + 3)..];
        int colon = address.LastIndexOf(':');
        if (colon < 0 || address.EndsWith(']')) return (address.Trim('[', ']'), DefaultPort);
        return ushort.TryParse(address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out ushort port)
            ? (address[..colon].Trim('[', ']'), port)
            : throw new CommandException($"{address}: write a broker as HOST:PORT", ExitCodes.Usage);
    }
}
