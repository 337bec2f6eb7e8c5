using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Broker.Liveness;

/// <summary>The times by which a node decides who is alive, and who leads. All follow from the election timeout.</summary>
/// <remarks>
/// <para>
/// <b>Why two leaders never both serve reads.</b> A leader serves reads only while it has a lease (<c>LeaderLease</c>). The lease rests
/// on a promise: a voter that hears from a leader elects no other for an election timeout, not even itself (<c>LeaderStickiness</c>).
/// </para>
/// <code>
///   leader   sends a heartbeat |============ lease: 375 ms ============|
///   voter                        hears it |=============== promise: 500 ms ===============| may vote
/// </code>
/// <para>
/// The lease counts from the moment when the leader <i>sent</i> a heartbeat that a majority then answered. So it begins before each of
/// their promises, and it is shorter. A new leader needs a majority too, and two majorities share a voter. So the old lease is over
/// before anybody else is elected. Every read compares the lease with the clock, so a leader that was paused or cut off refuses to read
/// although it still believes that it leads.
/// </para>
/// <list type="bullet">
/// <item>
/// <b>Clocks</b> need not agree on the time, only on its speed. A voter counts its promise as ten ticks of 50 ms. Late ticks lengthen it.
/// After a delay ticks may also come early, but the <see cref="Ticker"/> never sends ten in less than 425 ms. The rest above 375 ms allows
/// for clocks whose speeds differ by 10 %.
/// </item>
/// <item>
/// <b>An idle partition sleeps</b>: it has no heartbeats, and the pings between the nodes renew its lease instead. A voter that agrees to
/// sleep keeps its promise until its node gives up the contact with the leader's node, and for an election timeout after that. Whenever a
/// node gives up a contact, it changes a number that all its pings carry (<see cref="PeerContact"/>). The leader counts only voters that
/// have agreed, and only while their nodes still send the same number as before (<see cref="FailureDetector.ConfirmedAt"/>).
/// </item>
/// <item>
/// <b>Election timeouts may differ.</b> Pings name them (<see cref="ElectionTimeouts"/>). A voter whose leader has a longer one counts only
/// every second or n-th tick, so that its promise lasts as long as the leader assumes.
/// </item>
/// <item><b>A peer that says it is stalled</b> counts as lost for the replicas, so the contact's number changes first, too.</item>
/// <item><b>A voter that restarts</b> has forgotten its last leader, so it refuses all votes for the longest timeout that it knew.</item>
/// <item><b>In a transfer of leadership</b>, the successor may be elected at once. The leader ends its lease before it says so.</item>
/// <item>
/// <b>A process that has ended</b> serves no reads, so voters do not wait for its lease. They know that it has ended when its connection
/// was closed and its port refuses a new one.
/// </item>
/// <item><b>Followers</b> have no lease. They ask the leader, which first has a majority confirm that it leads (ReadIndex).</item>
/// </list>
/// <para>
/// <b>The argument fails</b> if a virtual machine is paused together with all its clocks. It also fails if a proxy between the nodes ends,
/// because that closes and refuses connections like the end of a process. A former leader may then serve old reads for one more lease
/// (docs/reference/guarantees.md). No write is lost, because commits depend on no clock.
/// </para>
/// <para>
/// Only <see cref="Tick"/> and <see cref="Lease"/> matter for safety. The other values decide how soon a node counts as lost. A wrong guess
/// there costs an election or a wait, never an old read. docs/decisions/liveness.md lists these rules.
/// </para>
/// </remarks>
/// <param name="ElectionTimeout">chronik.raft.election-timeout. The comments name the times for its default of 500 ms.</param>
internal sealed record LivenessOptions(TimeSpan ElectionTimeout)
{
    /// <summary>The part of an election timeout that a lease lasts.</summary>
    public const double LeaseFraction = 0.75;

    /// <summary>After a pause of a peer, its <see cref="SilenceLimit"/> is this multiple of the pause.</summary>
    public const int PauseFactor = 4;

    /// <summary>A raised <see cref="SilenceLimit"/> falls by one second in so many seconds.</summary>
    public const int FadeFactor = 8;

    public static readonly LivenessOptions Default = new(TimeSpan.FromMilliseconds(500));

    /// <summary>The times that a Raft group counts in ticks: until a heartbeat, an election, and sleep.</summary>
    public RaftOptions Raft { get; init; } = new() { Self = NodeId.None };

    /// <summary>The time between two ticks of a group that is awake: 50 ms.</summary>
    public TimeSpan Tick => ElectionTimeout / Raft.ElectionTimeoutTicks;

    /// <summary>How long a leader serves reads after it sent a heartbeat or ping that a majority answered: 375 ms.</summary>
    public TimeSpan Lease => ElectionTimeout * LeaseFraction;

    /// <summary>The time between two pings to a peer: 100 ms. A ping is confirmed by the peer's next one, well within a lease.</summary>
    public TimeSpan PingInterval { get; init; } = ElectionTimeout / 5;

    /// <summary>A peer that is silent for so long is lost, unless it has paused lately: 1 s.</summary>
    public TimeSpan SilenceTimeout { get; init; } = 2 * ElectionTimeout;

    /// <summary>A peer that has paused lately may be silent for longer, but at most for this time: 5 s.</summary>
    public TimeSpan MaxSilenceTimeout { get; init; } = 10 * ElectionTimeout;

    /// <summary>If a round of pings is so long after the last, this node has paused, and blames no peer for the silence: 500 ms.</summary>
    public TimeSpan OwnPause => SilenceTimeout / 2;

    /// <summary>While a peer is stalled, followers check this often that its leaders still answer: 2 s.</summary>
    public TimeSpan DoubtInterval => 4 * ElectionTimeout;

    /// <summary>While more groups are awake, the node is crowded: their votes and heartbeats wait 5 ms to share a frame.</summary>
    public int CrowdedGroups { get; init; } = 200;
}
