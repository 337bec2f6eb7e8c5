using Chronik.Model;

namespace Chronik.Raft;

/// <summary>
/// Keeps a member loyal to a leader that may be alive: for an election timeout after it last heard from that leader, the member neither
/// votes for others nor starts an election (thesis, 4.2.3), even if the leader is reported lost. A leader's lease lasts nearly as long.
/// </summary>
internal sealed class LeaderStickiness(RaftState state)
{
    private long _lastContactAt; // When this member last heard from a leader; -1: there is none to be loyal to.
    private NodeId _lastLeader = NodeId.None; // That leader.
    private Term _lastLeaderTerm; // The term of that leader.
    private Term _sleepTerm;
    private ulong _sleepRound; // After waking, a leader speaks in a later round or term.

    /// <summary>The leader under which this member fell asleep, until this member hears from a leader again.</summary>
    public NodeId SleepingLeader { get; private set; } = NodeId.None;

    /// <summary>True if the leader's node has said that it no longer leads, until this member hears from a leader again.</summary>
    public bool IsLeaderReportedGone { get; private set; }

    /// <summary>True if a leader is known that may be silent only because its node is busy.</summary>
    public bool MayBeBusy => state.Leader.IsSome && !IsLeaderReportedGone;

    public bool IsLoyal => state.IsLeader || SleepingLeader.IsSome || state.Now < LoyalUntil;

    public NodeId? LoyalTo => IsLoyal && !state.IsLeader ? _lastLeader : null;

    public long LoyalUntil => _lastContactAt < 0 ? state.Now : _lastContactAt + LoyalTicks;

    /// <summary>An election timeout. The planted fault halves it, so that loyalty ends before the leader's lease.</summary>
    private int LoyalTicks => state.Options.ElectionTimeoutTicks / (state.Has(PlantedFault.HalfLoyal) ? 2 : 1);

    /// <summary>After a restart, this member may have forgotten a leader that counts on it. So it assumes a contact at tick 0.</summary>
    public void Start(bool isNewGroup) => _lastContactAt = isNewGroup ? -1 : 0;

    public void RecordContact(NodeId leader)
    {
        _lastContactAt = state.Now;
        _lastLeader = leader;
        IsLeaderReportedGone = false;
        _lastLeaderTerm = state.Term;
    }

    public void ReportLeaderGone() => IsLeaderReportedGone = true;

    /// <summary>Renews the loyalty: ticks stood still while the group slept, so the age of the last contact is unknown.</summary>
    public void Wake() => _lastContactAt = state.Now;

    public void SleepUnder(in RaftMessage message)
    {
        SleepingLeader = message.From;
        _sleepTerm = message.Term;
        _sleepRound = message.Round;
    }

    /// <summary>Ends <see cref="SleepingLeader"/>, unless the leader sent this message before this member fell asleep.</summary>
    public void OnLeaderMessage(in RaftMessage message)
    {
        if (message.Term > _sleepTerm || message.Round > _sleepRound) SleepingLeader = NodeId.None;
    }

    /// <summary>The leader is unreachable, but may be alive, so loyalty lasts another election timeout.</summary>
    public void LoseSleepingLeader()
    {
        SleepingLeader = NodeId.None;
        _lastContactAt = state.Now;
    }

    /// <summary>Ends the loyalty: the leader is gone, or this member takes part in an election.</summary>
    public void EndLoyalty()
    {
        SleepingLeader = NodeId.None;
        _lastContactAt = -1;
    }

    public bool HeardLastFrom(NodeId leader) => _lastLeader == leader;

    /// <summary>True if this member has followed a leader of this term since it started, connected or not.</summary>
    public bool HasHeardIn(Term term) => _lastLeader.IsSome && _lastLeaderTerm == term;
}
