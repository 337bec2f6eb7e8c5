using Chronik.Client;
using Chronik.Server;
using Chronik.Server.Hosting;

namespace Chronik.Hosting;

/// <summary>Connects actors to the broker in their process without a socket, and to other brokers as that broker does.</summary>
internal sealed class HostedDialer(ChronikHost host) : IDialer
{
    private const string ClientId = "akka";
    private const string Local = "the broker in this process"; // Used in place of that broker's HOST:PORT.

    /// <summary>The bootstrap addresses, which a client asks first.</summary>
    public IEnumerable<string> First => [Local];

    public string AdviceForFirst => "The application may be stopping.";

    /// <summary>The advice for the user when a broker from the cluster's metadata does not answer.</summary>
    public string AdviceForNamed => "`chronik cluster status` shows which brokers are missing.";

    public string AddressOf(int id, string name, int port) => id == host.Node!.Id.Value ? Local : $"{name}:{port}";

    public async Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop)
    {
        if (address == Local)
        {
            (Stream requests, Stream answers) = InProcessConnection.Open(host.ServeAsync, host.Ended, ClientId);
            return new ClientConnection(address, ClientId, requests, answers, timeout, stop);
        }

        BrokerSocket socket = new(ClientId)
        {
            StartTls = host.InterBrokerTls is { } tls ? tls.SecureAsync : null,
            Login = host.InterBrokerLogin,
        };
        (Stream stream, LoginSession? login) = await socket.OpenAsync(address, IDialer.AnswerTimeout, stop).ConfigureAwait(false);
        return new ClientConnection(address, ClientId, stream, stream, timeout, stop) { Login = login, DropUnsent = socket.DropUnsent };
    }
}
