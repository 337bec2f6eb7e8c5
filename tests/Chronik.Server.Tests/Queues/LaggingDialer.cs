using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Chronik.Client;
using Chronik.Protocol;

namespace Chronik.Server.Tests.Queues;

/// <summary>Connections on which a test can delay the answers to ShareFetch, or repeat an old answer to Metadata.</summary>
internal sealed class LaggingDialer(string server) : IDialer
{
    private int _oldAnswers;

    public IEnumerable<string> First => [server];

    public string AdviceForFirst => "";

    public string AdviceForNamed => "";

    public Task MayFetch { get; set; } = Task.CompletedTask;

    public byte[]? LastMetadata { get; private set; }

    /// <summary>If set, the client gets this in place of each answer to Metadata.</summary>
    public byte[]? OldMetadata { get; set; }

    public int OldAnswers => Volatile.Read(ref _oldAnswers);

    public string AddressOf(int id, string host, int port) => $"{IPAddress.Loopback}:{port}";

    public async Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop)
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(IPEndPoint.Parse(address), stop);
        LaggingStream stream = new(socket, this);
        return new ClientConnection(address, "worker", stream, stream, timeout, stop);
    }

    private async Task<byte[]> ReceiveAsync(Socket socket, ApiKey api, CancellationToken stop)
    {
        await using NetworkStream stream = new(socket, ownsSocket: false);
        byte[] frame = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(frame, stop);
        Array.Resize(ref frame, sizeof(int) + BinaryPrimitives.ReadInt32BigEndian(frame));
        await stream.ReadExactlyAsync(frame.AsMemory(sizeof(int)), stop);
        if (api == ApiKey.ShareFetch) await MayFetch.WaitAsync(stop);
        if (api != ApiKey.Metadata) return frame;
        LastMetadata = frame;
        if (OldMetadata is not { } old) return frame;
        Interlocked.Increment(ref _oldAnswers);
        return old;
    }

    /// <summary>The client sends one request at a time, and always with the same correlation id.</summary>
    private sealed class LaggingStream(Socket socket, LaggingDialer dialer) : NetworkStream(socket, ownsSocket: true)
    {
        private ApiKey? _asked;
        private ReadOnlyMemory<byte> _unread;

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            _asked ??= (ApiKey)BinaryPrimitives.ReadInt16BigEndian(buffer.Span[sizeof(int)..]);
            return base.WriteAsync(buffer, cancellationToken);
        }

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (_asked is { } api) _unread = await dialer.ReceiveAsync(Socket, api, cancellationToken);
            _asked = null;
            int count = Math.Min(buffer.Length, _unread.Length);
            _unread[..count].CopyTo(buffer);
            _unread = _unread[count..];
            return count;
        }
    }
}
