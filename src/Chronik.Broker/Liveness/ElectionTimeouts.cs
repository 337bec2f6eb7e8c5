using System.Collections.Concurrent;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Broker.Liveness;

/// <summary>
/// The election timeouts that the peers name in their pings. A voter's promise to a leader must last that leader's timeout, also across a
/// restart (<see cref="LivenessOptions"/>). Thread-safe.
/// </summary>
internal sealed class ElectionTimeouts
{
    private readonly ConcurrentDictionary<NodeId, long> _peers = new(); // A lost peer stays: its leases may still run.
    private readonly Lock _lock = new();
    private readonly ElectionTimeoutFile _file;
    private readonly TimeProvider _time;
    private readonly Action<string> _log;
    private readonly long _startedAt;
    private readonly long _formerMs; // The longest one that the process before this one knew.
    private long _longestMs;
    private long _storedMs;
    private bool _hasFailed;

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
        _formerMs = _storedMs;
    }

    public long OwnMs { get; }

    /// <summary>The longest known timeout. That of the former process counts until its promises have run out.</summary>
    private long LongestMs => Math.Max(Volatile.Read(ref _longestMs), HasFormerPromises ? _formerMs : 0);

    private bool HasFormerPromises => _time.GetElapsedTime(_startedAt).TotalMilliseconds < _formerMs;

    /// <inheritdoc cref="Replication.INodes.TimeoutRatio"/>
    public int RatioOf(NodeId node)
    {
        long ms = _peers.TryGetValue(node, out long named) ? named : LongestMs;
        return (int)Math.Ceiling((double)ms / OwnMs);
    }

    /// <summary>True if the ping must be answered at once: this node's own pings are too rare for the peer's leases.</summary>
    /// <param name="named">Null from an older release, which is taken to have this node's timeout.</param>
    public bool Pinged(NodeId peer, long? named)
    {
        long ms = named ?? OwnMs;
        if (_peers.GetValueOrDefault(peer) != ms) Note(peer, ms);
        if (LongestMs != Volatile.Read(ref _storedMs)) Store();
        return ms < OwnMs;
    }

    private void Note(NodeId peer, long ms)
    {
        lock (_lock)
        {
            _peers[peer] = ms;
            Volatile.Write(ref _longestMs, Math.Max(OwnMs, _peers.Values.Max()));
        }

        if (ms != OwnMs) _log($"chronik.raft.election-timeout is {ms} ms on node {peer}, and {OwnMs} ms here. Failovers take the longer");
    }

    /// <summary>After a failure, the next ping tries again.</summary>
    private void Store()
    {
        lock (_lock)
        {
            long ms = LongestMs;
            if (ms == _storedMs) return;
            bool isStored = _file.TryWrite(ms);
            if (isStored) Volatile.Write(ref _storedMs, ms);
            else if (!_hasFailed) _log($"the longest election timeout cannot be stored. Wait {ms} ms between a stop and the next start");
            _hasFailed = !isStored;
        }
    }
}
