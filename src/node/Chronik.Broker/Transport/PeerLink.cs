using System.Collections.Immutable;
using Akka.Actor;
using Chronik.Broker.Liveness;
using Chronik.Model;

namespace Chronik.Broker.Transport;

/// <summary>The link to one peer: both send lanes, the contact, and which leader announcements each side has heard. Thread-safe.</summary>
/// <remarks>
/// The bulk lane carries entries and chunks of snapshots, and the control lane the rest. The contact is the failure detector's state of
/// the peer. A record that yields, such as a chunk of a snapshot, lets all other messages go first.
/// The send window counts bytes of the bulk lane: <see cref="_bulkAcknowledged"/> ≤ <see cref="SendLane.SentBytes"/>. Announcements count
/// by the number of their change: normally <see cref="HeardByPeer"/> ≤ <see cref="_announced"/> ≤ <see cref="Announcements.LastChange"/>.
/// </remarks>
internal sealed class PeerLink
{
    private const int ChangesAtOnce = 1_000;
    private const int YieldingWindowDivisor = 4; // Records that yield may fill only a quarter of the send window.
    private const int PingsToHear = 5; // An announcement that is still unheard after so many pings is repeated.

    private readonly PeerHub _hub;
    private readonly SendLane _control;
    private readonly SendLane _bulk;
    private readonly Lock _announcing = new();
    private long _bulkReceived;
    private long _bulkAcknowledged;
    private long _acknowledgedAt;
    private long _announced;
    private long _heardByPeer;
    private long _heardFromPeer;
    private long _followed = KafkaOffset.Unknown.Value;
    private int _pingsUnheard;
    private bool _announcesLater;

    public PeerLink(PeerHub hub, PeerContact contact, Guid directory, ICanTell control, ICanTell bulk)
    {
        _hub = hub;
        Contact = contact;
        Directory = directory;
        _control = new SendLane(this, PeerLane.Control, hub.Options.FrameBytes, hub.Time, hub.Buffers) { Peer = control };
        _bulk = new SendLane(this, PeerLane.Bulk, hub.Options.FrameBytes, hub.Time, hub.Buffers) { Peer = bulk };
    }

    public NodeId Node => Contact.Peer;

    /// <summary>Frames from another data directory are not from this peer.</summary>
    public Guid Directory { get; }

    public Func<byte[], bool>? SendBare { get; set; }

    public PeerMeters Meters => _hub.Meters;

    public PeerContact Contact { get; }

    public bool IsAlive => Contact.IsAlive;

    /// <summary>True if no message waits in a lane. Tests in virtual time wait for that before they advance the clock.</summary>
    public bool IsIdle => _control.IsIdle && _bulk.IsIdle;

    /// <summary>The last change of <see cref="Announcements"/> that the peer has heard.</summary>
    public long HeardByPeer => Volatile.Read(ref _heardByPeer);

    /// <summary>The first metadata record that the peer has not applied, by its latest ping.</summary>
    public KafkaOffset Followed => new(Volatile.Read(ref _followed));

    /// <summary>Switches to a new association (Akka.Remote's connection); frames on their way are lost.</summary>
    public void Redirect(ICanTell control, ICanTell bulk)
    {
        _control.Peer = control;
        _bulk.Peer = bulk;
        Volatile.Write(ref _bulkAcknowledged, _bulk.SentBytes);
    }

    /// <summary>Frees the frames that Akka.Remote has not passed to a connection in time: it may have dropped them.</summary>
    public void RevokeLostFrames() => _bulk.Lent.RevokeOlderThan(_hub.Options.Liveness.SilenceTimeout);

    /// <summary>Frees the frames that have not reached a connection, now and later.</summary>
    public void Close() => _bulk.Lent.Close();

    /// <summary>False when the message was dropped: the peer is not heard, or its send window is full.</summary>
    public bool Send(PeerLane lane, in Outgoing message, Urgency urgency = Urgency.Now)
    {
        bool yields = message.Record is { YieldsToOthers: true };
        if (yields) lane = PeerLane.Bulk;
        if (!IsAlive || (lane == PeerLane.Bulk && !HasRoomFor(message.Bytes, yields)))
        {
            if (!yields) Meters.Dropped(); // A message that yields is not counted, because its sender retries.
            return false;
        }

        (lane == PeerLane.Bulk ? _bulk : _control).Add(message, urgency);
        return true;
    }

    /// <summary>Queues the announcements that the peer has not been sent.</summary>
    public void Announce()
    {
        if (!IsAlive) return;
        lock (_announcing)
        {
            while (true)
            {
                ImmutableArray<Announcement> changes = _hub.Announcements.After(_announced, ChangesAtOnce);
                if (changes.IsEmpty) return;
                _control.Add(new Outgoing(default, default, new LeaderChanges(_announced, changes[^1].Change, changes)), Urgency.Soon);
                _announced = changes[^1].Change;
            }
        }
    }

    /// <summary>Gathers the announcements of a few milliseconds in one record.</summary>
    public async Task AnnounceLaterAsync()
    {
        if (Interlocked.Exchange(ref _announcesLater, true)) return;
        await Task.Delay(SendLane.Gathering, _hub.Time).ConfigureAwait(false);
        Volatile.Write(ref _announcesLater, false);
        Announce();
    }

    /// <summary>
    /// Sends a ping. Until the peer is alive, pings go through Akka.Remote, and so show that Raft messages can arrive. Later pings are
    /// bare: they use the same connection, but bypass Akka.Remote's actors.
    /// </summary>
    public void Ping()
    {
        Ping ping = new(Contact.NextPing(_hub.Now), Volatile.Read(ref _heardFromPeer), _hub.Followed)
        {
            Fitness = _hub.Fitness.Of(_hub.Self),
            ClockMs = _hub.Clock?.MachineMs,
            ElectionTimeoutMs = _hub.Options.Timeouts?.OwnMs,
        };
        Outgoing message = new(default, default, ping);
        if (IsAlive && SendBare is { } sendBare && _control.TrySendBeside(message, sendBare)) return;
        _control.Add(message, Urgency.Now);
    }

    public FrameHeader Header(PeerLane lane, long sentBefore) => new()
    {
        Lane = lane,
        Sender = _hub.Self.Value,
        SenderDirectory = _hub.Directory,
        ReceiverDirectory = Directory,
        Cluster = _hub.Cluster,
        SentBefore = sentBefore,
        BulkReceived = Volatile.Read(ref _bulkReceived),
    };

    /// <summary>Records that a frame has arrived from the peer, and applies the acknowledgement in its header.</summary>
    public void OnFrameReceived(in FrameHeader header, int bytes)
    {
        if (header.Lane == PeerLane.Bulk) Volatile.Write(ref _bulkReceived, header.SentBefore + bytes);
        if (header.BulkReceived > Volatile.Read(ref _bulkAcknowledged) && header.BulkReceived <= _bulk.SentBytes)
        {
            Volatile.Write(ref _bulkAcknowledged, header.BulkReceived);
            Volatile.Write(ref _acknowledgedAt, _hub.Now);
        }

        _hub.Detector.OnHeard(Contact, _hub.Now);
    }

    /// <summary>Makes the peer repeat which partitions it leads.</summary>
    public void ForgetLeaders() => Volatile.Write(ref _heardFromPeer, 0);

    /// <summary>Applies a ping of the peer, and sends the announcements that the peer lacks.</summary>
    public void OnPing(Ping ping)
    {
        // This records the peer's election timeout. If it is shorter than ours, our regular pings are too rare for the peer's leases.
        bool needsAnswerNow = _hub.Options.Timeouts?.OnPing(Node, ping.ElectionTimeoutMs) == true;
        bool heedsStall = _hub.Fitness.Of(_hub.Self).HeedsStallOf(ping.Fitness, hasBegun: Contact.IsStalled);
        _hub.Detector.OnPing(Contact, ping.Times, _hub.Now, heedsStall);
        if (needsAnswerNow) Ping();
        Volatile.Write(ref _followed, ping.Followed.Value);
        if (IsAlive) _hub.Fitness.Set(Node, ping.Fitness);
        if (ping.ClockMs is { } clockMs) _hub.Clock?.OnPing(Contact, ping.Times, clockMs);
        lock (_announcing)
        {
            bool peerHasForgotten = ping.Heard < _heardByPeer;
            bool isStalled = ping.Heard < _announced && ping.Heard == _heardByPeer;
            _pingsUnheard = isStalled ? _pingsUnheard + 1 : 0;
            Volatile.Write(ref _heardByPeer, ping.Heard);
            if (peerHasForgotten || _pingsUnheard >= PingsToHear || ping.Heard > _announced)
            {
                // Continue after the last change that the peer has heard.
                _announced = Math.Min(ping.Heard, _hub.Announcements.LastChange);
                _pingsUnheard = 0;
            }
        }

        Announce();
    }

    /// <summary>False when changes between the last heard one and <paramref name="from"/> are missing.</summary>
    public bool HasHeardThrough(long from) => from <= Volatile.Read(ref _heardFromPeer);

    public void MarkHeardThrough(long change)
    {
        if (change > Volatile.Read(ref _heardFromPeer)) Volatile.Write(ref _heardFromPeer, change);
    }

    /// <summary>
    /// Checks the send window: bytes on their way are those sent and not yet confirmed. If no confirmation arrives for the peer's silence
    /// time, the bytes were lost with an association, and the window is opened again.
    /// </summary>
    /// <remarks>
    /// One message may exceed the window, since the largest would otherwise wait until nothing else is on its way. Records that yield must
    /// fit into their part of the window.
    /// </remarks>
    private bool HasRoomFor(int bytes, bool yields)
    {
        long sent = _bulk.SentBytes;
        long inFlight = sent - Volatile.Read(ref _bulkAcknowledged) + _bulk.QueuedBytes;
        if (inFlight == 0)
        {
            Volatile.Write(ref _acknowledgedAt, _hub.Now);
            return true;
        }

        long window = _hub.Options.WindowBytes;
        bool fits = yields ? inFlight + bytes <= window / YieldingWindowDivisor : inFlight < window;
        if (fits) return true;
        if (_hub.Since(Volatile.Read(ref _acknowledgedAt)) <= _hub.Options.Liveness.SilenceTimeout) return false;
        Volatile.Write(ref _bulkAcknowledged, sent);
        Volatile.Write(ref _acknowledgedAt, _hub.Now);
        return true;
    }
}
