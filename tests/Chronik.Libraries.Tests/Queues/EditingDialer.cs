using System.Net;
using System.Net.Sockets;

namespace Chronik.Client.Tests;

/// <summary>Connections on which a test changes the bytes of each answer, so that a broker seems older, or behind the others.</summary>
/// <param name="edit">Gets the broker's address, and the answer.</param>
internal sealed class EditingDialer(string servers, Action<string, Span<byte>> edit) : IDialer
{
    public IEnumerable<string> First => servers.Split(',');

    public string AdviceForFirst => "";

    public string AdviceForNamed => "";

    /// <summary>Gives a setting another name.</summary>
    public static void Hide(Span<byte> answer, ReadOnlySpan<byte> setting)
    {
        if (answer.IndexOf(setting) is >= 0 and int at) answer[at] = (byte)'x';
    }

    public string AddressOf(int id, string host, int port) => $"{IPAddress.Loopback}:{port}";

    public async Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop)
    {
        EditingStream stream = new(await ConnectAsync(address, stop), answer => edit(address, answer));
        return new ClientConnection(address, "worker", stream, stream, timeout, stop);
    }

    private static async Task<Socket> ConnectAsync(string address, CancellationToken stop)
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(IPEndPoint.Parse(address), stop);
            return socket;
        }
        catch (SocketException e)
        {
            socket.Dispose();
            throw new ConnectionLostException(null, e.Message);
        }
    }

    /// <summary>The client asks for an answer's whole body at once.</summary>
    private sealed class EditingStream(Socket socket, Action<Span<byte>> edit) : NetworkStream(socket, ownsSocket: true)
    {
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            await using NetworkStream plain = new(Socket, ownsSocket: false);
            await plain.ReadExactlyAsync(buffer, cancellationToken);
            edit(buffer.Span);
            return buffer.Length;
        }
    }
}
