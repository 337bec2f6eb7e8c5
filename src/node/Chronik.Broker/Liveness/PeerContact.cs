using Chronik.Model;

namespace Chronik.Broker.Liveness;

internal enum ContactChange
{
    None,

    Found,

    /// <summary>They no longer hear each other, in at least one direction.</summary>
    Lost,

    /// <summary>They hear each other, but the peer had lost this node in between.</summary>
    Renewed,
}

/// <summary>What a ping says about the contact.</summary>
/// <param name="SentAt">The time of sending by the sender's clock, which means nothing to other nodes.</param>
/// <param name="Echo">The <paramref name="SentAt"/> of the receiver's latest ping; 0 if none has arrived.</param>
/// <param name="Number">The sender's contact number; 0 if it does not hear the receiver.</param>
internal readonly record struct PingTimes(long SentAt, long Echo, long Number);

/// <summary>
/// The <see cref="FailureDetector"/>'s state of one peer: whether the nodes hear each other, and since when without a break. Thread-safe.
/// Times are timestamps of this node's clock.
/// </summary>
/// <remarks>
/// Each side gives the contact a number and sends it with its pings. The number changes whenever the side's groups were told that the other
/// node is lost; it is 0 while the side hears nothing. Pings may be lost, late or duplicated. A confirmation of the peer counts only
/// together with the number that came with it, and only if that number is older than the lease that relies on it.
/// </remarks>
internal sealed class PeerContact(NodeId peer, long number, SilenceLimit limit)
{
    private readonly Lock _lock = new();
    private long _heardAt; // 0: nothing has arrived on this connection.
    private bool _hearsPeer;
    private bool _isHeardByPeer;
    private bool _isAlive;
    private bool _isStalled;
    private long _stalledAt;
    private long _doubtedAt; // When the followers of a stalled peer's leaders last heard of the stall.
    private long _ownNumber = number;
    private long _theirNumber;
    private long _theirNumberSince; // When that number first arrived.
    private long _latestPingSentAt; // When the peer sent it, by the peer's clock.
    private long _latestPingArrivedAt; // When it arrived here.
    private long _confirmedAt; // When this node sent the latest ping that the peer confirmed.

    public NodeId Peer => peer;

    public bool IsAlive => Volatile.Read(ref _isAlive);

    /// <summary>True while the peer is alive, and says that its replicas may not answer.</summary>
    public bool IsStalled => Volatile.Read(ref _isStalled);

    /// <inheritdoc cref="FailureDetector.StalledSince"/>
    public long? StalledSince
    {
        get { lock (_lock) return _isStalled ? _stalledAt : null; }
    }

    /// <inheritdoc cref="FailureDetector.ConfirmedAt"/>
    public long ConfirmedAt(long since)
    {
        lock (_lock) return _isAlive && _theirNumber != 0 && _theirNumberSince <= since ? _confirmedAt : 0;
    }

    public PingTimes NextPing(long now)
    {
        lock (_lock) return new PingTimes(now, _latestPingSentAt, _hearsPeer ? _ownNumber : 0);
    }

    /// <summary>Records that something has arrived from the peer. Returns true if that ends a silence.</summary>
    public bool OnHeard(long now)
    {
        NoteSignOfLife(now);
        if (Volatile.Read(ref _hearsPeer)) return false;
        lock (_lock)
        {
            bool isNew = !_hearsPeer;
            _hearsPeer = true;
            return isNew;
        }
    }

    /// <summary>Records a Raft message of the peer, which proves that the peer hears this node.</summary>
    public ContactChange OnRaftMessage()
    {
        if (IsAlive) return ContactChange.None;
        lock (_lock)
        {
            _isHeardByPeer = true;
            return UpdateIsAlive();
        }
    }

    public ContactChange OnPing(PingTimes ping, long now)
    {
        (long sentAt, long echo, long number) = ping;
        lock (_lock)
        {
            if (sentAt < _latestPingSentAt) return ContactChange.None; // An older ping that was delayed.
            _latestPingSentAt = sentAt;
            _latestPingArrivedAt = now;
            if (echo > _confirmedAt && echo <= now) _confirmedAt = echo;

            // A new number ends the leases of this node's sleeping leaders. So this ping must also report a change, which wakes them.
            bool hasNewNumber = number != _theirNumber && _theirNumber != 0;
            if (number != _theirNumber) _theirNumberSince = now;
            _theirNumber = number;
            _isHeardByPeer = number != 0;
            ContactChange change = UpdateIsAlive();
            return change == ContactChange.None && hasNewNumber && _isAlive ? ContactChange.Renewed : change;
        }
    }

    /// <summary>Call after <see cref="OnPing"/>. True if that ping begins or ends a stall.</summary>
    public bool TryChangeStall(PingTimes ping, bool isStalled, long now)
    {
        lock (_lock)
        {
            if (!_isAlive || ping.SentAt != _latestPingSentAt || isStalled == _isStalled) return false;
            Volatile.Write(ref _isStalled, isStalled);
            _stalledAt = _doubtedAt = now;

            // Followers are about to leave the peer's sleeping leaders, so pings must first stop renewing their leases.
            if (isStalled) _ownNumber++;
            return true;
        }
    }

    /// <summary>True once in each interval while the peer is stalled.</summary>
    public bool TakeDoubt(long now, long interval)
    {
        if (!IsStalled) return false;
        lock (_lock)
        {
            if (now - _doubtedAt < interval) return false;
            _doubtedAt = now;
            return true;
        }
    }

    /// <inheritdoc cref="FailureDetector.IsResponsive"/>
    /// <remarks>The limit is PauseFactor times the peer's recent pause, so the division gives the length of that pause.</remarks>
    public bool IsResponsive(long now) =>
        IsAlive && !IsStalled && Volatile.Read(ref _heardAt) >= now - (limit.At(now) / LivenessOptions.PauseFactor);

    /// <summary>Ends the contact if the peer has been silent for too long.</summary>
    public ContactChange EndIfSilent(long now)
    {
        long cutoff = now - limit.At(now);
        lock (_lock)
        {
            if (_latestPingArrivedAt <= cutoff) _latestPingSentAt = 0; // After a restart of its machine, the peer's clock may start lower.
            return _heardAt > cutoff ? ContactChange.None : Forget();
        }
    }

    /// <summary>Ends the contact, because the connection has ended.</summary>
    public ContactChange End()
    {
        lock (_lock)
        {
            _heardAt = 0;
            return Forget();
        }
    }

    /// <summary>Call after this process stood still: the silence may have been its own.</summary>
    public void ExcuseSilence(long now) => NoteSignOfLife(now);

    /// <summary>Starts a new contact number, so that earlier pings no longer support the peer's lease.</summary>
    public void Break()
    {
        lock (_lock) _ownNumber++;
    }

    private void NoteSignOfLife(long now)
    {
        long before = Interlocked.Exchange(ref _heardAt, now);
        if (before != 0) limit.Paused(now - before, now);
    }

    private ContactChange Forget()
    {
        _hearsPeer = false;
        _isHeardByPeer = false;
        _latestPingSentAt = 0;
        return UpdateIsAlive();
    }

    private ContactChange UpdateIsAlive()
    {
        bool isAlive = _hearsPeer && _isHeardByPeer;
        if (isAlive == _isAlive) return ContactChange.None;
        Volatile.Write(ref _isAlive, isAlive);
        Volatile.Write(ref _isStalled, false);
        if (!isAlive) _ownNumber++;
        return isAlive ? ContactChange.Found : ContactChange.Lost;
    }
}
