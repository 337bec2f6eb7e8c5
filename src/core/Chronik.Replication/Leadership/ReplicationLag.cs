using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>
/// Measures on a leader how long its followers take to make proposed entries durable. Remembers when each step was taken, until every
/// follower has confirmed it or 1,024 newer steps have replaced it.
/// </summary>
internal sealed class ReplicationLag(IReplicaMeters meters, TimeProvider time)
{
    private const int StepsRemembered = 1024;

    private readonly Dictionary<NodeId, long> _confirmed = []; // Per follower: the number of the first step that it has not confirmed.
    private (LogIndex Last, long TakenAt)[] _steps = []; // A ring. It grows only while a follower is behind: at full size it has 16 KiB.
    private long _first; // The number of the oldest step in the ring.
    private long _next;

    public void Begin()
    {
        _confirmed.Clear();
        _first = 0;
        _next = 0;
    }

    /// <summary>Notes when the entries up to the core's last one were taken, as a timestamp of the clock.</summary>
    public void Proposed(RaftCore core, long takenAt)
    {
        if (IsFull) ForgetConfirmed(core);
        if (IsFull && _steps.Length < StepsRemembered) Grow();
        if (IsFull) _first++;
        _steps[_next++ % _steps.Length] = (core.LastIndex, takenAt);
    }

    public void Confirmed(RaftCore core, NodeId follower)
    {
        if (_next == 0 || !core.TryGetProgress(follower, out PeerProgress progress)) return;
        long at = Math.Max(_confirmed.GetValueOrDefault(follower), _first);
        for (; at < _next && _steps[at % _steps.Length].Last <= progress.Match; at++)
            meters.ReplicatedAfter(time.GetElapsedTime(_steps[at % _steps.Length].TakenAt));
        _confirmed[follower] = at;
    }

    private bool IsFull => _next - _first == _steps.Length;

    private void ForgetConfirmed(RaftCore core)
    {
        long needed = _next;
        foreach (NodeId member in core.Membership.All)
        {
            if (core.TryGetProgress(member, out _)) needed = Math.Min(needed, _confirmed.GetValueOrDefault(member));
        }

        _first = Math.Max(_first, needed);
    }

    private void Grow()
    {
        (LogIndex, long)[] grown = new (LogIndex, long)[Math.Max(4, 4 * _steps.Length)];
        for (long at = _first; at < _next; at++) grown[at % grown.Length] = _steps[at % _steps.Length];
        _steps = grown;
    }
}
