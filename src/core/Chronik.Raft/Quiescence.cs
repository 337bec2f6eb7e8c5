using Chronik.Model;

namespace Chronik.Raft;

/// <summary>Lets an idle group sleep: no ticks and no heartbeats until there is work again.</summary>
/// <remarks>
/// <code>
///   leader                                    each follower
///     |--- Heartbeat with Sleep, round n ------->|  has everything: sleeps, and stands by this leader
///     |&lt;-- HeartbeatReply with Sleep, round n ---|
///   sleeps once all of them do
/// </code>
/// While a follower's answer is missing, the leader sends it nothing more, and asks only the others again, which keeps its lease. Otherwise
/// the groups of an overloaded node could never sleep, because their answers come late.
/// A follower that stands by a leader neither votes for others nor starts an election. That ends when it hears from a leader again, or when
/// its node loses contact with the leader's node. After either, the follower stays loyal for an election timeout, as after every sign of
/// life. So a sleeping leader still leads while its node has had unbroken contact with the nodes of a majority since they agreed.
/// </remarks>
internal sealed class Quiescence(
    RaftState state, Members members, ElectionTimer timer, LeaderStickiness stickiness, HeartbeatRounds rounds, PendingReads pending,
    ForwardedReads forwarded, LeaderTransfer transfer)
{
    private const int WokenRounds = 2; // Heartbeats after which a group without work sleeps again.

    private bool _hasLostMemberReturned; // True if a lost member is back: it need no longer stand by this leader.
    private ulong _sleepRound; // The latest round in which this leader asked others to sleep; 0 once there is work.
    private long _askedAt; // When this leader asked all of them.

    /// <summary>Ticks since this leader began to ask its followers to sleep. Repeated requests do not restart the count.</summary>
    public long AskedTicks => state.Now - _askedAt;

    /// <summary>True while this leader waits for its followers to sleep.</summary>
    public bool IsAsking => _sleepRound == rounds.Latest && AskedTicks < state.Options.ElectionTimeoutTicks && IsSettled();

    /// <summary>A group that wakes without work counts as idle for so many ticks.</summary>
    private int IdleTicksAfterWake => Math.Max(0, state.Options.QuiesceTicks - (WokenRounds * state.Options.HeartbeatTicks));

    /// <summary>True if the group has been idle for long enough, and every reachable member has everything.</summary>
    public bool MaySleep() => state.Options.QuiesceTicks > 0 && state.Now - state.WorkedAt >= state.Options.QuiesceTicks && IsSettled();

    public void AskToSleep()
    {
        SleepSoon();
        _askedAt = state.Now;
        foreach (Progress peer in members.Peers) peer.SleepRequest = 0;
        AskAgain();
    }

    /// <summary>Takes the place of a heartbeat while this leader <see cref="IsAsking"/>.</summary>
    public void AskAgain()
    {
        rounds.BeginSleepRound();
        _sleepRound = rounds.Latest;
        SleepIfAllDo();
    }

    /// <summary>Thousands of groups wake when a node dies or returns. Those without work sleep again after a few heartbeats.</summary>
    public void SleepSoon() => state.WorkedAt = state.Now - IdleTicksAfterWake;

    /// <summary>True if the group can sleep on without a node: the leader reaches a majority, or the follower its leader.</summary>
    public bool StaysAsleepWithout(NodeId lost)
    {
        if (!state.IsAsleep) return false;
        if (state.IsLeader) return members.Quorum.IsReachable && !_hasLostMemberReturned;
        return stickiness.SleepingLeader.IsSome && stickiness.SleepingLeader != lost;
    }

    /// <summary>
    /// True if the group can stay asleep although a lost node is back. A leader wakes if that node lacks entries. It also wakes if it had
    /// not noticed the loss of contact, because the others may have elected another leader. A leader that stays asleep remembers the
    /// return, and wakes at the next loss of a node. A follower hears from its leader if there is work.
    /// </summary>
    public bool StaysAsleepWith(Progress returned)
    {
        if (!state.IsAsleep) return false;
        if (!state.IsLeader) return stickiness.SleepingLeader.IsSome;
        bool hasEverything = returned.IsLost && !returned.IsRecovering && returned.Match == state.Log.Last;
        _hasLostMemberReturned |= hasEverything;
        return hasEverything;
    }

    public void CancelSleep() => _sleepRound = 0;

    public void OnSleepReply(Progress peer, ulong round)
    {
        peer.SleepRound = round;
        SleepIfAllDo();
    }

    /// <summary>Handles the leader's request to sleep. A follower sleeps if it has the leader's log and nothing to do.</summary>
    public bool TryFallAsleep(in RaftMessage message)
    {
        bool sleeps = message.Index == state.Log.Last && message.LogTerm == state.Log.LastTerm && HasEverything();
        if (!sleeps) return false;
        stickiness.SleepUnder(message);
        state.IsAsleep = true;
        return true;
    }

    /// <summary>Ends the sleep. Ticks stood still meanwhile, so older times mean nothing.</summary>
    /// <param name="sendHeartbeat">True: a leader speaks to its followers at once, not with the next tick.</param>
    public void Wake(bool sendHeartbeat)
    {
        if (!state.IsAsleep) return;
        state.IsAsleep = false;
        _hasLostMemberReturned = false;
        timer.Postpone();
        stickiness.Wake();
        if (!state.IsLeader) return;
        SleepSoon();
        foreach (Progress peer in members.Peers) peer.HeardAt = state.Now;
        rounds.Wake(sendHeartbeat);
    }

    /// <summary>Called when this follower was woken, but not by its leader: wakes the leader, which may still sleep.</summary>
    public void WakeLeader()
    {
        if (stickiness.SleepingLeader.IsSome && state.Role == RaftRole.Follower && !forwarded.IsAsking)
            forwarded.SendRequest(stickiness.SleepingLeader);
    }

    private void SleepIfAllDo()
    {
        if (!IsAsking) return;
        foreach (Progress peer in members.Peers)
        {
            if (!peer.IsLost && !peer.HasAgreedToSleep) return;
        }

        rounds.BeginSilentRound(); // Answers to earlier messages then have an older round, and wake no member.
        state.IsAsleep = true;
    }

    private bool IsSettled()
    {
        bool settled = HasEverything() && !transfer.IsInProgress && !members.Latest.IsJoint && members.Quorum.IsReachable;
        foreach (Progress peer in members.Peers)
        {
            if (peer.IsLost) continue; // It wakes the group when it returns.
            settled &= !peer.IsRecovering && peer.State == ReplicationState.Replicate && peer.Match == state.Log.Last;
        }

        return settled;
    }

    /// <summary>True if the whole log is committed and durable here, and no read waits.</summary>
    private bool HasEverything() => state.CommitIndex == state.Log.Last && state.DurableIndex == state.Log.Last
        && state.Writes.IsHardStateDurable && !pending.Any && !forwarded.Any;
}
