using System.Buffers.Binary;
using System.Collections.Concurrent;
using Chronik.Security;

namespace Chronik.WebConsole;

/// <summary>Serves the Kafka connections of consoles on other nodes (<see cref="RelayStream"/>). Thread-safe.</summary>
/// <remarks>
/// Nodes trust each other, so this node believes the name of the user. The connections count for chronik.gateway.max-connections.
/// </remarks>
internal sealed class Relays(ConsoleHost host)
{
    /// <summary>Small pieces do not hold up the messages of Raft groups, which share the connection between two nodes.</summary>
    public const int PieceBytes = 128 << 10;

    private static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<Guid, Relay> _open = new();

    /// <summary>Passes a piece of a request on. Returns the next piece of the answer, if the other node reads.</summary>
    /// <exception cref="IOException">The connection has ended.</exception>
    public async Task<byte[]> ServeAsync(RelayPiece piece)
    {
        Relay? relay = piece is { User: { } user, Host: { } from }
            ? Open(piece.Id, new Client(Principal.OfUser(user), from))
            : _open.GetValueOrDefault(piece.Id);
        if (piece.Action == RelayAction.Close)
        {
            relay?.Ended.Cancel();
            return [];
        }

        if (relay is null) throw new IOException("the connection has ended");
        relay.Ended.CancelAfter(IdleMax);
        if (piece.Bytes.Length > 0) await relay.Connection.Requests.WriteAsync(piece.Bytes, relay.Ended.Token);
        return piece.Action == RelayAction.Read ? await relay.ReadAsync() : [];
    }

    private Relay Open(Guid id, Client caller)
    {
        Relay relay = _open[id] = new Relay(host.Connect(caller));
        relay.Ended.Token.Register(() =>
        {
            _open.TryRemove(id, out _);
            relay.Connection.Requests.Dispose();
            relay.Connection.Answers.Dispose();
        });
        return relay;
    }

    private sealed record Relay((Stream Requests, Stream Answers) Connection)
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
