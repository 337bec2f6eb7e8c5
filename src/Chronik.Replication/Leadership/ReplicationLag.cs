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
    private (LogIndex Last, long TakenAt)[] _steps = []; // Grows with the steps: at full size it is half of an idle replica's memory.
    private long _next;

    public void Begin()
    {
        _confirmed.Clear();
        _next = 0;
    }

    /// <summary>Notes when the entries up to this one were taken, as a timestamp of the clock.</summary>
    public void Proposed(LogIndex last, long takenAt)
    {
        if (_next == _steps.Length && _next < StepsRemembered) Array.Resize(ref _steps, Math.Max(4, 4 * _steps.Length));
        _steps[_next++ % StepsRemembered] = (last, takenAt);
    }

    public void Confirmed(RaftCore core, NodeId follower)
    {
        if (_next == 0 || !core.TryGetProgress(follower, out PeerProgress progress)) return;
        long at = Math.Max(_confirmed.GetValueOrDefault(follower), _next - StepsRemembered);
        for (; at < _next && _steps[at % StepsRemembered].Last <= progress.Match; at++)
            meters.ReplicatedAfter(time.GetElapsedTime(_steps[at % StepsRemembered].TakenAt));
        _confirmed[follower] = at;
    }
}
