using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace Chronik.Broker.Transport;

/// <param name="Limit">The largest envelope or frame, and also how many bytes of envelopes, and of frames, may be queued.</param>
/// <param name="Bare">Receives the bare frames.</param>
/// <param name="Buffers">For the frames that arrive.</param>
internal sealed record ConnectionSetup(long Limit, BareFrames Bare, FrameBuffers Buffers);

/// <summary>A connection to another node, after both greetings. Akka.Remote sends and receives through it.</summary>
/// <remarks>
/// An envelope is a serialized message of Akka.Remote. A frame holds Raft messages or pings. A frame may travel beside an envelope, which
/// then holds only a placeholder, the ticket (<c>SideFrames</c>). A bare frame has no envelope.
/// </remarks>
internal sealed class PeerConnection : AssociationHandle, IThreadPoolWorkItem
{
    // The reading thread may serve other sockets, too. A peer that never pauses must not delay the pings on those sockets.
    private const int ReadsInRow = 4;

    private static readonly TimeSpan ClosingTime = TimeSpan.FromSeconds(5);

    private readonly PeerSocket _socket;
    private readonly SendQueue _queue;
    private readonly long _limit;
    private readonly BareFrames _bare;
    private readonly FrameBuffers _buffers;
    private readonly Action _tooLarge;
    private readonly Action<PeerConnection, Exception?> _ended;
    private readonly List<ArraySegment<byte>> _write = [];
    private readonly TaskCompletionSource _sent = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _isClosing;

    /// <param name="local">This node.</param>
    /// <param name="remote">The other node.</param>
    /// <param name="socket">The connection; this object disposes it.</param>
    /// <param name="setup">The same for all connections of this node.</param>
    /// <param name="tooLarge">Called for each received envelope or frame above the limit; it is dropped.</param>
    /// <param name="ended">Called once when the connection has ended, with the error if there was one.</param>
    public PeerConnection(
        Address local, Address remote, PeerSocket socket, ConnectionSetup setup, Action tooLarge, Action<PeerConnection, Exception?> ended)
        : base(local, remote)
    {
        _socket = socket;
        _limit = setup.Limit;
        _queue = new SendQueue(setup.Limit);
        _bare = setup.Bare;
        _buffers = setup.Buffers;
        _tooLarge = tooLarge;
        _ended = ended;
        ReadHandlerSource.Task.ContinueWith(
            ready => ReadAsync(ready.Result), CancellationToken.None, TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default);
    }

    /// <summary>Completes when everything written has been sent.</summary>
    public Task Sent => _sent.Task;

    /// <summary>
    /// Queues an envelope, or drops it when the queue is full. Returns false only when the connection is closed: otherwise Akka.Remote
    /// would keep the message in a buffer without a limit.
    /// </summary>
    public override bool Write(ByteString payload)
    {
        LentFrame? frame = SideFrames.Take(payload, out int ticketAt);
        return Add(payload, frame, frame is null ? 0 : ticketAt);
    }

    /// <summary>Queues a frame without an envelope. False when the connection is closed.</summary>
    public bool WriteBare(byte[] frame) => Add(UnsafeByteOperations.UnsafeWrap(frame), frame: null, ticketAt: PieceHeader.BareMark);

    /// <summary>Closes the connection after the queue is empty, or after 5 s.</summary>
    [Obsolete("Akka.Remote calls the overload that says why.")]
    public override void Disassociate()
    {
        if (Interlocked.Exchange(ref _isClosing, 1) != 0) return;
        bool isStillSending = _queue.Close();
        if (!isStillSending) Finish();
        _ = Task.Delay(ClosingTime).ContinueWith(_ => _socket.Dispose(), TaskScheduler.Default);
    }

    void IThreadPoolWorkItem.Execute() => _ = SendAsync();

    private bool Add(ByteString envelope, LentFrame? frame, int ticketAt)
    {
        SendResult result = _queue.Add(envelope, frame, ticketAt);
        if (result == SendResult.WaitsForSender) SameThreadExecutor.Queue(this);
        return result != SendResult.Closed;
    }

    private async Task SendAsync()
    {
        try
        {
            while (_queue.TryTakeNextWrite(_write)) await _socket.SendAsync(_write).ConfigureAwait(false);
            if (Volatile.Read(ref _isClosing) != 0) Finish();
        }
        catch (Exception)
        {
            _queue.Abort();
            _socket.Dispose(); // The reading side reports the error.
            _sent.TrySetResult();
        }
    }

    private void Finish()
    {
        _socket.EndSending();
        _sent.TrySetResult();
    }

    private async Task ReadAsync(IHandleEventListener listener)
    {
        Exception? failure = null;
        ArrivedFrames arrived = SideFrames.Open();
        try
        {
            using PieceReader pieces =
                new(_limit, _buffers.Rent, arrived, envelope => listener.Notify(new InboundPayload(envelope)), _bare.Receive, _tooLarge);
            int readsWithoutWait = 0;
            while (true)
            {
                ValueTask<int> receiving = _socket.ReceiveAsync(pieces.Free);
                readsWithoutWait = receiving.IsCompleted ? readsWithoutWait + 1 : 0;
                int received = await receiving.ConfigureAwait(false);
                if (received <= 0) break;
                SameThreadExecutor.Run((pieces, received), static state => state.pieces.Received(state.received));
                if (readsWithoutWait >= ReadsInRow) await Task.Yield();
            }
        }
        catch (Exception e)
        {
            failure = e;
        }

        _queue.Close();
        _socket.Dispose();
        SideFrames.Close(arrived);
        _ended(this, failure);
        listener.Notify(new Disassociated(DisassociateInfo.Unknown));
    }
}
