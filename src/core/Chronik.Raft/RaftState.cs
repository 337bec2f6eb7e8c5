using Chronik.Model;

namespace Chronik.Raft;

/// <summary>The state that all rules of a member share (Raft paper, figure 2, "State").</summary>
internal sealed class RaftState
{
    private HardState _hardStateBefore; // At the start of this step.

    public RaftState(RaftOptions options, RaftRestart restart)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(options.ElectionTimeoutTicks, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.HeartbeatTicks, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.InflightMessages, 1);
        ArgumentOutOfRangeException.ThrowIfNegative(restart.Life);
        Options = options;
        Self = options.Self;
        HardState = restart.HardState;
        // The node may have crashed after it installed a snapshot, but before it stored the snapshot's term as its own.
        if (restart.SnapshotTerm > Term) HardState = new HardState(restart.SnapshotTerm, NodeId.None);
        IsRecovering = restart.IsRecovering;
        Life = new LogIndex(restart.Life);
        Log = new RaftLog(restart.SnapshotIndex, restart.SnapshotTerm, restart.SnapshotNextOffset);
        if (restart.Entries is StoredEntries stored) Log.BeginWith(stored);
        else foreach (LogEntry entry in restart.Entries) Log.Append(entry);
        Invariant.Require(Log.LastTerm <= Term);
        Log.LeavePayloadsOnDisk(Log.Last);
        CommitIndex = restart.SnapshotIndex;
        DurableIndex = Log.Last;
    }

    public RaftOptions Options { get; }

    public NodeId Self { get; }

    public RaftLog Log { get; }

    public PendingWrites Writes { get; } = new();

    /// <summary>The effects of the present step.</summary>
    public RaftEffects Effects { get; private set; } = null!;

    /// <summary>In ticks; stands still while the group sleeps.</summary>
    public long Now { get; set; }

    public RaftRole Role { get; set; }

    public bool IsLeader => Role == RaftRole.Leader;

    public NodeId Leader { get; set; } = NodeId.None;

    public HardState HardState { get; set; }

    public Term Term => HardState.Term;

    public LogIndex CommitIndex { get; set; }

    public LogIndex DurableIndex { get; set; }

    public bool IsAsleep { get; set; }

    /// <inheritdoc cref="RaftInput.Yields"/>
    public bool Yields { get; set; }

    /// <summary>When this leader last had work.</summary>
    public long WorkedAt { get; set; }

    /// <summary>See <see cref="RaftRestart.IsRecovering"/>.</summary>
    public bool IsRecovering { get; private set; }

    /// <summary>Not an index: a unique number that this member chose after it lost its disk (<see cref="RaftRestart.Life"/>).</summary>
    public LogIndex Life { get; }

    public bool HasCommittedInTerm => IsLeader && Log.TermAt(CommitIndex) == Term;

    /// <summary>True if the present term and vote are durable.</summary>
    public bool IsHardStateDurable => Writes.IsHardStateDurable && HardState == _hardStateBefore;

    public bool Has(PlantedFault fault) => (Options.PlantedFault & fault) != 0;

    public void BeginStep(RaftEffects effects)
    {
        Effects = effects;
        _hardStateBefore = HardState;
    }

    public void EndStep() => Effects = null!; // An idle group holds on to no buffers.

    /// <summary>Adopts a later term, or gives up the role in this one.</summary>
    public void BecomeFollower(Term term, NodeId leader)
    {
        Invariant.Require(term >= Term);
        if (term > Term) HardState = new HardState(term, NodeId.None);
        Role = RaftRole.Follower;
        Leader = leader;
    }

    /// <summary>
    /// Ticks to wait for an answer: an election timeout plus the round trip, but at most two election timeouts. Leases may not rely on
    /// this: a member is loyal to its leader for one election timeout, and no longer.
    /// </summary>
    public int TimeoutWith(int roundTrip) => Options.ElectionTimeoutTicks + Math.Min(roundTrip, Options.ElectionTimeoutTicks);

    public void Commit(LogIndex through)
    {
        if (through <= CommitIndex) return;
        Effects.CommitsStored |= CommitIndex < Log.LastStored;
        LogIndex first = CommitIndex < Log.LastStored ? Log.LastStored.Next : CommitIndex.Next;
        for (LogIndex index = first; index <= through; index = index.Next) Effects.Committed.Add(Log.Unapplied(index));
        CommitIndex = through;
    }

    /// <summary>
    /// Ends the recovery from a lost disk if the leader's message permits this member to vote, and names its present <see cref="Life"/>.
    /// The member may have forgotten a vote in this term, so it records one for that leader.
    /// </summary>
    public void Recover(in RaftMessage message)
    {
        if (!IsRecovering || !message.Has(MessageFlags.MayVote) || message.Hint != Life) return;
        IsRecovering = false;
        if (!HardState.Vote.IsSome) HardState = new HardState(Term, message.From);
        Effects.Recovered = true;
    }
}
