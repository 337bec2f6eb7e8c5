using Chronik.Model;

namespace Chronik.Broker.Liveness;

/// <summary>
/// A node's time of day: the machine's clock, unless that is far from the time on which most nodes agree. Timestamps and timers are the
/// machine's. Thread-safe.
/// </summary>
/// <remarks>
/// Each clock is kept as its origin: the time of day that it shows at this machine's timestamp 0. Timestamps never jump, so the agreed
/// origin stays right when the machine's clock is set, and not a single reading shows the jump. docs/decisions/clocks.md has the rules.
/// </remarks>
internal sealed class ClusterClock(TimeProvider machine) : TimeProvider
{
    /// <summary>Clocks agree if they differ by no more than this.</summary>
    public const long ToleranceMs = 60_000;

    private const long JitterMs = 1_000; // The agreed time ignores smaller changes, or each late ping would set it back.
    private const long NoOrigin = long.MinValue;

    private readonly Lock _lock = new();
    private readonly Dictionary<NodeId, long> _peerOrigins = []; // The origins of the nodes in contact.
    private long _agreedOrigin = NoOrigin;

    public TimeProvider Machine => machine;

    /// <summary>True if the cluster has no other live node, so that this one need not wait for a second clock.</summary>
    public Func<bool> IsAlone { get; set; } = () => false;

    public override long TimestampFrequency => machine.TimestampFrequency;

    /// <summary>The machine's own time, which the pings carry.</summary>
    public long MachineMs => machine.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>True once most nodes have agreed on the time.</summary>
    public bool IsAgreed => Volatile.Read(ref _agreedOrigin) != NoOrigin;

    /// <summary>
    /// The time by which things expire or become due. Until most nodes agree, it is the earliest of their clocks, and 0 while this node has
    /// heard no other.
    /// </summary>
    public long ExpiryMs
    {
        get
        {
            if (IsAgreed) return GetUtcNow().ToUnixTimeMilliseconds();
            lock (_lock)
            {
                if (_peerOrigins.Count == 0 && !IsAlone()) return 0;
                return _peerOrigins.Values.Select(origin => origin + ElapsedMs).Append(MachineMs).Min();
            }
        }
    }

    /// <summary>How far the machine's clock is ahead of most nodes. Without a majority: ahead of the most distant one.</summary>
    public TimeSpan Offset
    {
        get
        {
            lock (_lock)
            {
                long own = MachineMs - ElapsedMs;
                long other = FindMajorityOrigin(own) ?? MostDistantOrigin(own);
                return TimeSpan.FromMilliseconds(own - other);
            }
        }
    }

    /// <summary>True while no time is agreed, and the machine's clock may be far ahead or behind.</summary>
    public bool IsDisputed => !IsAgreed && (ExpiryMs == 0 || Offset.Duration().TotalMilliseconds > ToleranceMs);

    private long ElapsedMs => (long)machine.GetElapsedTime(0).TotalMilliseconds;

    public static bool AreClose(long oneMs, long otherMs) => Math.Abs(oneMs - otherMs) <= ToleranceMs;

    /// <summary>The <see cref="ExpiryMs"/> of any clock. The nodes of a test may share one, which they do not compare.</summary>
    public static long ExpiryMsOf(TimeProvider time) => (time as ClusterClock)?.ExpiryMs ?? time.GetUtcNow().ToUnixTimeMilliseconds();

    public override long GetTimestamp() => machine.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        machine.CreateTimer(callback, state, dueTime, period);

    public override DateTimeOffset GetUtcNow()
    {
        DateTimeOffset own = machine.GetUtcNow();
        long agreed = Volatile.Read(ref _agreedOrigin);
        if (agreed == NoOrigin) return own;
        long agreedMs = agreed + ElapsedMs;
        return AreClose(own.ToUnixTimeMilliseconds(), agreedMs) ? own : DateTimeOffset.FromUnixTimeMilliseconds(agreedMs);
    }

    /// <summary>Takes the time from a peer's ping.</summary>
    public void OnPing(PeerContact contact, PingTimes ping, long clockMs)
    {
        // Ignore a ping that may be old, as after a pause of this process: the peer's clock would seem to be behind.
        // Echo is when this node sent the last ping that the peer had received (0: none), so the peer's ping is no older than that.
        if (ping.Echo == 0 || machine.GetElapsedTime(ping.Echo).Duration().TotalMilliseconds > ToleranceMs / 2) return;
        lock (_lock)
        {
            if (!contact.IsAlive) return;
            _peerOrigins[contact.Peer] = clockMs - ElapsedMs;
            if (FindMajorityOrigin(MachineMs - ElapsedMs) is not { } origin) return;
            if (!IsAgreed || Math.Abs(origin - _agreedOrigin) > JitterMs) Volatile.Write(ref _agreedOrigin, origin);
        }
    }

    public void OnPeerLost(NodeId peer)
    {
        lock (_lock) _peerOrigins.Remove(peer);
    }

    private long MostDistantOrigin(long own) =>
        _peerOrigins.Values.Append(IsAgreed ? _agreedOrigin : own).MaxBy(origin => Math.Abs(own - origin));

    /// <summary>The median of the known clocks, if most of them are close to it, and at least two.</summary>
    private long? FindMajorityOrigin(long own)
    {
        int known = 0;
        Span<long> origins = stackalloc long[_peerOrigins.Count + 1];
        origins[known++] = own;
        foreach (long origin in _peerOrigins.Values) origins[known++] = origin;
        origins.Sort();
        long median = origins[(known - 1) / 2];
        int closeClocks = 0;
        foreach (long origin in origins)
            if (AreClose(origin, median)) closeClocks++;
        return closeClocks > Math.Max(1, known / 2) ? median : null;
    }
}
