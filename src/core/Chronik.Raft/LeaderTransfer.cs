using Chronik.Model;

namespace Chronik.Raft;

/// <summary>
/// Transfers leadership to another voter (thesis, 3.10). Proposals continue until that voter has everything that the log held when the
/// transfer began. From then on they are refused, while the last few entries are committed and the election runs.
/// </summary>
internal sealed class LeaderTransfer(RaftState state, Members members)
{
    private NodeId _successor = NodeId.None;
    private long _startedAt;
    private LogIndex _lastIndexAtStart; // Where the log ended when the transfer began.
    private bool _hasCaughtUp; // True once the successor has everything up to _lastIndexAtStart.
    private long _sentAt;

    public bool IsInProgress => _successor.IsSome;

    public bool IsHandingOver => state.IsLeader && _successor.IsSome && _hasCaughtUp;

    /// <summary>True if a voter was told to start an election in this term. It may win at any time, so there is no lease.</summary>
    public bool HasSentTimeoutNow { get; private set; }

    /// <summary>True after half an election timeout, plus the travel time of an acknowledgement and an election.</summary>
    public bool HasTakenTooLong
    {
        get
        {
            if (!_successor.IsSome) return false;
            int travelTicks = 2 * Math.Min(members.Find(_successor)?.RoundTrip ?? 0, state.Options.ElectionTimeoutTicks);
            return state.Now - _startedAt >= Math.Max(1, state.Options.ElectionTimeoutTicks / 2) + travelTicks;
        }
    }

    /// <summary>True if the target can take over. A target of None is first replaced with the voter that has the longest log.</summary>
    public bool CanBegin(ref NodeId target)
    {
        if (!state.IsLeader) return false;
        if (!target.IsSome) target = BestSuccessor();
        return !IsHandingOver && members.Latest.Voters.Contains(target)
            && members.Find(target) is { IsLost: false, IsRecovering: false };
    }

    public void Begin(NodeId target)
    {
        _successor = target;
        _startedAt = state.Now;
        _lastIndexAtStart = state.Log.Last;
        _hasCaughtUp = false;
        state.WorkedAt = state.Now;
        Continue();
    }

    /// <summary>Tells the successor to start an election if it is time. An earlier message may have been lost.</summary>
    public void Continue()
    {
        if (members.Find(_successor) is { } successor) Continue(successor);
    }

    /// <summary>Tells the peer to start an election if it is the successor, has the whole log, and all entries are committed.</summary>
    public void Continue(Progress peer)
    {
        if (peer.Id != _successor) return;
        _hasCaughtUp |= peer.Match >= _lastIndexAtStart;
        LogIndex last = state.Log.Last;
        bool isSuccessorReady = peer.Match >= last && state.CommitIndex >= last;
        bool wasSentThisTick = HasSentTimeoutNow && _sentAt == state.Now;
        if (!isSuccessorReady || wasSentThisTick) return;
        HasSentTimeoutNow = true;
        _sentAt = state.Now;
        SendTimeoutNow(peer.Id);
    }

    public bool IsTo(NodeId node) => _successor == node;

    /// <summary>Ends the transfer, because the successor took too long or is gone.</summary>
    /// <returns>
    /// True if the successor was told to start an election. It may still do so at any time, and the others would leave this leader for it.
    /// So there is no lease for the rest of the term, and this leader must begin another one.
    /// </returns>
    public bool GiveUp()
    {
        _successor = NodeId.None;
        return HasSentTimeoutNow;
    }

    public void Reset()
    {
        _successor = NodeId.None;
        HasSentTimeoutNow = false;
    }

    /// <summary>Asks the voter with the longest log to take over, because this member leaves the group (thesis, 4.2.2).</summary>
    public void SendTimeoutNowToBest()
    {
        NodeId successor = BestSuccessor();
        if (successor.IsSome) SendTimeoutNow(successor);
    }

    private void SendTimeoutNow(NodeId node) => state.Effects.Messages.Add(
        new RaftMessage { Kind = MessageKind.TimeoutNow, From = state.Self, To = node, Term = state.Term });

    private NodeId BestSuccessor()
    {
        Progress? best = null;
        foreach (NodeId voter in members.Latest.Voters)
        {
            if (members.Find(voter) is not { IsLost: false, IsRecovering: false } peer) continue;
            if (best is null || peer.Match > best.Match) best = peer;
        }

        return best?.Id ?? NodeId.None;
    }
}
