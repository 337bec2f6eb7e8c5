using Chronik.Model;

namespace Chronik.Raft;

/// <summary>
/// The consensus state of one member of a group. Pure: the same inputs give the same effects. The shell is the code around this core, which
/// does the I/O.
/// </summary>
/// <remarks>
/// <code>
///   shell                              core
///     |-- Step(input) ------------------>|   tick, message, proposal, disk done, ...
///     |&lt;-- effects ----------------------|   one disk write; messages before and after it; entries that are committed now
///     |-- Applied(index), Compact(index)->|   payloads and terms that are no longer needed
/// </code>
/// The disk answers later: an entry counts for this member once <see cref="RaftInput.DiskDone"/> has named its write or a later one. After
/// a restart, only durable state is left: <see cref="RaftRestart"/>.
/// Invariants, checked after every step: FirstIndex - 1 &lt;= Commit &lt;= LastIndex; Applied &lt;= Commit; Durable &lt;= LastIndex; term
/// and commit index never decrease, the durable index only with a truncation; one vote per term; a leader never overwrites its log. A
/// violation throws <see cref="InvariantViolationException"/>; do not use the object after that. Not thread-safe.
/// The core does not count references to payloads. The shell keeps each payload until it has applied the entry and called
/// <see cref="Applied"/>, or until a truncation removes the entry. It also releases the payloads of refused proposals.
/// </remarks>
internal sealed class RaftCore
{
    private readonly RaftState _state;
    private readonly Members _members;
    private readonly Replies _replies;
    private readonly ForwardedReads _forwardedReads;
    private readonly PendingReads _pendingReads;
    private readonly LeaderTransfer _transfer;
    private readonly HeartbeatRounds _rounds;
    private readonly Quiescence _quiescence;
    private readonly LogReplication _replication;
    private readonly LeaderRole _leader;
    private readonly Elections _elections;
    private readonly LeaderStickiness _stickiness;
    private readonly FollowerLog _followerLog;
    private readonly MessageReceiver _receiver;

    /// <summary>Begins as a follower that knows no leader.</summary>
    public RaftCore(RaftOptions options, RaftRestart restart)
    {
        _state = new RaftState(options, restart);
        _members = new Members(_state, restart);
        RandomNumbers random = new(options.Seed + (ulong)options.Self.Value);
        _replies = new Replies(_state);
        _forwardedReads = new ForwardedReads(_state, random.Next());
        _pendingReads = new PendingReads(_state);
        ElectionTimer timer = new(_state, _members, random);
        _stickiness = new LeaderStickiness(_state);
        _transfer = new LeaderTransfer(_state, _members);
        _rounds = new HeartbeatRounds(_state, _members, _pendingReads, _transfer);
        _quiescence = new Quiescence(_state, _members, timer, _stickiness, _rounds, _pendingReads, _forwardedReads, _transfer);
        RecoveringMembers recovering = new(_state, _members, _rounds);
        _replication = new LogReplication(_state, _members, _rounds, recovering);
        _leader = new LeaderRole(
            _state, _members, timer, _forwardedReads, _pendingReads, _rounds, _transfer, recovering, _replication, _quiescence);
        _elections = new Elections(_state, _members, timer, _stickiness, _replies, _forwardedReads, _quiescence, _leader);
        _followerLog = new FollowerLog(_state, _members, _replies, _quiescence);
        _receiver = new MessageReceiver(
            _state, _members, _elections, _leader, _followerLog, _forwardedReads, _pendingReads, _rounds, _replies, _quiescence);
        bool isNewGroup = Term == Term.Zero && LastIndex == LogIndex.Zero;
        _stickiness.Start(isNewGroup);
        timer.Start(isNewGroup);
    }

    public RaftRole Role => _state.Role;

    public Term Term => _state.Term;

    /// <summary>Term and vote as of the last step, durable or not.</summary>
    public HardState HardState => _state.HardState;

    /// <summary>The leader of this term, as far as known.</summary>
    public NodeId Leader => _state.Leader;

    /// <summary>The oldest entry that no checkpoint covers; <see cref="LastIndex"/> + 1 if there is none.</summary>
    public LogIndex FirstIndex => _state.Log.Base.Next;

    /// <summary>Durable or not.</summary>
    public LogIndex LastIndex => _state.Log.Last;

    public LogIndex DurableIndex => _state.DurableIndex;

    /// <summary>On a follower, this entry may not be durable yet.</summary>
    public LogIndex CommitIndex => _state.CommitIndex;

    /// <summary>The last entry that the shell has reported as applied.</summary>
    public LogIndex AppliedIndex => _state.Log.Applied;

    /// <summary>The log end offset after <see cref="LastIndex"/>: the base offset of the next batch to propose.</summary>
    public KafkaOffset NextOffset => _state.Log.NextOffset;

    /// <summary>
    /// True if this member leads and has committed an entry of its own term. Before that, its commit index may be behind entries that
    /// earlier leaders acknowledged, and its term may not be durable. So it answers no reads and announces no leadership (thesis, 6.4).
    /// </summary>
    public bool HasCommittedInTerm => _state.HasCommittedInTerm;

    /// <summary>
    /// True if this member leads and has lately heard from a majority, within two election timeouts at most. Another leader is then
    /// unlikely, but possible: <see cref="RaftInput.ReadIndex"/> gives certainty.
    /// </summary>
    public bool HasQuorumContact => _state.IsLeader && _members.Quorum.IsReachable && (IsAsleep || !_rounds.HasLostQuorum);

    /// <summary>
    /// Ticks since the start of the latest round that a majority has answered while this member led and was awake. For the minimum election
    /// timeout after that, no other leader is elected. -1: there is no such round, or leadership is being transferred.
    /// </summary>
    public long ContactTicks => _rounds.ContactTicks;

    /// <summary>
    /// The leader whose lease may rest on this member; null if there is none. After a restart that leader is unknown, and the value is <see
    /// cref="NodeId.None"/>.
    /// </summary>
    internal NodeId? LoyalTo => _stickiness.LoyalTo;

    /// <summary>For a sleeping leader: ticks since it asked its followers to sleep. All of them agreed after that moment.</summary>
    public long AskedToSleepTicks => _quiescence.AskedTicks;

    /// <summary>True if this leader has told another member to start an election. That member may lead at any time.</summary>
    public bool MayBeReplaced => _state.IsLeader && _transfer.HasSentTimeoutNow;

    /// <summary>True while the successor in a transfer has nearly everything. Proposals are refused until the transfer ends.</summary>
    public bool IsHandingOver => _transfer.IsHandingOver;

    /// <summary>True from the start of a leadership transfer, also while proposals are still taken.</summary>
    public bool IsTransferring => _state.IsLeader && _transfer.IsInProgress;

    /// <summary>A sleeping group needs no ticks.</summary>
    public bool IsAsleep => _state.IsAsleep;

    /// <summary>
    /// True for a follower that has just started, voted or heard from its leader, and is not about to start an election. A new member
    /// that is not calm should get its first tick at once.
    /// </summary>
    public bool IsCalm => _elections.IsCalm;

    /// <summary>True if this member has lost data, and neither votes nor counts (<see cref="RaftRestart.IsRecovering"/>).</summary>
    public bool IsRecovering => _state.IsRecovering;

    /// <summary>As of <see cref="LastIndex"/>, committed or not.</summary>
    public Membership Membership => _members.Latest;

    /// <summary>True if <see cref="Membership"/> is committed and no change is under way.</summary>
    public bool IsMembershipCommitted => _members.IsLatestCommitted && !Membership.IsJoint;

    /// <summary>The membership as of an entry from <see cref="FirstIndex"/> - 1 to <see cref="LastIndex"/>.</summary>
    public Membership MembershipAt(LogIndex index)
    {
        Invariant.Require(index >= _state.Log.Base && index <= LastIndex);
        return _members.History.At(index);
    }

    /// <summary>The term of an entry from <see cref="FirstIndex"/> - 1 to <see cref="LastIndex"/>.</summary>
    public Term TermAt(LogIndex index) => _state.Log.TermAt(index);

    /// <summary>False if this member does not lead, or if the node is no other member.</summary>
    public bool TryGetProgress(NodeId peer, out PeerProgress progress)
    {
        progress = default;
        if (!_state.IsLeader || _members.Find(peer) is not { } known) return false;
        progress = new PeerProgress(
            known.Match, known.NextOffset, known.State, known.IsLost, known.IsRecovering, IsAsleep ? 0 : _state.Now - known.HeardAt);
        return true;
    }

    /// <summary>For a sleeping leader: true if a member sleeps, too, and stands by it. A lost member may never have been asked.</summary>
    public bool HasAgreedToSleep(NodeId peer) => _members.Find(peer) is { HasAgreedToSleep: true };

    /// <summary>Handles one input, and adds the results to <paramref name="effects"/>, which the caller has cleared.</summary>
    /// <exception cref="InvalidDataException">
    /// A majority has lost an entry that is committed here. Do not use the object after that; the member has to start with an empty log.
    /// </exception>
    public void Step(in RaftInput input, RaftEffects effects)
    {
        Before before = new(Role, Leader, HardState, LastIndex, DurableIndex, CommitIndex, Membership, IsAsleep);
        _state.BeginStep(effects);
        HandleInput(input);
        if (before.IsAsleep && !IsAsleep) _quiescence.WakeLeader();
        if (_state.IsLeader) _leader.TellCommit();
        if (HardState != before.HardState) effects.HardState = HardState;
        if (effects.HasWrite) _state.Writes.Add(LastIndex, effects.HardState.HasValue);
        effects.WriteNumber = _state.Writes.Last;
        effects.RoleChanged = Role != before.Role || Leader != before.Leader || Term != before.HardState.Term;
        effects.MembershipChanged = !ReferenceEquals(Membership, before.Membership);
        effects.AwakeChanged = IsAsleep != before.IsAsleep;
        CheckInvariants(before, effects);
        _replication.EndStep();
        _state.EndStep();
    }

    /// <summary>Called when the shell has applied all entries up to <paramref name="through"/>. The core drops their payloads.</summary>
    public void Applied(LogIndex through)
    {
        Invariant.Require(through <= CommitIndex);
        _state.Log.MarkApplied(through);
    }

    /// <summary>Committed entries that were not applied yet, for a shell that could not apply those of a step.</summary>
    public List<LogEntry> Unapplied() => Unapplied(CommitIndex);

    /// <summary>The entries after <see cref="AppliedIndex"/>, up to <paramref name="through"/>.</summary>
    public List<LogEntry> Unapplied(LogIndex through) => [.. UnappliedTo(through)];

    /// <summary>The same without a copy. Valid until the next step, or until entries are applied.</summary>
    internal UnappliedEntries UnappliedTo(LogIndex through) => new(_state.Log, through);

    /// <summary>Drops payloads that are on disk, for a shell that cannot apply their entries yet and reads them back later.</summary>
    /// <returns>The last entry whose payload is no longer needed.</returns>
    public LogIndex ForgetPayloads()
    {
        LogIndex through = CommitIndex < DurableIndex ? CommitIndex : DurableIndex;
        _state.Log.ForgetPayloads(through);
        return through;
    }

    /// <summary>Drops all entries up to <paramref name="through"/>. They must be applied, and covered by a durable checkpoint.</summary>
    public void Compact(LogIndex through)
    {
        _state.Log.Compact(through);
        _members.History.Compact(through);
    }

    private void HandleInput(in RaftInput input)
    {
        switch (input.Kind)
        {
            case RaftInput.InputKind.Tick:
                _state.Yields = input.Yields;
                Tick(input.LeaderNodeAnswers);
                break;
            case RaftInput.InputKind.Propose:
                if (_state.IsLeader && !IsHandingOver) _leader.Propose(input.Proposals!);
                else _state.Effects.ProposalRefused = true;
                break;
            case RaftInput.InputKind.DiskDone:
                DiskDone(input.Number);
                break;
            case RaftInput.InputKind.Receive:
                _receiver.Receive(input.Message);
                break;
            case RaftInput.InputKind.ReadIndex:
                Read(input.Number);
                break;
            case RaftInput.InputKind.TransferTo:
                Transfer(input.Node);
                break;
            case RaftInput.InputKind.ChangeMembership:
                if (!_leader.ChangeMembership(input.Membership!)) _state.Effects.ProposalRefused = true;
                break;
            case RaftInput.InputKind.SnapshotSent:
                if (_state.IsLeader && _members.Find(input.Node) is { } receiver) _replication.SnapshotSent(receiver, input.IsInstalled);
                break;
            case RaftInput.InputKind.Installing:
                _followerLog.PrepareForSnapshot(input.Index, input.Term);
                break;
            case RaftInput.InputKind.Installed:
                Installed(input);
                break;
            case RaftInput.InputKind.PeerEnded:
                _state.Yields = input.Yields;
                _elections.PeerEnded(input.Node);
                break;
            case RaftInput.InputKind.PeerLost:
                PeerLost(input.Node);
                break;
            case RaftInput.InputKind.PeerBack:
                PeerBack(input.Node);
                break;
            case RaftInput.InputKind.Wake:
                _quiescence.Wake(sendHeartbeat: true);
                break;
            case RaftInput.InputKind.LeaderGone:
                _elections.LeaderGone(input.Node);
                break;
            case RaftInput.InputKind.AdoptTerm:
                _quiescence.Wake(sendHeartbeat: true);
                if (input.Term > Term) _receiver.AdoptTerm(input.Term);
                break;
        }
    }

    private void Tick(bool leaderNodeAnswers)
    {
        if (IsAsleep) return;
        _state.Now++;
        if (!_state.IsLeader)
        {
            _elections.Tick(leaderNodeAnswers);
            return;
        }

        if (_transfer.HasTakenTooLong) GiveUpTransfer();
        if (_state.IsLeader) _leader.Tick();
    }

    private void DiskDone(ulong number)
    {
        LogIndex through = _state.Writes.Complete(number);
        if (through <= DurableIndex) return;
        _state.DurableIndex = through;
        if (_state.IsLeader) _leader.DiskDone();
    }

    private void Read(ulong id)
    {
        _quiescence.Wake(sendHeartbeat: false);
        if (_state.IsLeader) _leader.Read(_state.Self, id);
        else _forwardedReads.Add(id);
    }

    private void Transfer(NodeId target)
    {
        if (!_transfer.CanBegin(ref target))
        {
            _state.Effects.ProposalRefused = true;
            return;
        }

        _quiescence.Wake(sendHeartbeat: true);
        _transfer.Begin(target);
    }

    /// <summary>A successor that was told to start an election may do so at any time, so this member begins another term.</summary>
    private void GiveUpTransfer()
    {
        if (!_transfer.GiveUp()) return;
        _leader.StepDown(Term);
        _elections.CampaignNow();
    }

    private void Installed(in RaftInput input)
    {
        if (input.Index <= AppliedIndex) return;
        _quiescence.Wake(sendHeartbeat: true);
        if (input.Term > Term) _receiver.AdoptTerm(input.Term);
        bool isFirstCommit = !HasCommittedInTerm;
        _followerLog.InstallSnapshot(input.Index, input.Term, input.NextOffset, input.Membership!);
        if (_state.IsLeader) _leader.SnapshotInstalled(isFirstCommit);
        else if (Leader.IsSome)
        {
            // Acknowledge the snapshot as if the leader had sent its entries in an append.
            RaftMessage impliedAppend = new() { Kind = MessageKind.Append, From = Leader, To = _state.Self, Term = Term };
            _replies.Send(impliedAppend, MessageKind.AppendReply, index: input.Index);
        }
    }

    private void PeerLost(NodeId node)
    {
        if (_members.Find(node) is not { } peer) return;
        peer.IsLost = true;
        if (!_quiescence.StaysAsleepWithout(node)) _quiescence.Wake(sendHeartbeat: true);
        peer.LostAt = _state.Now;
        _elections.PeerLost(node);
        if (!_state.IsLeader) return;
        if (peer.State != ReplicationState.Snapshot) peer.Probe(peer.Match.Next);
        if (_transfer.IsTo(node)) GiveUpTransfer();
    }

    private void PeerBack(NodeId node)
    {
        if (_members.Find(node) is not { } peer) return;
        bool staysAsleep = _quiescence.StaysAsleepWith(peer);
        peer.IsLost = false;
        if (staysAsleep) return;
        _quiescence.Wake(sendHeartbeat: true);
        if (!_state.IsLeader)
        {
            if (!Leader.IsSome) _forwardedReads.SendRequest(node); // Wakes a sleeping leader there, which saves an election.
            return;
        }

        _quiescence.CancelSleep(); // The lease of a sleeping leader counts only contacts that are older than its request.
        _rounds.Send(peer);
        _replication.Send(peer);
    }

    private void CheckInvariants(in Before before, RaftEffects effects)
    {
        Invariant.Require(FirstIndex <= CommitIndex.Next && CommitIndex <= LastIndex);
        Invariant.Require(AppliedIndex <= CommitIndex);
        Invariant.Require(DurableIndex <= LastIndex);
        Invariant.Require(Term >= before.HardState.Term);
        Invariant.Require(Term > before.HardState.Term || before.HardState.Vote == HardState.Vote || !before.HardState.Vote.IsSome);
        Invariant.Require(CommitIndex >= before.Commit);
        Invariant.Require(DurableIndex >= before.Durable || effects.TruncateFrom.HasValue);
        bool wasLeaderOfThisTerm = before.Role == RaftRole.Leader && Term == before.HardState.Term;
        Invariant.Require(!wasLeaderOfThisTerm || (LastIndex >= before.Last && !effects.TruncateFrom.HasValue));
    }

    private readonly record struct Before(
        RaftRole Role, NodeId Leader, HardState HardState, LogIndex Last, LogIndex Durable, LogIndex Commit, Membership Membership,
        bool IsAsleep);
}
