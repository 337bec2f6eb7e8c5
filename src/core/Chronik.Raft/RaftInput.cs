using Chronik.Model;

namespace Chronik.Raft;

/// <summary>An entry for the leader to append. The core assigns its index and term.</summary>
/// <param name="NextOffset">The partition's log end offset after the entry. A batch increases it, other entries do not.</param>
/// <param name="Payload">The shell holds the reference until the entry is applied or truncated.</param>
internal readonly record struct ProposedEntry(EntryKind Kind, KafkaOffset NextOffset, BufferSlice Payload);

/// <summary>An event for the Raft core. It comes from the shell: the code around the core that does the I/O.</summary>
internal readonly struct RaftInput
{
    private RaftInput(InputKind kind) => Kind = kind;

    internal enum InputKind : byte
    {
        Tick,
        Propose,
        DiskDone,
        Receive,
        ReadIndex,
        TransferTo,
        ChangeMembership,
        SnapshotSent,
        Installing,
        Installed,
        PeerLost,
        PeerEnded,
        PeerBack,
        Wake,
        LeaderGone,
        AdoptTerm,
    }

    internal InputKind Kind { get; }

    internal IReadOnlyList<ProposedEntry>? Proposals { get; private init; }

    internal RaftMessage Message { get; private init; }

    internal Membership? Membership { get; private init; }

    internal NodeId Node { get; private init; }

    internal LogIndex Index { get; private init; }

    internal Term Term { get; private init; }

    internal KafkaOffset NextOffset { get; private init; }

    internal ulong Number { get; private init; }

    internal bool LeaderNodeAnswers { get; private init; }

    /// <summary>With a tick or the end of a peer: true while another voter would be a better leader than this member.</summary>
    internal bool Yields { get; init; }

    internal bool IsInstalled { get; private init; }

    /// <summary>Has no effect. It stays because programs may set it.</summary>
    public bool IsCrowded { get; init; }

    /// <summary>
    /// One tick has passed. The first tick makes a group's only voter start an election, so the shell sends it at once. A sleeping group
    /// (<see cref="RaftCore.IsAsleep"/>) needs none.
    /// </summary>
    /// <param name="leaderNodeAnswers">
    /// True if the node of <see cref="RaftCore.Leader"/> was heard from within half an election timeout. Then the leader may be silent only
    /// because its node is busy.
    /// </param>
    public static RaftInput Tick(bool leaderNodeAnswers = false) => new(InputKind.Tick) { LeaderNodeAnswers = leaderNodeAnswers };

    /// <summary>Appends all of these with one disk write, or none (<see cref="RaftEffects.ProposalRefused"/>).</summary>
    /// <param name="entries">At least one, and no membership change. Only read during the step.</param>
    public static RaftInput Propose(IReadOnlyList<ProposedEntry> entries) => new(InputKind.Propose) { Proposals = entries };

    /// <summary>All disk writes up to this one are durable. An answer may be left out if a later one follows.</summary>
    /// <param name="writeNumber">The <see cref="RaftEffects.WriteNumber"/> of a step that had a write.</param>
    public static RaftInput DiskDone(ulong writeNumber) => new(InputKind.DiskDone) { Number = writeNumber };

    /// <summary>
    /// A message has arrived. The core keeps the payloads of entries that it appends (<see cref="RaftEffects.Append"/>); the shell holds a
    /// reference to them until they are applied or truncated.
    /// </summary>
    public static RaftInput Receive(in RaftMessage message) => new(InputKind.Receive) { Message = message };

    /// <summary>A linearizable read, on any member. The answer may come in a later step (<see cref="ReadGrant"/>).</summary>
    public static RaftInput ReadIndex(ulong id) => new(InputKind.ReadIndex) { Number = id };

    /// <summary>
    /// Asks the leader to transfer leadership to a voter (thesis, 3.10). Appended entries are committed first. Proposals are only refused
    /// once the voter has nearly everything (<see cref="RaftCore.IsHandingOver"/>), for at most half an election timeout and two round
    /// trips; after that, an unfinished transfer is given up. Refused (<see cref="RaftEffects.ProposalRefused"/>) if this member does not
    /// lead, if the voter cannot take over, or if another transfer has already come that far.
    /// </summary>
    /// <param name="target">None: the voter with the longest log.</param>
    public static RaftInput TransferTo(NodeId target) => new(InputKind.TransferTo) { Node = target };

    /// <summary>
    /// Asks the leader to change the members. The core enters and leaves the joint configuration by itself (thesis, 4.3); a change of
    /// learners alone needs none. Refused (<see cref="RaftEffects.ProposalRefused"/>) while another change is under way, before this leader
    /// has committed in its term, and on a member that does not lead. A new voter should first catch up as a learner.
    /// </summary>
    /// <param name="target">The new members; not joint.</param>
    public static RaftInput ChangeMembership(Membership target) => new(InputKind.ChangeMembership) { Membership = target };

    /// <summary>The receiver has installed a snapshot from <see cref="RaftEffects.SnapshotsNeeded"/>, or the transfer has failed.</summary>
    public static RaftInput SnapshotSent(NodeId peer, bool ok) => new(InputKind.SnapshotSent) { Node = peer, IsInstalled = ok };

    /// <summary>
    /// A snapshot is complete and about to become durable. Later entries that contradict it must go first: if the step has a write, the
    /// snapshot may only become durable after that write. Otherwise a restart could find the snapshot, and after it entries that never
    /// followed it.
    /// </summary>
    /// <param name="index">The last entry that the snapshot covers.</param>
    public static RaftInput Installing(LogIndex index, Term term) => new(InputKind.Installing) { Index = index, Term = term };

    /// <summary>
    /// A durable snapshot has replaced this node's state machine: everything up to <paramref name="index"/> is applied. Ignored if
    /// <see cref="RaftCore.AppliedIndex"/> has come as far already. Comes after <see cref="Installing"/>.
    /// </summary>
    /// <param name="next">The log end offset after that entry.</param>
    public static RaftInput Installed(LogIndex index, Term term, KafkaOffset next, Membership membership) =>
        new(InputKind.Installed) { Index = index, Term = term, NextOffset = next, Membership = membership };

    /// <summary>
    /// A node is unreachable. If it led this group, its followers start elections an election timeout after they last heard from it, the
    /// preferred ones first. A leader wakes, and checks whether it still has a majority.
    /// </summary>
    /// <remarks>
    /// A sleeping leader leads while its node has unbroken contact with the nodes of a majority. So the contact must count as broken, on
    /// both nodes, before any group here learns of it, even if the two nodes hear from each other again.
    /// </remarks>
    public static RaftInput PeerLost(NodeId peer) => new(InputKind.PeerLost) { Node = peer };

    /// <summary>The process of a lost node has ended. If it led this group, its followers need not wait for its lease.</summary>
    public static RaftInput PeerEnded(NodeId peer) => new(InputKind.PeerEnded) { Node = peer };

    public static RaftInput PeerBack(NodeId peer) => new(InputKind.PeerBack) { Node = peer };

    /// <summary>Marks the terms of a group that this one replaces as used: every later leader has a higher term.</summary>
    public static RaftInput AdoptTerm(Term term) => new(InputKind.AdoptTerm) { Term = term };

    /// <summary>A node has said that it no longer leads this group. A sleeping group would not notice otherwise.</summary>
    public static RaftInput LeaderGone(NodeId node) => new(InputKind.LeaderGone) { Node = node };

    /// <summary>Ends the sleep. A leader speaks to its followers at once.</summary>
    public static RaftInput Wake() => new(InputKind.Wake);
}
