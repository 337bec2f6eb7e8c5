using System.Buffers.Binary;
using System.Collections.Concurrent;
using Chronik.Security;

namespace Chronik.WebConsole;

/// <summary>Serves the Kafka connections of consoles on other nodes (<see cref="TunnelStream"/>). Thread-safe.</summary>
/// <remarks>
/// Nodes trust each other, so this node believes the name of the user. The connections count for chronik.gateway.max-connections.
/// </remarks>
internal sealed class Tunnels(ConsoleHost host)
{
    /// <summary>Small pieces do not hold up the messages of Raft groups, which share the connection between two nodes.</summary>
    public const int PieceBytes = 128 << 10;

    private static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<Guid, Tunnel> _open = new();

    /// <summary>Passes a piece of a request on. Returns the next piece of the answer, if the other node reads.</summary>
    /// <exception cref="IOException">The connection has ended.</exception>
    public async Task<byte[]> ServeAsync(TunnelPiece piece)
    {
        Tunnel? tunnel = piece is { User: { } user, Host: { } from }
            ? Open(piece.Id, new Client(Principal.OfUser(user), from))
            : _open.GetValueOrDefault(piece.Id);
        if (piece.Action == TunnelAction.Close)
        {
            tunnel?.Ended.Cancel();
            return [];
        }

        if (tunnel is null) throw new IOException("the connection has ended");
        tunnel.Ended.CancelAfter(IdleMax);
        if (piece.Bytes.Length > 0) await tunnel.Connection.Requests.WriteAsync(piece.Bytes, tunnel.Ended.Token);
        return piece.Action == TunnelAction.Read ? await tunnel.ReadAsync() : [];
    }

    private Tunnel Open(Guid id, Client caller)
    {
        Tunnel tunnel = new(host.Connect(caller));
        _open[id] = tunnel;
        tunnel.Ended.Token.Register(() =>
        {
            _open.TryRemove(id, out _);
            tunnel.Connection.Requests.Dispose();
            tunnel.Connection.Answers.Dispose();
        });
        return tunnel;
    }

    private sealed record Tunnel((Stream Requests, Stream Answers) Connection)
    {
        private int _left; // Of the answer that is being read.

        public CancellationTokenSource Ended { get; } = new();

        /// <summary>Reads a full piece, or to the end of the answer.</summary>
        public async Task<byte[]> ReadAsync()
        {
            byte[] size = _left == 0 ? new byte[sizeof(int)] : [];
            if (_left == 0)
            {
                await Connection.Answers.ReadExactlyAsync(size, Ended.Token);
                _left = BinaryPrimitives.ReadInt32BigEndian(size);
            }

            int count = Math.Min(_left, PieceBytes);
            byte[] piece = new byte[size.Length + count];
            size.CopyTo(piece, 0);
            await Connection.Answers.ReadExactlyAsync(piece.AsMemory(size.Length), Ended.Token);
            _left -= count;
            return piece;
        }
    }
}
