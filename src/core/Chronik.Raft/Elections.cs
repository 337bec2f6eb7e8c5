using Chronik.Model;

namespace Chronik.Raft;

/// <summary>Starts elections, and votes in them (Raft paper, 5.2 and 5.4.1; thesis, 4.2.3 and 9.6).</summary>
/// <remarks>
/// A member is loyal while its leader may be alive: it then neither votes for others nor starts an election, unless the leader asks for
/// one. A node is lost if it is unreachable, and has ended if its process is known to be gone.
/// </remarks>
internal sealed class Elections(
    RaftState state, Members members, ElectionTimer timer, LeaderStickiness stickiness, Replies replies, ForwardedReads reads,
    Quiescence quiescence, LeaderRole leader)
{
    private RefusedPreVote? _refusedPreVote; // The latest pre-vote that arrived while this member was loyal.
    private bool _isEarlyPreVote; // True for a pre-vote right after the leader's end: other voters may not know of the end yet.

    /// <summary>
    /// True if this member may start an election. That includes a member that an entry removes, until it knows that the entry is committed
    /// (thesis, 4.2.2). The other members may lack the entry, and then get no vote from those that have it. Without the removed member, the
    /// entry might never be committed.
    /// </summary>
    private bool CanCampaign => MayVote && (members.Latest.IsVoter(state.Self) || WasVoterBeforeUncommittedChange);

    private bool WasVoterBeforeUncommittedChange => !members.IsLatestCommitted && members.History.At(state.CommitIndex).IsVoter(state.Self);

    private bool IsOnlyVoter =>
        members.Latest.Voters.Length == 1 && members.Latest.Voters[0] == state.Self && !members.Latest.IsJoint;

    /// <summary>
    /// True if the only voter may still have another leader. A leader that is removed continues to lead, under its lease, until it knows
    /// that the entry that removes it is committed. Before that, no other member knows it either.
    /// </summary>
    private bool MayHaveOtherLeader => !members.IsLatestCommitted && stickiness.IsLoyal;

    private bool MayVote => !state.IsRecovering || state.Has(PlantedFault.RecoveringVotes);

    /// <summary>True for a follower whose wait has just begun, and that has no reason to start an election soon.</summary>
    public bool IsCalm => state.Role == RaftRole.Follower && timer.HasJustBegun && !stickiness.IsLeaderReportedGone && !IsOnlyVoter;

    /// <param name="leaderNodeAnswers">True if the leader's node has been heard from just now, although the leader may be silent.</param>
    public void Tick(bool leaderNodeAnswers)
    {
        reads.Tick();
        if (IsOnlyVoter && CanCampaign && !MayHaveOtherLeader) Campaign(isTransfer: false);
        else if (HasTimedOut(leaderNodeAnswers)) TimeOut();
        else if (timer.Waited % (2 * state.Options.HeartbeatTicks) == 0) quiescence.WakeLeader(); // The last request may be lost.
    }

    /// <summary>The leader wants this member to take over: begins a term, even if a leader is alive (thesis, 3.10).</summary>
    public void CampaignNow()
    {
        if (CanCampaign) Campaign(isTransfer: true);
    }

    /// <summary>While a leader is alive, a vote request only counts if that leader asked for the election.</summary>
    public bool MayConsider(in RaftMessage request) => !stickiness.IsLoyal || request.Has(MessageFlags.Transfer);

    public void AnswerPreVote(in RaftMessage request)
    {
        bool granted = MayVote && request.Term > state.Term && !stickiness.IsLoyal && IsUpToDate(request);
        replies.SendVote(request, MessageKind.PreVoteReply, granted, granted ? request.Term : state.Term);
        if (stickiness.IsLoyal) _refusedPreVote = new RefusedPreVote(request, state.Now);

        // After a leader's end, the preferred voter often lacks the leader's last entry. Then the second voter need not wait.
        bool isNextInTurn = !IsUpToDate(request) && state.Role == RaftRole.Follower && timer.IsSecondInTurn;
        if (isNextInTurn && CanCampaign && !stickiness.IsLoyal) StartPreVote();
    }

    public void AnswerVote(in RaftMessage request)
    {
        bool mayCastNewVote = !state.HardState.Vote.IsSome && !stickiness.HasHeardIn(state.Term) && MayConsider(request);
        bool isVoteAvailable = mayCastNewVote || state.HardState.Vote == request.From;
        bool granted = MayVote && request.Term == state.Term && isVoteAvailable && IsUpToDate(request);
        if (granted && mayCastNewVote) // A repeated request must not end the loyalty to the leader that the first one elected.
        {
            state.HardState = new HardState(state.Term, request.From);
            stickiness.EndLoyalty();
            timer.UseFullWait();
            timer.Restart();
        }

        replies.SendVote(request, MessageKind.VoteReply, granted, state.Term);
    }

    public void CountPreVote(in RaftMessage reply)
    {
        bool granted = !reply.Has(MessageFlags.Rejected);
        if (state.Role != RaftRole.PreCandidate || reply.Term != (granted ? state.Term.Next : state.Term)) return;
        if (members.Find(reply.From) is not { } peer) return;
        peer.Vote = granted;
        MeasureRoundTrip(peer, reply);
        if (members.Quorum.IsElected) Campaign(isTransfer: false);
        else if (members.Quorum.CannotBeElected && !_isEarlyPreVote) GiveUpElection();
    }

    public void CountVote(in RaftMessage reply)
    {
        if (state.Role != RaftRole.Candidate || members.Find(reply.From) is not { } peer) return;
        peer.Vote = !reply.Has(MessageFlags.Rejected);
        MeasureRoundTrip(peer, reply);
        if (members.Quorum.IsElected) leader.Begin();
        else if (members.Quorum.CannotBeElected) GiveUpElection();
    }

    /// <summary>Becomes or stays a follower of the leader that sent the message, unless that leader's node is lost.</summary>
    /// <returns>True if the message has renewed the loyalty to its sender.</returns>
    public bool Follow(in RaftMessage message)
    {
        Invariant.Require(!state.IsLeader);
        state.Recover(message);
        if (members.Find(message.From) is { IsLost: true })
        {
            if (state.Role == RaftRole.Candidate) state.BecomeFollower(state.Term, NodeId.None);
            return false; // A late message: its content is welcome, but it is no sign of life.
        }

        stickiness.OnLeaderMessage(message);
        if (state.Leader != message.From || state.Role != RaftRole.Follower)
        {
            state.BecomeFollower(state.Term, message.From);
            timer.ForgetFailures();
            timer.Restart();
            reads.AskAgain();
        }

        timer.Postpone();
        stickiness.RecordContact(message.From);
        return true;
    }

    public void PeerLost(NodeId node)
    {
        if (stickiness.SleepingLeader == node) stickiness.LoseSleepingLeader();
        if (state.IsLeader) return;
        bool wasLeaderOrVotedFor = state.Leader == node || (!state.Leader.IsSome && state.HardState.Vote == node);
        if (wasLeaderOrVotedFor) LeaderLost();
    }

    /// <summary>Called when the process of a node has ended, and with it every leader there.</summary>
    /// <remarks>
    /// The preferred voter sends its pre-vote at once. A voter that learns of the end later was still loyal and has refused that pre-vote,
    /// so it now answers again. That is safe, because the request could also have arrived late.
    /// </remarks>
    public void PeerEnded(NodeId node)
    {
        if (state.IsLeader || !stickiness.HeardLastFrom(node)) return;
        bool wasLoyal = stickiness.IsLoyal;
        stickiness.EndLoyalty();
        LeaderLost();
        if (!wasLoyal || state.Role != RaftRole.Follower) return;
        if (CanCampaign && timer.IsFirstInTurn)
        {
            StartPreVote();
            _isEarlyPreVote = true;
        }
        else if (_refusedPreVote is { } refused && state.Now - refused.At <= state.Options.ElectionTimeoutTicks)
        {
            AnswerPreVote(refused.Request with { Round = 0 }); // Without a round, the wait does not count as a round trip.
        }

        _refusedPreVote = null;
    }

    /// <summary>Called when a running node says that it no longer leads this group. A sleeping group would not notice that.</summary>
    public void LeaderGone(NodeId node)
    {
        if (state.Leader != node) return; // Another leader is known by now.
        quiescence.Wake(sendHeartbeat: true);
        stickiness.ReportLeaderGone();
    }

    private bool HasTimedOut(bool leaderNodeAnswers)
    {
        bool mayBeBusy = leaderNodeAnswers && stickiness.MayBeBusy;
        return mayBeBusy ? timer.IsOverForBusyLeader : timer.IsOver;
    }

    private void TimeOut()
    {
        if (stickiness.SleepingLeader.IsSome)
        {
            GiveUpSleepingLeader();
        }
        else if (CanCampaign)
        {
            if (!stickiness.IsLoyal) StartPreVote();
        }
        else if (members.Latest.Contains(state.Self))
        {
            // A member that hears nothing, and cannot start an election, has no other way to wake a sleeping leader.
            timer.Restart();
            reads.LookForLeader(members.Latest.Voters);
        }
    }

    /// <summary>Once no member is loyal to the lost leader, the voters start elections in turn, the preferred one first.</summary>
    private void LeaderLost()
    {
        state.Leader = NodeId.None;
        if (CanCampaign) timer.CampaignInTurn(from: Math.Max(state.Now, stickiness.LoyalUntil));
    }

    /// <summary>
    /// Called when the leader under which this follower slept does not answer. The leader's node must learn that it can no longer count on
    /// this one. Until that is certain, an election timeout later, this member does not vote.
    /// </summary>
    private void GiveUpSleepingLeader()
    {
        state.Effects.LeaderGivenUp = stickiness.SleepingLeader;
        stickiness.LoseSleepingLeader();
        LeaderLost();
    }

    /// <summary>Asks whether a majority would vote for this member, without beginning a term (pre-vote; thesis, 9.6).</summary>
    private void StartPreVote()
    {
        if (state.Role != RaftRole.Follower) timer.RoundFailed(isSplit: false);
        BecomeCandidate(RaftRole.PreCandidate);
        SendToVoters(MessageKind.PreVote, state.Term.Next, MessageFlags.None);
    }

    /// <summary>
    /// Begins a term with a vote for itself (Raft paper, 5.2). The vote counts at once, before it is durable: every message that could tell
    /// others of this term waits for the disk write.
    /// </summary>
    private void Campaign(bool isTransfer)
    {
        state.HardState = new HardState(state.Term.Next, state.Self);
        stickiness.EndLoyalty();
        timer.UseFullWait();
        BecomeCandidate(RaftRole.Candidate);
        if (members.Quorum.IsElected) leader.Begin();
        else SendToVoters(MessageKind.Vote, state.Term, isTransfer ? MessageFlags.Transfer : MessageFlags.None);
    }

    private void BecomeCandidate(RaftRole role)
    {
        _isEarlyPreVote = false;
        state.Role = role;
        state.Leader = NodeId.None;
        foreach (Progress peer in members.Peers) peer.Vote = null;
        members.Own.Vote = true;
        timer.Restart();
    }

    private void GiveUpElection()
    {
        timer.RoundFailed(isSplit: state.Role == RaftRole.Candidate);
        state.BecomeFollower(state.Term, NodeId.None);
        timer.Restart();
    }

    private void MeasureRoundTrip(Progress peer, in RaftMessage reply)
    {
        // In an election, Round is the tick at which this member sent the request. 0 means that the tick is unknown.
        if (reply.Round > 0) peer.SetRoundTrip(state.Now - (long)reply.Round);
    }

    private void SendToVoters(MessageKind kind, Term term, MessageFlags flags)
    {
        foreach (Progress peer in members.Peers)
        {
            if (!members.Latest.IsVoter(peer.Id)) continue;
            RaftMessage request = new()
            {
                Kind = kind,
                Flags = flags,
                From = state.Self,
                To = peer.Id,
                Term = term,
                Index = state.Log.Last,
                LogTerm = state.Log.LastTerm,
                Round = (ulong)state.Now,
            };
            if (kind == MessageKind.Vote) state.Effects.AfterWrite.Add(request);
            else state.Effects.Messages.Add(request);
        }
    }

    /// <summary>True if the candidate's log holds at least as much as this one (Raft paper, 5.4.1).</summary>
    private bool IsUpToDate(in RaftMessage request) =>
        request.LogTerm > state.Log.LastTerm || (request.LogTerm == state.Log.LastTerm && request.Index >= state.Log.Last)
        || state.Has(PlantedFault.VoteForAnyLog);

    /// <param name="At">In ticks.</param>
    private sealed record RefusedPreVote(RaftMessage Request, long At);
}
