using System.Runtime.InteropServices;
using Google.Protobuf;

namespace Chronik.Broker.Transport;

internal enum SendResult
{
    /// <summary>Queued; another thread is already sending.</summary>
    Waits,

    /// <summary>Queued; the caller must start sending.</summary>
    WaitsForSender,

    /// <summary>Dropped: the queue is full.</summary>
    Dropped,

    /// <summary>The connection is closed.</summary>
    Closed,
}

/// <summary>
/// The send queue of a connection. Plain envelopes go first, then envelopes with a frame, in pieces. Each kind stays in order. Of each
/// kind, up to <paramref name="limit"/> bytes may wait, or one larger message; more is dropped. Thread-safe.
/// </summary>
/// <remarks>
/// An envelope is a serialized message of Akka.Remote. A frame of Raft messages may travel beside it; the envelope then holds a
/// placeholder, the ticket. Frames are cut into pieces, so that plain envelopes can pass. A write is the list of buffers for one send on
/// the socket.
/// </remarks>
internal sealed class SendQueue(long limit)
{
    private const int WriteBytes = 256 << 10; // Bytes of frames in one write. A new envelope waits for at most so many.
    private const int WriteParts = 128;
    private const int SmallEnvelope = 4 << 10; // Copied behind its header. A larger envelope is written from its own buffer.

    private readonly Lock _lock = new();
    private readonly Queue<(ByteString Bytes, int TicketAt)> _envelopes = new();
    private readonly Queue<SideFrame> _frames = new();
    private readonly List<LentFrame> _written = []; // The frames whose last piece is in the current write.
    private readonly byte[] _copyBuffer = new byte[32 << 10];
    private long _envelopeBytes;
    private long _frameBytes;
    private int _sentOfFirstFrame;
    private bool _isSending;
    private bool _isClosed;

    /// <param name="frame">A frame that the caller owns, or null. The queue releases it, also if it is not sent.</param>
    /// <param name="ticketAt">The ticket's position in the envelope. Without a frame: 0, or <see cref="PieceHeader.BareMark"/>.</param>
    public SendResult Add(ByteString envelope, LentFrame? frame, int ticketAt)
    {
        SendResult result = Enqueue(envelope, frame, ticketAt);
        if (result is SendResult.Dropped or SendResult.Closed) frame?.Release();
        return result;
    }

    /// <summary>Accepts nothing more. True while a thread is still sending.</summary>
    public bool Close()
    {
        lock (_lock)
        {
            _isClosed = true;
            return _isSending;
        }
    }

    /// <summary>For the sending thread, after a write has failed: closes the queue, and releases its frames.</summary>
    public void Abort()
    {
        lock (_lock)
        {
            _isClosed = true;
            ReleaseWritten();
            while (_frames.Count > 0) _frames.Dequeue().Bytes.Release();
        }
    }

    /// <summary>Collects the next write; the previous one must be complete. False if the queue is empty: the caller stops.</summary>
    public bool TryTakeNextWrite(List<ArraySegment<byte>> write)
    {
        write.Clear();
        lock (_lock)
        {
            ReleaseWritten();
            WriteBuilder writing = new(write, _copyBuffer);
            while (writing.HasRoom && _envelopes.TryDequeue(out (ByteString Bytes, int TicketAt) envelope))
            {
                _envelopeBytes -= envelope.Bytes.Length;
                writing.Add(new PieceHeader { Envelope = envelope.Bytes.Length, TicketAt = envelope.TicketAt }, envelope.Bytes);
            }

            for (int left = WriteBytes; left > 0 && writing.HasRoom && _frames.TryPeek(out SideFrame frame);)
            {
                int piece = Math.Min(frame.Bytes.Length - _sentOfFirstFrame, left);
                if (_sentOfFirstFrame > 0) writing.Add(new PieceHeader { Piece = piece }, ByteString.Empty);
                else
                {
                    writing.Add(
                        new PieceHeader
                        {
                            Envelope = frame.Envelope.Length,
                            Frame = frame.Bytes.Length,
                            TicketAt = frame.TicketAt,
                            Piece = piece,
                        },
                        frame.Envelope);
                }

                writing.FlushCopied();
                frame.Bytes.AddTo(write, _sentOfFirstFrame, piece);
                left -= piece;
                _sentOfFirstFrame += piece;
                if (_sentOfFirstFrame < frame.Bytes.Length) continue;
                _written.Add(_frames.Dequeue().Bytes);
                _frameBytes -= frame.Bytes.Length;
                _sentOfFirstFrame = 0;
            }

            writing.FlushCopied();
            _isSending = write.Count > 0;
            return _isSending;
        }
    }

    private SendResult Enqueue(ByteString envelope, LentFrame? frame, int ticketAt)
    {
        lock (_lock)
        {
            if (_isClosed) return SendResult.Closed;
            if (frame is null)
            {
                if (_envelopeBytes > 0 && _envelopeBytes + envelope.Length > limit) return SendResult.Dropped;
                _envelopes.Enqueue((envelope, ticketAt));
                _envelopeBytes += envelope.Length;
            }
            else
            {
                if (_frameBytes > 0 && _frameBytes + frame.Length > limit) return SendResult.Dropped;
                _frames.Enqueue(new SideFrame(envelope, frame, ticketAt));
                _frameBytes += frame.Length;
            }

            if (_isSending) return SendResult.Waits;
            _isSending = true;
            return SendResult.WaitsForSender;
        }
    }

    private void ReleaseWritten()
    {
        foreach (LentFrame frame in _written) frame.Release();
        _written.Clear();
    }

    private readonly record struct SideFrame(ByteString Envelope, LentFrame Bytes, int TicketAt);

    /// <summary>Joins headers and small envelopes into one buffer, and adds large parts between them without a copy.</summary>
    private ref struct WriteBuilder(List<ArraySegment<byte>> write, byte[] copyBuffer)
    {
        private int _start;
        private int _end;

        public readonly bool HasRoom => write.Count < WriteParts && _end + PieceHeader.Bytes + SmallEnvelope <= copyBuffer.Length;

        public void Add(PieceHeader header, ByteString envelope)
        {
            header.Write(copyBuffer.AsSpan(_end));
            _end += PieceHeader.Bytes;
            if (envelope.Length <= SmallEnvelope)
            {
                envelope.Span.CopyTo(copyBuffer.AsSpan(_end));
                _end += envelope.Length;
            }
            else if (MemoryMarshal.TryGetArray(envelope.Memory, out ArraySegment<byte> bytes)) Add(bytes);
            else Add(new ArraySegment<byte>(envelope.ToByteArray()));
        }

        private void Add(ArraySegment<byte> large)
        {
            FlushCopied();
            write.Add(large);
        }

        public void FlushCopied()
        {
            if (_end > _start) write.Add(new ArraySegment<byte>(copyBuffer, _start, _end - _start));
            _start = _end;
        }
    }
}
