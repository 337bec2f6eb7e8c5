using Chronik.Model;

namespace Chronik.Raft;

/// <summary>How long a member waits for a leader before it starts an election (Raft paper, 5.2).</summary>
/// <remarks>
/// The membership lists the voters in order of preference. A full wait lasts between one and two election timeouts. A short wait starts at
/// a few ticks, and is used when there is no leader to wait for. A round is one attempt to be elected.
/// </remarks>
internal sealed class ElectionTimer(RaftState state, Members members, RandomNumbers random)
{
    private long _startedAt; // When the present wait began.
    private long _waitTicks;
    private int _failedRounds;
    private bool _usesShortWait; // True if the leader is gone, the votes were split, or this member is to lead a new group first.

    public long Waited => state.Now - _startedAt;

    /// <summary>True for the first heartbeat interval of a wait that lasts an election timeout or more.</summary>
    public bool HasJustBegun => !_usesShortWait && Waited < state.Options.HeartbeatTicks;

    public bool IsOver => Waited >= _waitTicks + YieldTicks;

    /// <summary>True if even a busy leader has been silent for too long: an election would add to its node's work.</summary>
    public bool IsOverForBusyLeader => Waited >= RaftOptions.BusyFactor * (_waitTicks + YieldTicks);

    /// <summary>True if the leader is gone, and no other voter is preferred to this member.</summary>
    public bool IsFirstInTurn => HasTurn && Rank() == 0;

    /// <summary>True if the leader is gone, and this member waits for only one other voter to try first.</summary>
    public bool IsSecondInTurn => HasTurn && Rank() == 1;

    private bool HasTurn => _usesShortWait && _failedRounds == 0 && !state.Yields;

    /// <summary>A member that yields lets all others try first. It must still stand, because it may have the longest log.</summary>
    private int YieldTicks => state.Yields ? 2 * state.Options.ElectionTimeoutTicks : 0;

    /// <summary>Begins the first wait. The preferred first leader of a new group does not wait for others.</summary>
    public void Start(bool isNewGroup)
    {
        _usesShortWait = isNewGroup && Rank() == 0;
        Restart();
        if (_usesShortWait) _waitTicks = 1;
    }

    /// <summary>
    /// Begins a new wait. For a full wait, the time between one and two timeouts is divided into one slot for each voter, preferred voters
    /// first. So voters rarely start elections at the same time (Raft paper, 5.2).
    /// </summary>
    public void Restart()
    {
        // A follower hears from its leader all the time, at any distance. A candidate waits for answers, so the round trip counts.
        int timeout = state.TimeoutWith(state.Role == RaftRole.Follower ? 0 : members.RoundTrip);
        _startedAt = state.Now;
        if (_usesShortWait)
        {
            // A candidate gives the others time to answer, and twice as much after each failure, because all may be busy.
            int maxWait = Math.Min(2 << Math.Min(_failedRounds, 8), timeout);
            _waitTicks = 1 + random.Below(maxWait) + (state.Role == RaftRole.Follower ? 0 : maxWait);
            return;
        }

        int slotWidth = Math.Max(1, timeout / Math.Max(1, members.Latest.Voters.Length));
        // Each failed round halves the rank, so that a preferred voter that cannot win does not block the others.
        int slotStart = Math.Min(timeout - slotWidth, (Rank() >> Math.Min(_failedRounds, 16)) * slotWidth);
        _waitTicks = timeout + slotStart + random.Below(_failedRounds == 0 ? slotWidth : timeout - slotStart);
    }

    /// <summary>Begins the same wait again, after a sign of life.</summary>
    public void Postpone() => _startedAt = state.Now;

    /// <summary>Called when an election has begun: it needs time for disk writes.</summary>
    public void UseFullWait() => _usesShortWait = false;

    public void ForgetFailures()
    {
        _failedRounds = 0;
        _usesShortWait = false;
    }

    /// <param name="isSplit">True if the votes were split.</param>
    public void RoundFailed(bool isSplit)
    {
        _failedRounds++;
        _usesShortWait |= isSplit;
    }

    /// <summary>The leader is gone: from now on, the voters start elections in turn, the preferred one first.</summary>
    public void CampaignInTurn(long from)
    {
        _usesShortWait = true;
        _startedAt = from;
        // Each voter has two ticks of its own, and picks one of them at random.
        _waitTicks = 1 + (2 * Rank()) + random.Below(2);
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
