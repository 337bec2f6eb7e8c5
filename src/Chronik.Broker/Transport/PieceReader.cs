using Chronik.Model;
using Google.Protobuf;

namespace Chronik.Broker.Transport;

/// <summary>
/// Joins the pieces that a <see cref="SendQueue"/> made. The connection reads into <see cref="Free"/>, then calls <see cref="Received"/>.
/// Large parts are received in their final place, without a copy. Envelopes and frames above the limit are skipped, so that nodes with
/// different limits can still exchange smaller messages. For one thread at a time.
/// </summary>
/// <param name="limit">The largest envelope or frame.</param>
/// <param name="rent">Lends the buffer for a frame.</param>
/// <param name="arrived">Keeps whole frames until they are collected.</param>
/// <param name="received">Called for every whole envelope, in the order of its kind.</param>
/// <param name="receivedBare">Called for every bare frame.</param>
/// <param name="tooLarge">Called for each envelope or frame that is skipped.</param>
internal sealed class PieceReader(
    long limit, Func<int, PooledBuffer> rent, ArrivedFrames arrived, Action<ByteString> received, Action<byte[]> receivedBare,
    Action tooLarge) : IDisposable
{
    private const int Direct = 8 << 10; // If at least so many bytes are missing, they are received in their final place, without a copy.

    private readonly byte[] _buffer = new byte[16 << 10];
    private int _from;
    private int _to;
    private PieceHeader _head;
    private bool _isInPiece;
    private byte[]? _envelope; // Of the current piece; null when the piece has none, or the envelope is skipped.
    private int _envelopeFilled;
    private int _pieceFilled;
    private int _frameBytes; // Size of the frame that is being received; 0 without one.
    private PooledBuffer? _frame; // Null also while the frame is skipped.
    private byte[]? _frameEnvelope;
    private int _frameTicketAt;
    private int _frameFilled;

    public Memory<byte> Free => Missing is { Length: >= Direct } missing ? missing : _buffer.AsMemory(_to);

    /// <summary>Processes the bytes that were received into <see cref="Free"/>.</summary>
    /// <exception cref="InvalidDataException">The data is not in the format of this version.</exception>
    public void Received(int bytes)
    {
        if (Missing.Length >= Direct) Filled(bytes);
        else _to += bytes;
        while (Read()) { }

        if (_from == _to) _from = _to = 0;
        else if (_from > 0)
        {
            _buffer.AsSpan(_from, _to - _from).CopyTo(_buffer);
            (_from, _to) = (0, _to - _from);
        }
    }

    /// <summary>Releases a frame that is not complete.</summary>
    public void Dispose()
    {
        _frame?.Release();
        _frame = null;
    }

    /// <summary>
    /// The envelope or frame that the next bytes belong to (null when it is skipped), how much of it is filled, and how much of this piece
    /// is missing.
    /// </summary>
    private (byte[]? Whole, int Filled, int Left) Part => _envelopeFilled < _head.Envelope
        ? (_envelope, _envelopeFilled, _head.Envelope - _envelopeFilled)
        : (_frame?.Array, _frameFilled, _head.Piece - _pieceFilled);

    private Memory<byte> Missing =>
        _isInPiece && Part is { Whole: { } whole, Filled: var filled, Left: var left } ? whole.AsMemory(filled, left) : default;

    private void Filled(int bytes)
    {
        if (_envelopeFilled < _head.Envelope)
        {
            _envelopeFilled += bytes;
            return;
        }

        _pieceFilled += bytes;
        _frameFilled += bytes;
    }

    /// <summary>False when more bytes are needed.</summary>
    private bool Read()
    {
        if (!_isInPiece) return Begin();
        (byte[]? whole, int filled, int left) = Part;
        if (left == 0)
        {
            End();
            return true;
        }

        int there = Math.Min(left, _to - _from);
        if (there == 0) return false;
        if (whole is not null) _buffer.AsSpan(_from, there).CopyTo(whole.AsSpan(filled));
        _from += there;
        Filled(there);
        return true;
    }

    private bool Begin()
    {
        if (_to - _from < PieceHeader.Bytes) return false;
        _head = PieceHeader.Read(_buffer.AsSpan(_from));
        _from += PieceHeader.Bytes;
        bool isPossible = _head is { Envelope: >= 0, Frame: >= 0, Piece: >= 0, TicketAt: >= 0 } && (_head.Envelope > 0 || _head.Piece > 0)
            && (_head.Frame == 0 || (_frameBytes == 0 && (long)_head.TicketAt + FrameTicket.Bytes <= _head.Envelope));
        int open = _head.Frame > 0 ? _head.Frame : _head.Envelope > 0 ? 0 : _frameBytes - _frameFilled;
        if (!isPossible || _head.Piece > open)
        {
            throw new InvalidDataException(
                $"a piece cannot have {_head.Envelope}, {_head.Frame}, {_head.TicketAt} and {_head.Piece} bytes");
        }

        _isInPiece = true;
        _envelopeFilled = _pieceFilled = 0;
        _envelope = IsWanted(_head.Envelope) ? GC.AllocateUninitializedArray<byte>(_head.Envelope) : null;
        if (_head.Frame > 0)
        {
            _frame = IsWanted(_head.Frame) ? rent(_head.Frame) : null;
            (_frameBytes, _frameEnvelope, _frameTicketAt, _frameFilled) = (_head.Frame, _envelope, _head.TicketAt, 0);
        }

        return true;
    }

    private bool IsWanted(int bytes)
    {
        if (bytes > limit) tooLarge();
        return bytes > 0 && bytes <= limit;
    }

    private void End()
    {
        _isInPiece = false;
        if (_head.IsBare && _envelope is not null) receivedBare(_envelope);
        else if (_head.Frame == 0 && _envelope is not null) received(UnsafeByteOperations.UnsafeWrap(_envelope));
        if (_frameBytes == 0 || _frameFilled < _frameBytes) return;
        PooledBuffer? frame = _frame;
        byte[]? envelope = _frameEnvelope;
        _frame = null;
        _frameEnvelope = null;
        _frameBytes = _frameFilled = 0;
        if (frame is null || envelope is null)
        {
            frame?.Release();
            return;
        }

        arrived.Add(frame, envelope.AsSpan(_frameTicketAt));
        received(UnsafeByteOperations.UnsafeWrap(envelope));
    }
}
