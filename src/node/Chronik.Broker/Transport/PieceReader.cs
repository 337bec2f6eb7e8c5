using Chronik.Model;
using Google.Protobuf;

namespace Chronik.Broker.Transport;

/// <summary>
/// Joins the pieces that a <see cref="SendQueue"/> made. The connection reads into <see cref="Free"/>, then calls <see cref="Received"/>.
/// Large parts are received in their final place, without a copy. Envelopes and frames above the limit are skipped, so that nodes with
/// different limits can still exchange smaller messages. For one thread at a time.
/// </summary>
/// <remarks>
/// An envelope is a serialized message of Akka.Remote. A frame of Raft messages may travel beside it; the envelope then holds a
/// placeholder, the ticket. A piece is a header, followed by an envelope, a part of a frame, or both. Other envelopes may arrive between
/// the pieces of a frame. A bare frame takes the place of an envelope.
/// </remarks>
/// <param name="limit">The largest envelope or frame.</param>
/// <param name="rent">Lends the buffer for a frame.</param>
/// <param name="arrived">Keeps whole frames until they are collected.</param>
/// <param name="received">Called for every whole envelope. An envelope with a frame waits until the frame is complete.</param>
/// <param name="receivedBare">Called for every bare frame.</param>
/// <param name="tooLarge">Called for each envelope or frame that is skipped.</param>
internal sealed class PieceReader(
    long limit, Func<int, PooledBuffer> rent, ArrivedFrames arrived, Action<ByteString> received, Action<byte[]> receivedBare,
    Action tooLarge) : IDisposable
{
    private const int MinDirectBytes = 8 << 10; // So many missing bytes, or more, are received in their final place.

    private readonly byte[] _buffer = new byte[16 << 10];
    private int _from; // The unread bytes of the buffer lie between these two: 0 ≤ _from ≤ _to.
    private int _to;
    private PieceHeader _header;
    private bool _isInPiece;
    private byte[]? _envelope; // Of the current piece; null when the piece has none, or the envelope is skipped.
    private int _envelopeFilled;
    private int _pieceFilled;
    private int _frameBytes; // Size of the frame that is being received; 0 without one.
    private PooledBuffer? _frame; // Null also while the frame is skipped.
    private byte[]? _frameEnvelope;
    private int _frameTicketAt;
    private int _frameFilled;

    public Memory<byte> Free => Missing is { Length: >= MinDirectBytes } missing ? missing : _buffer.AsMemory(_to);

    /// <summary>Processes the bytes that were received into <see cref="Free"/>.</summary>
    /// <exception cref="InvalidDataException">The data is not in the format of this version.</exception>
    public void Received(int bytes)
    {
        if (Missing.Length >= MinDirectBytes) Filled(bytes);
        else _to += bytes;
        while (TryAdvance()) { }

        if (_from == 0) return;
        _buffer.AsSpan(_from, _to - _from).CopyTo(_buffer);
        _to -= _from;
        _from = 0;
    }

    /// <summary>Releases a frame that is not complete.</summary>
    public void Dispose()
    {
        _frame?.Release();
        _frame = null;
    }

    /// <summary>The envelope or frame that the next bytes belong to.</summary>
    private Destination Current => _envelopeFilled < _header.Envelope
        ? new Destination(_envelope, _envelopeFilled, _header.Envelope - _envelopeFilled)
        : new Destination(_frame?.Array, _frameFilled, _header.Piece - _pieceFilled);

    /// <summary>The place for the bytes that this piece still brings for <c>Current</c>; empty between pieces and while skipping.</summary>
    private Memory<byte> Missing
    {
        get
        {
            if (!_isInPiece) return default;
            (byte[]? whole, int filled, int left) = Current;
            return whole is null ? default : whole.AsMemory(filled, left);
        }
    }

    private void Filled(int bytes)
    {
        if (_envelopeFilled < _header.Envelope)
        {
            _envelopeFilled += bytes;
            return;
        }

        _pieceFilled += bytes;
        _frameFilled += bytes;
    }

    /// <summary>False when more bytes are needed.</summary>
    private bool TryAdvance()
    {
        if (!_isInPiece) return TryBeginPiece();
        (byte[]? whole, int filled, int left) = Current;
        if (left == 0)
        {
            EndPiece();
            return true;
        }

        int available = Math.Min(left, _to - _from);
        if (available == 0) return false;
        if (whole is not null) _buffer.AsSpan(_from, available).CopyTo(whole.AsSpan(filled));
        _from += available;
        Filled(available);
        return true;
    }

    private bool TryBeginPiece()
    {
        if (_to - _from < PieceHeader.Bytes) return false;
        _header = PieceHeader.Read(_buffer.AsSpan(_from));
        _from += PieceHeader.Bytes;
        if (!IsValid(_header))
        {
            throw new InvalidDataException(
                $"a piece cannot have {_header.Envelope}, {_header.Frame}, {_header.TicketAt} and {_header.Piece} bytes");
        }

        _isInPiece = true;
        _envelopeFilled = 0;
        _pieceFilled = 0;
        _envelope = AcceptOrReportSize(_header.Envelope) ? GC.AllocateUninitializedArray<byte>(_header.Envelope) : null;
        if (_header.Frame > 0)
        {
            _frame = AcceptOrReportSize(_header.Frame) ? rent(_header.Frame) : null;
            _frameBytes = _header.Frame;
            _frameEnvelope = _envelope;
            _frameTicketAt = _header.TicketAt;
            _frameFilled = 0;
        }

        return true;
    }

    private bool IsValid(PieceHeader header)
    {
        if (header.Envelope < 0 || header.Frame < 0 || header.Piece < 0 || header.TicketAt < 0) return false;
        if (header.Frame > 0)
        {
            // The piece begins a frame, so the last frame must be complete.
            bool hasTicket = (long)header.TicketAt + FrameTicket.Bytes <= header.Envelope;
            return _frameBytes == 0 && hasTicket && header.Piece <= header.Frame;
        }

        if (header.Envelope > 0) return header.Piece == 0; // An envelope without a frame.
        return header.Piece > 0 && header.Piece <= _frameBytes - _frameFilled; // The piece continues a frame.
    }

    private bool AcceptOrReportSize(int bytes)
    {
        if (bytes > limit) tooLarge();
        return bytes > 0 && bytes <= limit;
    }

    private void EndPiece()
    {
        _isInPiece = false;
        if (_header.IsBare && _envelope is not null) receivedBare(_envelope);
        else if (_header.Frame == 0 && _envelope is not null) received(UnsafeByteOperations.UnsafeWrap(_envelope));
        if (_frameBytes == 0 || _frameFilled < _frameBytes) return;
        PooledBuffer? frame = _frame;
        byte[]? envelope = _frameEnvelope;
        _frame = null;
        _frameEnvelope = null;
        _frameBytes = 0;
        _frameFilled = 0;
        if (frame is null || envelope is null)
        {
            frame?.Release();
            return;
        }

        arrived.Add(frame, envelope.AsSpan(_frameTicketAt));
        received(UnsafeByteOperations.UnsafeWrap(envelope));
    }

    /// <param name="Whole">The whole envelope or frame; null when it is skipped.</param>
    /// <param name="Filled">Its bytes that have arrived.</param>
    /// <param name="Left">Its bytes that the current piece will still bring.</param>
    private readonly record struct Destination(byte[]? Whole, int Filled, int Left);
}
