using Chronik.Model;

namespace Chronik.Raft;

/// <summary>How long a member waits for a leader before it starts an election (Raft paper, 5.2).</summary>
internal sealed class ElectionTimer(RaftState state, Members members, RandomNumbers random)
{
    private long _since; // When the present wait began.
    private long _wait;
    private int _failedRounds;
    private bool _hurries; // True if the leader is known to be gone, or if this member is to be the first leader of a new group.

    public long Waited => state.Now - _since;

    /// <summary>True for the first heartbeat interval of a wait that lasts an election timeout or more.</summary>
    public bool HasJustBegun => !_hurries && Waited < state.Options.HeartbeatTicks;

    public bool IsOver => Waited >= _wait;

    /// <summary>True if even a busy leader has been silent for too long: an election would add to its node's work.</summary>
    public bool IsOverForBusyLeader => Waited >= RaftOptions.BusyFactor * _wait;

    /// <summary>True if the leader is gone, and no other voter is preferred to this member.</summary>
    public bool IsFirstInTurn => _hurries && _failedRounds == 0 && Rank() == 0;

    /// <summary>True if the leader is gone, and this member waits for only one other voter to try first.</summary>
    public bool IsSecondInTurn => _hurries && _failedRounds == 0 && Rank() == 1;

    /// <summary>Begins the first wait. The preferred first leader of a new group does not wait for others.</summary>
    public void Start(bool isNewGroup)
    {
        _hurries = isNewGroup && Rank() == 0;
        Restart();
        if (_hurries) _wait = 1;
    }

    /// <summary>
    /// Begins a new wait. At first, each voter has its own part of [n, 2n), preferred voters the earlier ones, so that they rarely start
    /// elections at the same time (Raft paper, 5.2). With each failed round the order counts for less, so that a preferred voter that
    /// cannot win does not block the others.
    /// </summary>
    public void Restart()
    {
        // A follower hears from its leader all the time, at any distance. A candidate waits for answers, so the round trip counts.
        int n = state.TimeoutWith(state.Role == RaftRole.Follower ? 0 : members.RoundTrip);
        _since = state.Now;
        if (_hurries)
        {
            // A candidate gives the others time to answer, and twice as much after each failure, because all may be busy.
            int most = Math.Min(2 << Math.Min(_failedRounds, 8), n);
            _wait = 1 + random.Below(most) + (state.Role == RaftRole.Follower ? 0 : most);
            return;
        }

        int width = Math.Max(1, n / Math.Max(1, members.Latest.Voters.Length));
        int from = Math.Min(n - width, (Rank() >> Math.Min(_failedRounds, 16)) * width);
        _wait = n + from + random.Below(_failedRounds == 0 ? width : n - from);
    }

    /// <summary>Begins the same wait again, after a sign of life.</summary>
    public void Postpone() => _since = state.Now;

    /// <summary>Called when an election has begun: it needs time for disk writes.</summary>
    public void DoNotHurry() => _hurries = false;

    public void ForgetFailures()
    {
        _failedRounds = 0;
        _hurries = false;
    }

    /// <param name="isSplit">True if the votes were split.</param>
    public void RoundFailed(bool isSplit)
    {
        _failedRounds++;
        _hurries |= isSplit;
    }

    /// <summary>The leader is gone: from now on, the voters start elections in turn, the preferred one first.</summary>
    public void StandInTurn(long from)
    {
        _hurries = true;
        _since = from;
        _wait = 1 + (2 * Rank()) + random.Below(2);
    }

    /// <summary>How many reachable voters are preferred to this one.</summary>
    private int Rank()
    {
        int rank = 0;
        foreach (NodeId voter in members.Latest.Voters)
        {
            if (voter == state.Self) return rank;
            if (members.Find(voter) is { IsLost: false }) rank++;
        }

        return rank;
    }
}
