using System.Runtime.InteropServices;
using Akka.Actor;
using Chronik.Broker.Threads;
using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Broker.Transport;

/// <summary>A message that waits for a frame. Its payloads are retained meanwhile.</summary>
/// <param name="Group">The group of a Raft message.</param>
/// <param name="Message">A Raft message, unless there is a <paramref name="Record"/>.</param>
/// <param name="Record">Another record, or null.</param>
internal readonly record struct Outgoing(PartitionId Group, RaftMessage Message, IPeerRecord? Record)
{
    /// <summary>Size in the frame, with the record's header.</summary>
    public int Bytes => FrameFormat.RecordHeaderBytes + (Record?.Bytes ?? RaftMessageCodec.Bytes(Message));

    /// <summary>The part of <see cref="Bytes"/> that a <see cref="LentFrame"/> does not copy.</summary>
    public int BorrowedBytes
    {
        get
        {
            int bytes = Record is null ? 0 : BorrowedOf(Record.Payload);
            if (Message.Entries is not { } entries) return bytes;
            for (int i = 0; i < entries.Count; i++) bytes += BorrowedOf(entries[i].Payload);
            return bytes;
        }
    }

    public void Retain()
    {
        Record?.Payload.Retain();
        if (Message.Entries is not { } entries) return;
        for (int i = 0; i < entries.Count; i++) entries[i].Payload.Retain();
    }

    public void Release()
    {
        Record?.Payload.Release();
        if (Message.Entries is not { } entries) return;
        for (int i = 0; i < entries.Count; i++) entries[i].Payload.Release();
    }

    public void Write(ref FrameWriter writer)
    {
        int bytes = Bytes - FrameFormat.RecordHeaderBytes;
        writer.Record(Record?.Kind ?? FrameRecord.Raft, bytes);
        int before = writer.Written;
        if (Record is null) RaftMessageCodec.Write(ref writer, Group, Message);
        else Record.Write(ref writer);
        Invariant.Require(writer.Written - before == bytes);
    }

    private static int BorrowedOf(in BufferSlice payload) => LentFrame.Borrows(payload) ? payload.Length : 0;
}

/// <summary>How long a message may wait for others to share its frame.</summary>
internal enum Urgency
{
    Now,

    /// <summary>Until the actors that are about to run have added their messages.</summary>
    Soon,

    /// <summary>A few milliseconds.</summary>
    Later,
}

/// <summary>
/// One lane to a peer. The thread that adds the first message sends it at once, together with the messages that other threads add
/// meanwhile. So a frame holds everything that gathered while the previous one was made. Less urgent messages are left to the
/// <see cref="ActorThreads"/> or to a timer. Thread-safe.
/// </summary>
/// <remarks>
/// A lane is an ordered stream of frames, and a frame packs several messages. A frame of the bulk lane is lent: it refers to pooled
/// buffers, which stay retained until a connection has sent the frame or the frame is revoked.
/// </remarks>
internal sealed class SendLane(PeerLink link, PeerLane lane, int frameBytes, TimeProvider time, BufferPool buffers) : IThreadPoolWorkItem
{
    private const int RoundsAtOnce = 8; // How often one thread takes waiting messages before it leaves the rest to the ActorThreads.

    /// <summary>The wait of <see cref="Urgency.Later"/>.</summary>
    public static readonly TimeSpan Gathering = TimeSpan.FromMilliseconds(5);

    private readonly Lock _lock = new();
    private List<Outgoing> _queue = [];
    private List<Outgoing> _taken = []; // The messages that are being sent. Only the sending thread uses this list.
    private readonly Queue<Outgoing> _yielding = new(); // Sent one at a time, when no other message waits.
    private readonly List<Loan> _loans = []; // Of the frame that is being made.
    private long _queuedBytes;
    private long _yieldingBytes;
    private long _sentBytes;
    private bool _sending;
    private bool _scheduled;
    private bool _isTimerRunning;

    public required ICanTell Peer { get; set; }

    public LentFrames Lent { get; } = new(time);

    public long SentBytes => Volatile.Read(ref _sentBytes);

    public long QueuedBytes => Volatile.Read(ref _queuedBytes) + Volatile.Read(ref _yieldingBytes);

    /// <summary>True if all messages have been passed to <see cref="Peer"/>.</summary>
    public bool IsIdle
    {
        get
        {
            lock (_lock) return !_sending && _queue.Count == 0 && _yielding.Count == 0;
        }
    }

    public void Add(in Outgoing message, Urgency urgency)
    {
        message.Retain();
        lock (_lock)
        {
            if (message.Record is { YieldsToOthers: true })
            {
                _yielding.Enqueue(message);
                _yieldingBytes += message.Bytes;
            }
            else
            {
                _queue.Add(message);
                _queuedBytes += message.Bytes;
            }

            if (_sending) return;
            if (urgency == Urgency.Soon) Schedule();
            if (urgency == Urgency.Later && !_isTimerRunning) _ = ScheduleLaterAsync();
            if (urgency != Urgency.Now) return;
            _sending = true;
        }

        Send();
    }

    /// <summary>Sends one message in a frame of its own, through <paramref name="send"/>. It may overtake the lane's messages.</summary>
    public bool TrySendBeside(in Outgoing message, Func<byte[], bool> send)
    {
        byte[] frame = FrameOf([message], FrameFormat.HeaderBytes + message.Bytes);
        if (!send(frame)) return false;
        link.Meters.Sent(lane, frame.Length);
        return true;
    }

    void IThreadPoolWorkItem.Execute()
    {
        lock (_lock)
        {
            _scheduled = false;
            if (_sending) return;
            _sending = true;
        }

        Send();
    }

    private async Task ScheduleLaterAsync()
    {
        _isTimerRunning = true;
        await Task.Delay(Gathering, time).ConfigureAwait(false);
        lock (_lock)
        {
            _isTimerRunning = false;
            if (_queue.Count > 0) Schedule();
        }
    }

    private void Schedule()
    {
        if (_scheduled) return;
        _scheduled = true;
        ActorThreads.Queue(this);
    }

    private void Send()
    {
        for (int round = 0; ; round++)
        {
            lock (_lock)
            {
                bool isEmpty = _queue.Count == 0 && _yielding.Count == 0;
                if (isEmpty || round == RoundsAtOnce)
                {
                    _sending = false;
                    if (!isEmpty) Schedule();
                    return;
                }

                if (_queue.Count > 0)
                {
                    (_queue, _taken) = (_taken, _queue);
                    _queuedBytes = 0;
                }
                else
                {
                    Outgoing next = _yielding.Dequeue();
                    _yieldingBytes -= next.Bytes;
                    _taken.Add(next);
                }
            }

            try
            {
                SendTaken();
            }
            catch (Exception)
            {
                // Messages may be lost. But this loop must continue: while _sending is true, no other thread sends.
                foreach (Outgoing message in _taken) link.Meters.Dropped();
            }
            finally
            {
                foreach (Outgoing message in _taken) message.Release();
                _taken.Clear();
            }
        }
    }

    private void SendTaken()
    {
        for (int first = 0; first < _taken.Count;)
        {
            int bytes = FrameFormat.HeaderBytes + _taken[first].Bytes;
            int end = first + 1;
            while (end < _taken.Count && bytes + _taken[end].Bytes <= frameBytes)
            {
                bytes += _taken[end].Bytes;
                end++;
            }

            ReadOnlySpan<Outgoing> messages = CollectionsMarshal.AsSpan(_taken)[first..end];
            object frame = lane == PeerLane.Bulk ? Lend(messages, bytes) : new PeerFrame(FrameOf(messages, bytes));
            first = end;
            Volatile.Write(ref _sentBytes, _sentBytes + bytes);
            Peer.Tell(frame, ActorRefs.NoSender);
            link.Meters.Sent(lane, bytes);
        }
    }

    private LentFrame Lend(ReadOnlySpan<Outgoing> messages, int bytes)
    {
        LentFrame frame = LentFrame.Of(messages, bytes, link.Header(lane, SentBytes), buffers, _loans);
        Lent.Add(frame);
        return frame;
    }

    private byte[] FrameOf(ReadOnlySpan<Outgoing> messages, int bytes)
    {
        byte[] frame = GC.AllocateUninitializedArray<byte>(bytes);
        FrameWriter writer = new(frame.AsSpan(FrameFormat.HeaderBytes));
        foreach (ref readonly Outgoing message in messages) message.Write(ref writer);
        FrameFormat.Seal(frame, link.Header(lane, SentBytes));
        return frame;
    }
}
