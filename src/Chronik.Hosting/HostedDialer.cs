using System.Globalization;
using System.Net.Sockets;
using Chronik.Clients;
using Chronik.Metadata;
using Chronik.Server;
using Chronik.Server.Hosting;

namespace Chronik.Hosting;

/// <summary>Connects actors to the broker in their process without a socket, and to other brokers as that broker does.</summary>
internal sealed class HostedDialer(ChronikHost host) : IDialer
{
    private const string ClientId = "akka";
    private const string Local = "the broker in this process";

    public IEnumerable<string> First => [Local];

    public string AdviceForFirst => "The application may be stopping.";

    public string AdviceForNamed => "`chronik cluster status` shows which brokers are missing.";

    public string AddressOf(int id, string name, int port) => id == host.Node!.Id.Value ? Local : $"{name}:{port}";

    /// <summary>Returns null if the broker has no listener for other brokers.</summary>
    public string? AddressOf(int id, BrokerImage? broker)
    {
        if (id == host.Node!.Id.Value) return Local;
        return broker is not null && host.EndpointOf(broker) is { } endpoint ? AddressOf(id, endpoint.Host, endpoint.Port) : null;
    }

    public async Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop)
    {
        if (address == Local)
        {
            (Stream requests, Stream answers) = InProcessConnection.Open(host.ServeAsync, host.Ended, ClientId);
            return new ClientConnection(address, ClientId, requests, answers, timeout, stop);
        }

        Socket socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            Stream stream = await ConnectAsync(socket, address, stop).ConfigureAwait(false);
            return new ClientConnection(address, ClientId, stream, stream, timeout, stop);
        }
        catch (Exception e)
        {
            socket.Dispose();
            if (e is SocketException or IOException) throw new ConnectionLostException(null, $"{address}: {e.Message}");
            throw;
        }
    }

    private async Task<Stream> ConnectAsync(Socket socket, string address, CancellationToken stop)
    {
        int colon = address.LastIndexOf(':');
        string name = address[..colon];
        await socket.ConnectAsync(name, int.Parse(address.AsSpan(colon + 1), CultureInfo.InvariantCulture), stop).ConfigureAwait(false);
        Stream stream = host.InterBrokerTls is { } tls
            ? await tls.SecureAsync(socket, name, stop).ConfigureAwait(false)
            : new NetworkStream(socket, ownsSocket: true);
        if (host.InterBrokerLogin is not { } login) return stream;
        string? refusal = await SaslLogin.LogInAsync(stream, login, ClientId, stop).ConfigureAwait(false);
        return refusal is null ? stream : throw new ClientException($"{address} refuses the login of {login}: {refusal}");
    }
}
