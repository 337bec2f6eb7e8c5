using Chronik.Model;

namespace Chronik.Raft;

/// <summary>The settings of one member of a group.</summary>
internal sealed record RaftOptions
{
    /// <summary>A member may be silent for this multiple of its timeout while its node is reachable: it may only be busy.</summary>
    internal const int BusyFactor = 5;

    public required NodeId Self { get; init; }

    /// <summary>
    /// Ticks without a leader before a voter starts an election; each wait is drawn from [n, 2n). Too small: a pause deposes healthy
    /// leaders. Too large: the group misses a dead leader for that long. A group's only voter does not wait.
    /// </summary>
    public int ElectionTimeoutTicks { get; init; } = 10;

    /// <summary>Ticks between two heartbeats of a leader that is awake; well below the election timeout.</summary>
    public int HeartbeatTicks { get; init; } = 2;

    /// <summary>
    /// Ticks without work before a group sleeps. It then has no ticks and no heartbeats until something happens. 0: never. The shell must
    /// report lost nodes (<see cref="RaftInput.PeerLost"/>), because a sleeping group does not notice them.
    /// </summary>
    public int QuiesceTicks { get; init; } = 20;

    /// <summary>Appends that may be under way to one follower.</summary>
    public int InflightMessages { get; init; } = 32;

    /// <summary>Bytes of payload that may be under way to one follower; one message may exceed this.</summary>
    public int InflightBytes { get; init; } = 4 << 20;

    /// <summary>Bytes of payload in one append, unless a single entry is larger.</summary>
    public int MessageBytes { get; init; } = 256 << 10;

    /// <summary>
    /// The seed of all random numbers, together with <see cref="Self"/>: members may share it, and the same pair gives the same waits. It
    /// should differ between two starts of a member, so that late answers to earlier requests can be told apart.
    /// </summary>
    public ulong Seed { get; init; }

    /// <summary>Rules that a test switches off.</summary>
    internal PlantedFault PlantedFault { get; init; }
}

/// <summary>The state that a member finds on its disk when it starts. All of it is durable.</summary>
internal sealed class RaftRestart
{
    public HardState HardState { get; init; } = new(Term.Zero, NodeId.None);

    /// <summary>The last entry that the checkpoint covers; the state machine has applied everything up to it. 0: no checkpoint.</summary>
    public LogIndex SnapshotIndex { get; init; }

    /// <summary>The term of that entry.</summary>
    public Term SnapshotTerm { get; init; }

    /// <summary>The log end offset after that entry.</summary>
    public KafkaOffset SnapshotNextOffset { get; init; }

    /// <summary>
    /// The members as of the checkpoint (<see cref="RaftCore.MembershipAt"/>). Without a checkpoint, the first members of the group, the
    /// same on all of them. <see cref="Membership.Empty"/>: a node that joins, and learns the members from the leader.
    /// </summary>
    public Membership Membership { get; init; } = Membership.Empty;

    /// <summary>
    /// The entries after the checkpoint, in order and without gaps. They return as committed entries with the payloads given here. A
    /// payload may be empty if the shell reads it when it applies the entry, but those of membership changes must be present.
    /// </summary>
    public IReadOnlyList<LogEntry> Entries { get; init; } = [];

    /// <summary>Reads a change of the membership whose payload is not in <see cref="Entries"/>.</summary>
    internal Func<LogIndex, Membership>? ReadMembership { get; init; }

    /// <summary>
    /// True if this node has lost, or may have lost, votes or entries that were durable. It then neither votes nor starts elections nor
    /// counts, until a leader knows that nothing it may have forgotten matters (<see cref="RaftEffects.Recovered"/>). Messages to or from
    /// the node before its loss must no longer arrive.
    /// </summary>
    public bool IsRecovering { get; init; }

    /// <summary>
    /// With <see cref="IsRecovering"/>: a number, 0 or more, that this node never used before, such as a random one. A leader's permission
    /// to vote is only valid for the life with this number, not for an earlier or later one that lost its disk.
    /// </summary>
    public long Life { get; init; }
}
