using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Chronik.Protocol;

namespace Chronik.Client.Tests;

/// <summary>Connections on which a broker advertises older versions. They note each request that is sent.</summary>
/// <param name="newest">The highest version of some APIs; -1 for none.</param>
internal sealed class OlderDialer(string server, Dictionary<ApiKey, short> newest) : IDialer
{
    private const int FirstEntryAt = 10; // After the correlation id, the error, and the number of entries.
    private const int EntryBytes = 6;

    public ConcurrentQueue<(ApiKey Api, int Version)> Sent { get; } = new();

    public IEnumerable<string> First => [server];

    public string AdviceForFirst => "";

    public string AdviceForNamed => "";

    public string AddressOf(int id, string host, int port) => server;

    public async Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop)
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(new IPEndPoint(IPAddress.Loopback, int.Parse(address.Split(':')[^1], null)), stop);
        OlderStream stream = new(socket, this);
        return new ClientConnection(address, "older", stream, stream, timeout, stop);
    }

    private void Lower(Span<byte> greeting)
    {
        for (Span<byte> entry = greeting[FirstEntryAt..]; !entry.IsEmpty; entry = entry[EntryBytes..])
        {
            if (!newest.TryGetValue((ApiKey)BinaryPrimitives.ReadInt16BigEndian(entry), out short version)) continue;
            BinaryPrimitives.WriteInt16BigEndian(version < 0 ? entry : entry[4..], version); // No API has the key -1.
        }
    }

    /// <summary>The greeting is the first answer. The client reads its length, and then its whole body.</summary>
    private sealed class OlderStream(Socket socket, OlderDialer dialer) : NetworkStream(socket, ownsSocket: true)
    {
        private int _reads;
        private int _unwritten;

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            ReadOnlySpan<byte> bytes = buffer.Span;
            if (_unwritten == 0 && !bytes.IsEmpty)
            {
                _unwritten = sizeof(int) + BinaryPrimitives.ReadInt32BigEndian(bytes);
                ApiKey api = (ApiKey)BinaryPrimitives.ReadInt16BigEndian(bytes[4..]);
                dialer.Sent.Enqueue((api, BinaryPrimitives.ReadInt16BigEndian(bytes[6..])));
            }

            _unwritten -= bytes.Length;
            return base.WriteAsync(buffer, cancellationToken);
        }

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (++_reads > 2) return await base.ReadAsync(buffer, cancellationToken);
            await using NetworkStream plain = new(Socket, ownsSocket: false);
            await plain.ReadExactlyAsync(buffer, cancellationToken);
            if (_reads == 2) dialer.Lower(buffer.Span);
            return buffer.Length;
        }
    }
}
