using Chronik.Broker;
using Chronik.Gateway.Access;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>
/// A Kafka connection to another node, which serves it in the caller's name (<see cref="Tunnels"/>). The bytes travel in requests between
/// nodes, so the console needs no Kafka port and no login there.
/// </summary>
internal sealed class TunnelStream(ChronikNode node, NodeId peer, Security.Client caller, TimeSpan timeout) : Stream
{
    private readonly Guid _id = Guid.NewGuid();
    private readonly MemoryStream _unsent = new();
    private ReadOnlyMemory<byte> _unread;
    private bool _isOpen;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>
    /// Sends the bytes in pieces, but keeps the last piece back. The next read sends that piece, and gets the start of the answer in the
    /// same round trip.
    /// </summary>
    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (!buffer.IsEmpty)
        {
            if (_unsent.Length == Tunnels.PieceBytes) await SendAsync(TunnelAction.Write, cancellationToken);
            int count = Math.Min(buffer.Length, Tunnels.PieceBytes - (int)_unsent.Length);
            _unsent.Write(buffer.Span[..count]);
            buffer = buffer[count..];
        }
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_unread.IsEmpty) _unread = await SendAsync(TunnelAction.Read, cancellationToken);
        int count = Math.Min(buffer.Length, _unread.Length);
        _unread[..count].CopyTo(buffer);
        _unread = _unread[count..];
        return count;
    }

    public override void Flush()
    {
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        // If this request is lost, the other node closes the connection when it has been idle.
        if (_isOpen) _ = AskAsync(new TunnelPiece(_id, TunnelAction.Close, []));
        _isOpen = false;
        base.Dispose(disposing);
    }

    private async Task<byte[]> SendAsync(TunnelAction action, CancellationToken stop)
    {
        TunnelPiece piece = new(_id, action, _unsent.ToArray());

        // The first piece names the user, which makes the other node open the connection.
        if (!_isOpen && caller == InProcess.Self) piece = piece with { IsOfNode = true };
        else if (!_isOpen) piece = piece with { User = caller.Principal.Name, Host = caller.Host };
        _isOpen = true;
        _unsent.SetLength(0);
        NodeReply reply = await AskAsync(piece).WaitAsync(stop);
        return reply.Answer?.Relayed ?? throw new IOException(reply.Why ?? "its answer is empty");
    }

    private Task<NodeReply> AskAsync(TunnelPiece piece) =>
        node.RequestAsync(peer, new NodeRequest { About = NodeRequest.Tunnel, Piece = piece }, timeout);
}
