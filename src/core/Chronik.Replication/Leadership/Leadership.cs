using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>Tracks who leads the group. While this member leads: since which term, and whether it serves clients yet.</summary>
internal sealed class Leadership(RaftCore core, TimeProvider time)
{
    /// <summary>Ticks that appends wait for a leader, or for this one to commit in its term: an election timeout.</summary>
    private const long AwaitTicks = 10;

    private long _ticks;
    private long _awaitsUntil; // A value of _ticks.
    private Term _lastLeaderTerm;
    private long _lastLeaderSince;

    /// <summary>The term in which this member leads, from its election on; null while it does not lead.</summary>
    public Term? Term { get; private set; }

    /// <summary>The timestamp of this member's last election.</summary>
    public long BegunAt { get; private set; }

    /// <summary>True once this member has committed an entry in its term and knows the topic's settings.</summary>
    public bool IsServing { get; set; }

    /// <summary>The present leader, or the last one.</summary>
    public NodeId LastLeader { get; private set; } = NodeId.None;

    /// <summary>True during a transfer, while no leader is known, and until a new leader has committed in its term.</summary>
    public bool MustWait => core.IsHandingOver || (HasTimeLeft && IsLeaderPending);

    /// <summary>True if the core leads and <see cref="Begin"/> has not been called for it.</summary>
    public bool IsNew => core.Role == RaftRole.Leader && Term is null;

    /// <summary>True if the core no longer leads in <see cref="Term"/> and <see cref="End"/> has not been called for it.</summary>
    public bool IsLost => Term is { } led && (core.Role != RaftRole.Leader || core.Term != led);

    private bool IsLeaderPending => Term is null ? !core.Leader.IsSome : !IsServing;

    /// <summary>A sleeping group has no ticks, so its time would never run out.</summary>
    private bool HasTimeLeft => _ticks < _awaitsUntil && !core.IsAsleep;

    public void Tick() => _ticks++;

    /// <summary>Makes appends wait, because a leader will be known soon.</summary>
    public void AwaitLeader() => _awaitsUntil = _ticks + AwaitTicks;

    public void Begin()
    {
        Term = core.Term;
        BegunAt = time.GetTimestamp();
        AwaitLeader();
    }

    public void End()
    {
        Term = null;
        IsServing = false;
    }

    public void NoteLeader()
    {
        if (!core.Leader.IsSome || (core.Leader == LastLeader && core.Term == _lastLeaderTerm)) return;
        LastLeader = core.Leader;
        _lastLeaderTerm = core.Term;
        _lastLeaderSince = time.GetTimestamp();
    }

    /// <summary>True if this member has followed the same leader for so long.</summary>
    public bool HasFollowedFor(TimeSpan duration) => core.Role == RaftRole.Follower && core.Leader.IsSome
        && core.Leader == LastLeader && core.Term == _lastLeaderTerm && time.GetElapsedTime(_lastLeaderSince) >= duration;
}
