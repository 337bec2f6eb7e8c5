using System.Net.Sockets;
using System.Runtime.InteropServices;
using Chronik.Model;

namespace Chronik.Gateway.Network;

/// <summary>
/// Sends directly to the socket, without Kestrel's output pipe. One system call sends several responses from memory. File ranges go from
/// the page cache to the socket with sendfile(2), without a copy through this process.
/// </summary>
/// <remarks>
/// The socket is non-blocking. When it is full, sendfile returns EAGAIN. The next piece of the file is then read into a buffer and sent
/// asynchronously, which waits for room; after that, sendfile is used again. Small ranges are always read into memory: a second system call
/// and packet would cost more than the copy. On a file system without sendfile, all pieces are sent from a buffer.
/// <para>
/// An error of sendfile does not say whether the file or the socket has failed. So the piece goes through the buffer then, too: a failed
/// read is damage, and a failed send is a lost client.
/// </para>
/// </remarks>
internal sealed partial class SocketResponseSender : ResponseSender
{
    private const int PartsPerSendMax = 64;
    private const int SmallRangeBytes = 16 << 10;
    private const int MemoryBytesPerSend = 256 << 10;
    private const int SendFileBytes = 1 << 20;
    private const int BytesPerPump = 8 << 20;
    private const int Eintr = 4;

    private readonly Socket _socket;
    private readonly BufferPool _buffers;
    private readonly Action _requestPump;
    private readonly SocketAsyncEventArgs _args = new(unsafeSuppressExecutionContextFlow: true);
    private readonly Queue<Request> _queue = new();
    private List<ArraySegment<byte>>? _gathered;
    private PooledBuffer? _fileBuffer;
    private int _part; // The index of the next part to send, in the first queued response.
    private int _partSent; // The bytes of that part that were sent, if it is a large one.
    private SendExtent? _extent; // How far the current send reaches. Set when it starts; FinishAsyncSend applies it.
    private volatile bool _sending;

    public SocketResponseSender(Socket socket, BufferPool buffers, Action progress)
    {
        _socket = socket;
        _buffers = buffers;
        _requestPump = progress;
        _args.Completed += (_, _) =>
        {
            _sending = false;
            _requestPump();
        };
    }

    public override bool InFlight => _sending;

    public override void Enqueue(Request response) => _queue.Enqueue(response);

    public override void Pump(List<Request> sent)
    {
        if (_sending) return;
        FinishAsyncSend(sent);
        int budget = BytesPerPump;
        while (_queue.Count > 0)
        {
            if (budget <= 0)
            {
                // Let the actor read its mailbox, also when a client reads large files quickly.
                _requestPump();
                return;
            }

            List<ResponsePart> parts = _queue.Peek().Parts;
            if (_part == parts.Count)
            {
                FinishResponse(sent);
                continue;
            }

            ResponsePart part = parts[_part];

            // Each Send method returns true if its send is still running. The completion of that send requests the next Pump.
            bool pending = IsSmall(part) ? SendSmallParts() : part.File is null ? SendPiece(part, ref budget) : SendFile(part, ref budget);
            if (pending) return;
            FinishAsyncSend(sent);
        }
    }

    public override void Dispose()
    {
        while (_queue.TryDequeue(out Request? unsent)) unsent.Release();
        _args.Dispose();
        _fileBuffer?.Release();
        _fileBuffer = null;
    }

    private static bool IsSmall(ResponsePart part) => part.Length <= (part.File is null ? MemoryBytesPerSend : SmallRangeBytes);

    // Sends the parts of all queued responses together, up to the first large part.
    private bool SendSmallParts()
    {
        _gathered ??= [];
        _gathered.Clear();
        int fileBufferUsed = 0;
        int bytes = 0;
        int wholeResponses = 0;
        int firstPart = _part;
        int nextPart = 0;
        foreach (Request response in _queue)
        {
            int index = firstPart;
            for (; index < response.Parts.Count && _gathered.Count < PartsPerSendMax && bytes < MemoryBytesPerSend; index++)
            {
                ResponsePart part = response.Parts[index];
                if (!IsSmall(part) || (part.File is not null && fileBufferUsed + part.Length > BufferBytes)) break;
                _gathered.Add(part.File is null ? Segment(part.Bytes) : ReadSmall(part, ref fileBufferUsed));
                bytes += part.Length;
            }

            nextPart = index;
            if (index < response.Parts.Count) break;
            wholeResponses++;
            firstPart = 0;
            nextPart = 0;
        }

        _extent = new SendExtent(wholeResponses, nextPart);
        if (_gathered.Count == 1)
        {
            _args.BufferList = null;
            _args.SetBuffer(_gathered[0].Array, _gathered[0].Offset, _gathered[0].Count);
        }
        else
        {
            _args.SetBuffer(null, 0, 0);
            _args.BufferList = _gathered;
        }

        return Send();
    }

    private ArraySegment<byte> ReadSmall(ResponsePart part, ref int used)
    {
        _fileBuffer ??= _buffers.Rent(BufferBytes);
        part.File!.CopyPart(0, _fileBuffer.Span.Slice(used, part.Length));
        ArraySegment<byte> segment = new(_fileBuffer.Array, used, part.Length);
        used += part.Length;
        return segment;
    }

    private bool SendFile(ResponsePart part, ref int budget)
    {
        // One write serves all consumers at the end, whereas each would need its own copy of the tail.
        if (!part.File!.TryMoveToFile()) return SendPiece(part, ref budget);
        while (_partSent < part.Length && budget > 0)
        {
            int wanted = Math.Min(part.Length - _partSent, SendFileBytes);
            long position = part.File.Position + _partSent;
            nint sent = CallSendfile(part, ref position, wanted, out int errno);
            if (sent > 0)
            {
                _partSent += (int)sent;
                budget -= (int)sent;
            }
            else if (errno != Eintr)
            {
                return SendPiece(part, ref budget);
            }
        }

        if (_partSent == part.Length)
        {
            _part++;
            _partSent = 0;
        }

        return false;
    }

    private nint CallSendfile(ResponsePart part, ref long position, int count, out int errno)
    {
        SafeHandle socket = _socket.SafeHandle;
        SafeHandle file = part.File!.Handle!;
        bool socketHeld = false;
        bool fileHeld = false;
        try
        {
            // Without these references, closing the connection meanwhile could give the descriptor to another file.
            socket.DangerousAddRef(ref socketHeld);
            file.DangerousAddRef(ref fileHeld);
            nint sent = sendfile((int)socket.DangerousGetHandle(), (int)file.DangerousGetHandle(), ref position, (nuint)count);
            errno = sent < 0 ? Marshal.GetLastPInvokeError() : 0;
            return sent;
        }
        catch (ObjectDisposedException e)
        {
            throw new IOException("the connection was closed", e);
        }
        finally
        {
            if (fileHeld) file.DangerousRelease();
            if (socketHeld) socket.DangerousRelease();
        }
    }

    // Sends the next piece asynchronously, which waits until the socket has room.
    private bool SendPiece(ResponsePart part, ref int budget)
    {
        int count = Math.Min(part.Length - _partSent, part.File is null ? MemoryBytesPerSend : BufferBytes);
        ArraySegment<byte> piece = part.File is null ? Segment(part.Bytes.Slice(_partSent, count)) : ReadPiece(part.File, count);
        _partSent += count;
        budget -= count;
        bool isLastPiece = _partSent == part.Length;
        if (isLastPiece) _partSent = 0;
        _extent = new SendExtent(Responses: 0, Part: isLastPiece ? _part + 1 : _part);
        _args.BufferList = null;
        _args.SetBuffer(piece.Array, piece.Offset, piece.Count);
        return Send();
    }

    private ArraySegment<byte> ReadPiece(SegmentRecords file, int count)
    {
        _fileBuffer ??= _buffers.Rent(BufferBytes);
        file.CopyPart(_partSent, _fileBuffer.Span[..count]);
        return new ArraySegment<byte>(_fileBuffer.Array, 0, count);
    }

    private bool Send()
    {
        _sending = true;
        try
        {
            if (_socket.SendAsync(_args)) return true;
        }
        catch (ObjectDisposedException e)
        {
            _sending = false;
            throw new IOException("the connection was closed", e);
        }

        _sending = false;
        return false;
    }

    // Advances the queue past the parts that the completed send contained. Does nothing after sendfile, which sets no extent.
    private void FinishAsyncSend(List<Request> sent)
    {
        if (_extent is not { } extent) return;
        _extent = null;
        CompletedSends++;
        if (_args.SocketError != SocketError.Success) throw new IOException($"the client is gone: {_args.SocketError}");
        for (int i = 0; i < extent.Responses; i++) sent.Add(_queue.Dequeue());
        _part = extent.Part;
        if (_queue.Count == 0) ReleaseBuffers();
    }

    private void FinishResponse(List<Request> sent)
    {
        sent.Add(_queue.Dequeue());
        _part = 0;
        _partSent = 0;
        if (_queue.Count == 0) ReleaseBuffers();
    }

    // The arguments of the last send would keep its response in memory while the connection is idle.
    private void ReleaseBuffers()
    {
        _args.BufferList = null;
        _args.SetBuffer(null, 0, 0);
        _gathered?.Clear();
        _fileBuffer?.Release();
        _fileBuffer = null;
    }

    private static ArraySegment<byte> Segment(ReadOnlyMemory<byte> bytes) =>
        MemoryMarshal.TryGetArray(bytes, out ArraySegment<byte> segment) ? segment : new ArraySegment<byte>(bytes.ToArray());

    /// <param name="Responses">How many queued responses the send completes.</param>
    /// <param name="Part">The first part of the next response that is not in this send.</param>
    private readonly record struct SendExtent(int Responses, int Part);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint sendfile(int socket, int file, ref long position, nuint count);
}
