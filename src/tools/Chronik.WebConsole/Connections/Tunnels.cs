using System.Buffers.Binary;
using System.Collections.Concurrent;
using Chronik.Gateway.Access;
using Chronik.Security;

namespace Chronik.WebConsole;

/// <summary>Serves the Kafka connections of consoles on other nodes (<see cref="TunnelStream"/>). Thread-safe.</summary>
/// <remarks>
/// Nodes trust each other, so this node believes the name of the user. The connections count for chronik.gateway.max-connections.
/// A tunnel is one such connection. Its bytes travel in pieces, each in one request between the nodes or in its answer.
/// </remarks>
internal sealed class Tunnels(ConsoleHost host)
{
    /// <summary>Small pieces do not hold up the messages of Raft groups, which share the connection between two nodes.</summary>
    public const int PieceBytes = 128 << 10;

    private static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<Guid, Tunnel> _openTunnels = new();

    /// <summary>
    /// Writes the piece's bytes to this node's Kafka connection. For the action Read, returns the next piece of the Kafka answer; otherwise
    /// returns no bytes.
    /// </summary>
    /// <exception cref="IOException">The connection has ended.</exception>
    public async Task<byte[]> ServeAsync(TunnelPiece piece)
    {
        // Only the first piece of a tunnel names the user.
        Tunnel? tunnel = piece switch
        {
            { IsOfNode: true } => Open(piece.Id, InProcess.Self),
            { User: { } user, Host: { } from } => Open(piece.Id, new Security.Client(Principal.OfUser(user), from)),
            _ => _openTunnels.GetValueOrDefault(piece.Id),
        };
        if (piece.Action == TunnelAction.Close)
        {
            tunnel?.Ended.Cancel();
            return [];
        }

        if (tunnel is null) throw new IOException("the connection has ended");
        tunnel.Ended.CancelAfter(IdleMax); // Each piece restarts the idle timer.
        if (piece.Bytes.Length > 0) await tunnel.Connection.Requests.WriteAsync(piece.Bytes, tunnel.Ended.Token);
        return piece.Action == TunnelAction.Read ? await tunnel.ReadAsync() : [];
    }

    private Tunnel Open(Guid id, Security.Client caller)
    {
        Tunnel tunnel = new(host.Connect(caller));
        _openTunnels[id] = tunnel;
        tunnel.Ended.Token.Register(() =>
        {
            _openTunnels.TryRemove(id, out _);
            tunnel.Connection.Requests.Dispose();
            tunnel.Connection.Answers.Dispose();
        });
        return tunnel;
    }

    private sealed record Tunnel((Stream Requests, Stream Answers) Connection)
    {
        private int _answerBytesLeft; // 0 between two answers.

        /// <summary>Cancelling this source closes the connection and removes the tunnel.</summary>
        public CancellationTokenSource Ended { get; } = new();

        /// <summary>Reads the next piece of a Kafka answer. The first piece of each answer also has the answer's length prefix.</summary>
        public async Task<byte[]> ReadAsync()
        {
            byte[] lengthPrefix = _answerBytesLeft == 0 ? new byte[sizeof(int)] : [];
            if (_answerBytesLeft == 0)
            {
                await Connection.Answers.ReadExactlyAsync(lengthPrefix, Ended.Token);
                _answerBytesLeft = BinaryPrimitives.ReadInt32BigEndian(lengthPrefix);
            }

            int count = Math.Min(_answerBytesLeft, PieceBytes);
            byte[] piece = new byte[lengthPrefix.Length + count];
            lengthPrefix.CopyTo(piece, 0);
            await Connection.Answers.ReadExactlyAsync(piece.AsMemory(lengthPrefix.Length), Ended.Token);
            _answerBytesLeft -= count;
            return piece;
        }
    }
}
