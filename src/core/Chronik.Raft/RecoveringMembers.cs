using Chronik.Model;

namespace Chronik.Raft;

/// <summary>Decides on the leader when a member that lost its disk may vote and count again.</summary>
/// <remarks>
/// After each loss, a member chooses a unique number, its life. Its replies carry that number in the field <c>Commit</c>. To invite the
/// member is to tell it that it may vote again.
/// </remarks>
internal sealed class RecoveringMembers(RaftState state, Members members, HeartbeatRounds rounds)
{
    /// <summary>
    /// Records the start or the end of a recovery that a reply reports.
    /// Returns whether the reply can be believed. Everything that a member acknowledged before it lost its disk is void, also replies that
    /// are still under way. The member does not count from its first reply that reports the loss until it was told that it may vote.
    /// </summary>
    public bool AcceptsReply(Progress peer, in RaftMessage reply)
    {
        bool reportsLoss = reply.Has(MessageFlags.Recovering);
        bool lostAgain = reportsLoss && peer.IsRecovering && reply.Commit != peer.Life;
        if (reportsLoss == peer.IsRecovering && !lostAgain) return true;
        bool isStale = reply.Round < peer.InvitedRound || (peer.IsRecovering && peer.InvitedRound == 0);
        if (isStale && !lostAgain) return false;
        peer.IsRecovering = reportsLoss;
        peer.IsInvited = false;
        if (!reportsLoss) return true;
        peer.Life = reply.Commit;
        peer.Match = LogIndex.Zero;
        peer.InvitedRound = 0;
        Begin(peer);
        if (peer.State == ReplicationState.Replicate) peer.Probe(peer.Next);
        return true;
    }

    /// <summary>
    /// Sets the round and the entry that an invitation waits for. The member cannot have forgotten entries beyond the log's present end,
    /// because none were sent to it.
    /// </summary>
    public void Begin(Progress peer)
    {
        peer.RecoveryRound = rounds.Latest + 1;
        peer.RecoveryMark = state.Log.Last;
    }

    /// <summary>
    /// Lets a member that lost its disk vote again under two conditions. It has everything that the log held when this leader noticed the
    /// loss, so that no entry is missing that counted as acknowledged. And every other voter has answered in this term since, so that none
    /// of them is a candidate of a later term that may hold the forgotten vote. Until then, entries are committed without this member. It
    /// may forget a vote for itself: that candidate no longer exists, and if it had won, its voters would answer in its term.
    /// </summary>
    /// <remarks>
    /// For a learner, the answers of a majority are enough. The membership that makes it a learner is committed, so as long as this leader
    /// leads, no membership counts in which it was a voter. This allows a node that was removed before to replace a dead voter.
    /// </remarks>
    public void Invite()
    {
        foreach (Progress peer in members.Peers)
        {
            if (!peer.IsRecovering || peer.IsInvited || !state.HasCommittedInTerm || peer.Match < peer.RecoveryMark) continue;
            bool allVotersAnswered = true;
            foreach (Progress other in members.Peers)
                allVotersAnswered &= other == peer || !members.Latest.IsVoter(other.Id) || other.Round >= peer.RecoveryRound;
            bool isConfirmedLearner = members.IsLatestCommitted && !members.Latest.IsJoint && !members.Latest.IsVoter(peer.Id)
                && members.Quorum.Round >= peer.RecoveryRound;
            if (!allVotersAnswered && !isConfirmedLearner) continue;
            rounds.BeginSilentRound();
            peer.IsInvited = true;
            peer.InvitedRound = rounds.Latest;
            rounds.Send(peer);
        }
    }
}
