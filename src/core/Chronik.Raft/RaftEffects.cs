using Chronik.Model;

namespace Chronik.Raft;

/// <summary>A linearizable read may proceed once everything up to <paramref name="Index"/> is applied here.</summary>
/// <param name="Id">The number from <see cref="RaftInput.ReadIndex"/>.</param>
internal readonly record struct ReadGrant(ulong Id, LogIndex Index);

/// <summary>
/// The tasks that a step leaves for the shell, the code around the core that does the I/O. The shell owns and reuses this object, and calls
/// <see cref="Clear"/> before each step.
/// </summary>
/// <remarks>
/// The hard state, truncation and entries of a step form one disk write, in that order. <see cref="Messages"/> need not wait for it;
/// <see cref="AfterWrite"/> must. Disk writes become durable in the order of their numbers.
/// </remarks>
internal sealed class RaftEffects
{
    private const int KeptEntries = 4096;

    /// <summary>The hard state comes first in this step's disk write.</summary>
    public HardState? HardState { get; internal set; }

    /// <summary>
    /// Remove the entries from this index on, and release their payloads, before adding <see cref="Append"/>. None of them was committed.
    /// </summary>
    public LogIndex? TruncateFrom { get; internal set; }

    /// <summary>The entries of this step's disk write, in order.</summary>
    public List<LogEntry> Append { get; } = [];

    public bool HasWrite => HardState.HasValue || TruncateFrom.HasValue || Append.Count > 0;

    /// <summary>Counts up from 1 without gaps. If this step has no write, the number of the latest one.</summary>
    public ulong WriteNumber { get; internal set; }

    public List<RaftMessage> Messages { get; } = [];

    /// <summary>Messages that may only leave once the write <see cref="WriteNumber"/> is durable.</summary>
    public List<RaftMessage> AfterWrite { get; } = [];

    /// <summary>
    /// The entries that this step has committed, in order. The shell applies them, and then calls <see cref="RaftCore.Applied"/>. Each
    /// entry appears once in the life of a <see cref="RaftCore"/>. On a follower, it may not be durable yet.
    /// </summary>
    public List<LogEntry> Committed { get; } = [];

    /// <summary>
    /// True if this step has committed <see cref="StoredEntries"/>. They are too many for <see cref="Committed"/>, so the shell applies
    /// <see cref="RaftCore.UnappliedTo"/> instead.
    /// </summary>
    internal bool CommitsStored { get; set; }

    /// <summary>Reads that may proceed once their index is applied.</summary>
    public List<ReadGrant> ReadsGranted { get; } = [];

    /// <summary>The reader may try again.</summary>
    public List<ulong> ReadsRefused { get; } = [];

    /// <summary>Send each of these peers a snapshot, and always answer with <see cref="RaftInput.SnapshotSent"/>.</summary>
    public List<NodeId> SnapshotsNeeded { get; } = [];

    public bool RoleChanged { get; internal set; }

    /// <summary>True if <see cref="RaftCore.Membership"/> has changed, by an entry, a truncation or a snapshot.</summary>
    public bool MembershipChanged { get; internal set; }

    /// <summary>A refused proposal, transfer or membership change had no effect.</summary>
    public bool ProposalRefused { get; internal set; }

    /// <summary>This member may vote again. Once the write is durable, drop <see cref="RaftRestart.IsRecovering"/>.</summary>
    public bool Recovered { get; internal set; }

    /// <summary>
    /// The leader under which this member slept and that does not answer; otherwise none. Before the next tick, this node breaks its
    /// contact with the leader's node, as it does before <see cref="RaftInput.PeerLost"/>.
    /// </summary>
    public NodeId LeaderGivenUp { get; internal set; } = NodeId.None;

    /// <summary>True if <see cref="RaftCore.IsAsleep"/> has changed: ticks must start or stop.</summary>
    public bool AwakeChanged { get; internal set; }

    public void Clear()
    {
        HardState = null;
        TruncateFrom = null;
        WriteNumber = 0;
        Append.Clear();
        Messages.Clear();
        AfterWrite.Clear();
        Committed.Clear();
        if (Committed.Capacity > KeptEntries) Committed.Capacity = 0; // A follower that was far behind has made it large.
        CommitsStored = false;
        ReadsGranted.Clear();
        ReadsRefused.Clear();
        SnapshotsNeeded.Clear();
        RoleChanged = false;
        MembershipChanged = false;
        ProposalRefused = false;
        Recovered = false;
        LeaderGivenUp = NodeId.None;
        AwakeChanged = false;
    }
}
