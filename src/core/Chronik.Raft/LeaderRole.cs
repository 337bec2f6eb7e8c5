using Chronik.Model;

namespace Chronik.Raft;

/// <summary>Appends, sends and commits a leader's entries (Raft paper, figure 2, "Rules for Servers, Leaders").</summary>
/// <remarks>
/// A commit can remove this member from the voters, and then it steps down. So the methods check again whether it leads after they have
/// advanced the commit index.
/// </remarks>
internal sealed class LeaderRole(
    RaftState state, Members members, ElectionTimer timer, ForwardedReads forwarded, PendingReads reads, HeartbeatRounds rounds,
    LeaderTransfer transfer, RecoveringMembers recovering, LogReplication replication, Quiescence quiescence)
{
    // Payloads of the memberships that a leader appends. They are rare, so the pool keeps nothing.
    private static readonly BufferPool MembershipPool = new(keepBytes: 0);

    /// <summary>Begins with an entry of its own term: older entries must not be committed by counting (5.4.2, 8).</summary>
    public void Begin()
    {
        state.Role = RaftRole.Leader;
        state.Leader = state.Self;
        quiescence.SleepSoon();
        timer.ForgetFailures();
        transfer.Reset();
        rounds.Reset();
        foreach (Progress peer in members.Peers) peer.Restart(state.Log.Last.Next, state.Now);
        members.Own.Match = state.DurableIndex;
        members.Own.Round = ulong.MaxValue; // A leader always hears itself.
        Append(EntryKind.NoOp, state.Log.NextOffset, BufferSlice.Empty);
        replication.SendToAll();
        foreach (ulong id in forwarded.TakeAll()) Read(state.Self, id);
    }

    public void StepDown(Term term)
    {
        state.BecomeFollower(term, NodeId.None);
        reads.RefuseAll();
        transfer.Reset();
        timer.Restart();
    }

    public void Tick()
    {
        if (rounds.HasLostQuorum)
        {
            // Check-quorum (thesis, 6.2): a leader that gets no answer from a majority must step down.
            StepDown(state.Term);
            return;
        }

        replication.Tick();
        if (quiescence.IsAsking)
        {
            if (rounds.IsDue) quiescence.AskAgain();
        }
        else if (quiescence.MaySleep()) quiescence.AskToSleep();
        else if (rounds.IsDue) rounds.Begin();
    }

    public void Propose(IReadOnlyList<ProposedEntry> proposals)
    {
        quiescence.Wake(sendHeartbeat: true);
        state.WorkedAt = state.Now;
        for (int i = 0; i < proposals.Count; i++)
        {
            ProposedEntry proposal = proposals[i];
            Invariant.Require(proposal.Kind != EntryKind.Membership);
            Append(proposal.Kind, proposal.NextOffset, proposal.Payload);
        }

        replication.SendToAll();
    }

    public void DiskDone()
    {
        members.Own.Match = state.DurableIndex;
        AdvanceCommit();
        if (state.IsLeader) replication.SendToAll(); // Entries that must be read from disk are there now.
    }

    public void Read(NodeId from, ulong id)
    {
        if (reads.Add(from, id, rounds.Latest + 1)) rounds.Begin();
    }

    public void OnHeartbeatReply(in RaftMessage reply)
    {
        if (!state.IsLeader || members.Find(reply.From) is not { } peer || !TryAcceptReply(peer, reply)) return;
        rounds.Confirm();
        bool peerForgotMatch = peer.State == ReplicationState.Replicate && peer.IsIdle && reply.Index < peer.Match;
        if (peerForgotMatch) peer.Probe(peer.Match.Next); // A restarted peer does not know yet that its log equals this leader's.
        replication.Send(peer);
        if (reply.Has(MessageFlags.Sleep)) quiescence.OnSleepReply(peer, reply.Round);
    }

    public void OnAppendReply(in RaftMessage reply)
    {
        if (!state.IsLeader || members.Find(reply.From) is not { } peer || !TryAcceptReply(peer, reply)) return;
        peer.NextOffset = reply.NextOffset;
        if (reply.Has(MessageFlags.Rejected)) replication.BackOff(peer, reply);
        else if (replication.Acknowledge(peer, reply.Index))
        {
            recovering.Invite();
            AdvanceCommit();
            if (state.IsLeader) transfer.Continue(peer);
        }

        rounds.Confirm();
        if (state.IsLeader) replication.Send(peer);
    }

    /// <summary>
    /// Handles a reply that arrives after this leader fell asleep: only stores the follower's log end offset. A message in return would
    /// wake the follower, and end the promise not to vote on which a sleeping leader's lease rests.
    /// </summary>
    public void OnLateReply(in RaftMessage reply)
    {
        if (reply.Kind == MessageKind.AppendReply && members.Find(reply.From) is { } peer) peer.NextOffset = reply.NextOffset;
    }

    /// <summary>Called when a snapshot has replaced this leader's state machine, and more is committed than the leader knew.</summary>
    /// <param name="isFirstCommit">True if the leader had not committed an entry in its term before.</param>
    public void SnapshotInstalled(bool isFirstCommit)
    {
        if (isFirstCommit && state.HasCommittedInTerm) BeginReads();
        ContinueMembershipChange();
    }

    /// <summary>Tells the commit index to followers that will not learn it from an append. They need not answer.</summary>
    public void TellCommit()
    {
        foreach (Progress peer in members.Peers)
        {
            if (peer.IsLost || !peer.IsIdle || peer.State != ReplicationState.Replicate) continue;
            if (peer.SentCommit < state.CommitIndex && peer.SentCommit < peer.Match) rounds.SendCommit(peer);
        }
    }

    /// <returns>False if the change is refused.</returns>
    public bool ChangeMembership(Membership target)
    {
        Membership current = members.Latest;
        bool mayChange = state.HasCommittedInTerm && !transfer.IsInProgress && members.IsLatestCommitted && !current.IsJoint
            && !target.IsJoint && !target.Voters.IsEmpty;
        if (!mayChange) return false;
        if (target.Equals(current)) return true;
        quiescence.Wake(sendHeartbeat: true);
        bool sameVoters = target.Voters.Length == current.Voters.Length && target.Voters.All(current.Voters.Contains);
        bool skipsJointConfiguration = sameVoters || state.Has(PlantedFault.DirectMembership);
        Append(skipsJointConfiguration ? target : new Membership(target.Voters, current.Voters, target.Learners));
        return true;
    }

    private void Append(EntryKind kind, KafkaOffset nextOffset, BufferSlice payload)
    {
        LogEntry entry = new(state.Log.Last.Next, state.Term, kind, nextOffset, payload);
        state.Log.Append(entry);
        state.Effects.Append.Add(entry);
        quiescence.CancelSleep();
        // Only with the planted fault does the leader count its own entry before the entry is durable.
        if (!state.Has(PlantedFault.LeaderCountsUnsynced)) return;
        members.Own.Match = state.Log.Last;
        AdvanceCommit();
    }

    /// <summary>Appends a membership. It is in force at once (thesis, 4.1), so its own entry already needs both majorities.</summary>
    private void Append(Membership membership)
    {
        BufferSlice payload = MembershipPool.Copy(membership.ToBytes());
        members.History.Add(state.Log.Last.Next, membership);
        members.FormQuorum();
        Append(EntryKind.Membership, state.Log.NextOffset, payload);
        replication.SendToAll();
    }

    /// <summary>
    /// Commits the entries that a majority holds durably, if the last of them belongs to this leader's own term: an older entry may still
    /// be overwritten, even on a majority (Raft paper, figure 8). Older entries are committed together with a newer one.
    /// </summary>
    private void AdvanceCommit()
    {
        LogIndex held = members.Quorum.Match;
        bool mayCommit = held > state.CommitIndex && (state.Log.TermAt(held) == state.Term || state.Has(PlantedFault.CommitOldTerms));
        if (!mayCommit) return;
        bool isFirstCommit = !state.HasCommittedInTerm;
        state.Commit(held);
        if (isFirstCommit) BeginReads();
        ContinueMembershipChange();
        if (state.IsLeader) transfer.Continue();
    }

    /// <summary>
    /// Leaves the joint configuration as soon as it is committed (thesis, 4.3), under any leader. A leader that is no longer a voter steps
    /// down once that is committed, and asks the voter with the longest log to take over (thesis, 4.2.2).
    /// </summary>
    private void ContinueMembershipChange()
    {
        if (!members.IsLatestCommitted || !state.IsLeader) return;
        Membership current = members.Latest;
        if (current.IsJoint)
        {
            Append(new Membership(current.Voters, [], current.Learners));
            return;
        }

        if (current.IsVoter(state.Self)) return;
        TellCommit();
        transfer.SendTimeoutNowToBest();
        StepDown(state.Term);
    }

    private void BeginReads()
    {
        if (reads.Begin(rounds.Latest + 1)) rounds.Begin();
    }

    /// <summary>Records the contact and the round of a reply. Then lets members that have recovered from a lost disk vote again.</summary>
    /// <returns>True if the rest of the reply can be believed.</returns>
    private bool TryAcceptReply(Progress peer, in RaftMessage reply)
    {
        if (!recovering.AcceptsReply(peer, reply)) return false;
        peer.HeardAt = state.Now;
        peer.OnRoundAnswered(reply.Round, state.Now);
        if (reply.Round > peer.Round && reply.Round <= rounds.Latest) peer.Round = reply.Round;
        recovering.Invite();
        return true;
    }
}
