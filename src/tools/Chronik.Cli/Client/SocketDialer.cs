using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Chronik.Client;
using Chronik.Protocol.Clients;
using Chronik.Security;

namespace Chronik.Cli;

/// <summary>Connects a command to brokers through their ports.</summary>
/// <param name="brokers">The first brokers to ask: HOST:PORT, separated by commas.</param>
/// <param name="security">The login and TLS; null for neither. The dialer disposes it.</param>
internal sealed class SocketDialer(string brokers, ClientSecurity? security) : IDialer, IDisposable
{
    public const int DefaultPort = BrokerSocket.DefaultPort;

    private const string ClientId = "chronik-cli";
    private const string LoginAdvice = "If this port needs a login, store one with `chronik profile create`";
    private const string UnfitAdvice = "A broker that is unfit may close connections: `chronik cluster status` shows that";
    private const int AttemptsToConnect = 3; // Leaves time to try several brokers within the timeout.

    private static readonly TimeSpan LoginPause = TimeSpan.FromMilliseconds(500);

    /// <summary>The profile in use, for messages.</summary>
    public Profile? Profile { get; init; }

    public TextWriter? Warnings { get; init; }

    public ClientSecurity? Security { get; } = security;

    /// <summary>The bootstrap brokers.</summary>
    public IEnumerable<string> First { get; } = Split(brokers, security);

    /// <summary>The advice when no bootstrap broker answers.</summary>
    public string AdviceForFirst { get => field ?? UsualAdvice; init; }

    private string UsualAdvice => Profile switch
    {
        null => $"Start one with `chronik`, or name another with -b HOST:PORT or in {CommonOptions.BrokersVariable}.",
        { LocalFolder: not null } => $"This is {Profile}. `chronik local up` starts its cluster, and `chronik local down` unselects it.",
        _ => $"This is {Profile}. Select another with `chronik profile use`, or name a broker with -b HOST:PORT.",
    };

    /// <summary>The advice when a broker from the cluster's metadata does not answer.</summary>
    public string AdviceForNamed => "The cluster names this address for a broker (advertised.listeners, chronik --advertise).";

    /// <exception cref="ClientException">The text is not a list of brokers, or asks for TLS in vain.</exception>
    public static void Check(string brokers, ClientSecurity? security)
    {
        if (!BrokerSocket.AreAddresses(brokers))
            throw new CommandException($"-b {brokers}: write brokers as HOST:PORT, separated by commas", ExitCodes.Usage);
        RequireNamedTls(brokers, security);
    }

    public string AddressOf(int id, string host, int port) => $"{host}:{port}";

    public void Dispose() => Security?.Dispose();

    /// <param name="address">HOST:PORT, or HOST; may begin with PLAINTEXT://, or another protocol.</param>
    /// <param name="timeout">How long to wait for an answer. Connecting may take a third of this time.</param>
    /// <exception cref="ConnectionLostException">The broker is not reachable.</exception>
    /// <exception cref="ClientException">The broker refuses the login, or its certificate is refused.</exception>
    public async Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop)
    {
        BrokerSocket socket = new(ClientId)
        {
            StartTls = Security?.HasTls == true ? (plain, host, limit) => SecureAsync(address, plain, Security.TlsFor(host), limit) : null,
            Login = Security?.Login,
            GetLogin = Security?.Token is { } token ? _ => Task.FromResult(SaslClient.CredentialsOf(token.Read())) : null,
            BrokenLogin = problem => new CommandException($"{problem} Check security.protocol."),
            TimeoutOption = "a third of --timeout",
        };
        try
        {
            (Stream stream, LoginSession? login) = await OpenAsync(socket, address, timeout, stop);
            ClientConnection connection = new(address, ClientId, stream, stream, timeout, stop)
            {
                Login = login,
                DropUnsent = socket.DropUnsent,
                Warn = problem => Warnings?.WriteLine($"chronik: note: {problem}"),
                TimeoutOption = "--timeout",
                AdviceIfUnanswered = Security?.HasLogin != true ? $"{LoginAdvice}. {UnfitAdvice}" : UnfitAdvice,
            };
            if (First.Skip(1).Any()) await connection.GreetAsync(); // So the command can skip a server that is frozen, or no broker.
            return connection;
        }
        catch (ClientException e)
        {
            string message = Profile is null || e.IsMisuse ? e.Message : $"{Profile}: {e.Message}";
            throw new CommandException(message, CommandException.ExitCodeOf(e)) { IsMisuse = e.IsMisuse, IsWrongLogin = e.IsWrongLogin };
        }
    }

    /// <summary>Waits while the token's file is being replaced, or while the broker cannot judge the token.</summary>
    private static async Task<(Stream, LoginSession?)> OpenAsync(
        BrokerSocket socket, string address, TimeSpan timeout, CancellationToken stop)
    {
        Deadline end = Deadline.In(timeout);
        while (true)
        {
            try
            {
                return await socket.OpenAsync(address, timeout / AttemptsToConnect, stop);
            }
            catch (ClientException e) when (e.IsTemporary && !end.HasPassed)
            {
                await Task.Delay(LoginPause, stop);
            }
        }
    }

    private static string[] Split(string brokers, ClientSecurity? security)
    {
        RequireNamedTls(brokers, security);
        return BrokerSocket.Split(brokers);
    }

    private static void RequireNamedTls(string brokers, ClientSecurity? security)
    {
        if (!BrokerSocket.NamesTls(brokers) || security?.HasTls == true) return;
        throw CommandException.Usage(
            $"{brokers} needs TLS: use a profile with --tls or --ca, or with a --command-config whose security.protocol has SSL. "
            + "For clear text, write only HOST:PORT");
    }

    private static async Task<Stream> SecureAsync(
        string address, Socket plain, SslClientAuthenticationOptions options, CancellationToken stop)
    {
        try
        {
            return await BrokerSocket.StartTlsAsync(plain, options, stop);
        }
        catch (Exception e) when (e is AuthenticationException or IOException or PlatformNotSupportedException)
        {
            Exception cause = e.GetBaseException();
            string reason = cause.Message.ReplaceLineEndings(" ").TrimEnd('.');
            string advice = cause is RefusedCertificateException ? "" : " Check security.protocol, and the keys that begin with ssl.";
            throw new CommandException($"{address}: no TLS: {reason}.{advice}");
        }
    }
}
