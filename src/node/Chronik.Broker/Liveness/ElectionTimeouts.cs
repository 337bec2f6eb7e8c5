using System.Collections.Concurrent;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Broker.Liveness;

/// <summary>
/// The election timeouts that the peers name in their pings. A voter that hears from a leader promises to elect no other for that leader's
/// timeout (<see cref="LivenessOptions"/>). The promise must survive a restart, so a file keeps the longest timeout. Thread-safe.
/// </summary>
internal sealed class ElectionTimeouts
{
    private readonly ConcurrentDictionary<NodeId, long> _peerTimeoutsMs = new(); // A lost peer stays: its leases may still run.
    private readonly Lock _lock = new();
    private readonly ElectionTimeoutFile _file;
    private readonly TimeProvider _time;
    private readonly Action<string> _log;
    private readonly long _startedAt;
    private readonly long _beforeRestartMs; // The longest timeout that this node knew before its restart.
    private long _longestMs;
    private long _storedMs;
    private bool _hasLoggedFailure;

    /// <param name="usual">A cluster with this timeout needs no file.</param>
    public ElectionTimeouts(TimeSpan own, TimeSpan usual, ElectionTimeoutFile file, TimeProvider time, Action<string> log)
    {
        _file = file;
        _time = time;
        _log = log;
        _startedAt = time.GetTimestamp();
        OwnMs = (long)Math.Ceiling(own.TotalMilliseconds);
        _longestMs = OwnMs;
        _storedMs = file.ReadMs() ?? (long)usual.TotalMilliseconds;
        _beforeRestartMs = _storedMs;
    }

    public long OwnMs { get; }

    /// <summary>The longest known timeout. That of the former process counts until its promises have run out.</summary>
    private long LongestMs => Math.Max(Volatile.Read(ref _longestMs), HasPromisesFromBeforeRestart ? _beforeRestartMs : 0);

    private bool HasPromisesFromBeforeRestart => _time.GetElapsedTime(_startedAt).TotalMilliseconds < _beforeRestartMs;

    /// <inheritdoc cref="Replication.INodes.TimeoutRatio"/>
    public int RatioOf(NodeId node)
    {
        long ms = _peerTimeoutsMs.TryGetValue(node, out long named) ? named : LongestMs;
        return (int)Math.Ceiling((double)ms / OwnMs);
    }

    /// <summary>
    /// Records the peer's timeout, and updates the file if necessary. Returns true if the ping must be answered at once: the peer's timeout
    /// is shorter, so this node's own pings are too rare to renew the peer's leases.
    /// </summary>
    /// <param name="named">Null if the ping names no valid one. Then this node's timeout counts.</param>
    public bool OnPing(NodeId peer, long? named)
    {
        long ms = named ?? OwnMs;
        if (_peerTimeoutsMs.GetValueOrDefault(peer) != ms) SetPeerTimeout(peer, ms);
        if (LongestMs != Volatile.Read(ref _storedMs)) StoreLongest();
        return ms < OwnMs;
    }

    private void SetPeerTimeout(NodeId peer, long ms)
    {
        lock (_lock)
        {
            _peerTimeoutsMs[peer] = ms;
            Volatile.Write(ref _longestMs, Math.Max(OwnMs, _peerTimeoutsMs.Values.Max()));
        }

        if (ms != OwnMs) _log($"chronik.raft.election-timeout is {ms} ms on node {peer}, and {OwnMs} ms here. Failovers take the longer");
    }

    /// <summary>After a failure, the next ping tries again.</summary>
    private void StoreLongest()
    {
        lock (_lock)
        {
            long ms = LongestMs;
            if (ms == _storedMs) return;
            bool isStored = _file.TryWrite(ms);
            if (isStored) Volatile.Write(ref _storedMs, ms);
            else if (!_hasLoggedFailure)
                _log($"the longest election timeout cannot be stored. Wait {ms} ms between a stop and the next start");
            _hasLoggedFailure = !isStored;
        }
    }
}
