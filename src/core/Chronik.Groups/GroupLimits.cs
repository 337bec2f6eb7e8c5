using Chronik.Model;

namespace Chronik.Groups;

/// <summary>
/// A coordinator's limits. When one refuses a request, <c>CoordinatorReply.Refusal</c> names its key, so that an operator knows which
/// setting to change. They never change while the coordinator exists.
/// </summary>
public sealed record GroupLimits
{
    internal const string OffsetMemoryKey = "chronik.limits.offset-memory";

    /// <summary>
    /// <c>group.min.session.timeout.ms</c>, default 6 s. Shorter sessions get INVALID_SESSION_TIMEOUT: a garbage collection would look like
    /// a dead member.
    /// </summary>
    public int SessionTimeoutMinMs { get; init; } = 6_000;

    /// <summary>
    /// <c>group.max.session.timeout.ms</c>, default 30 min. Longer sessions get INVALID_SESSION_TIMEOUT: a dead member would hold its
    /// partitions for that long.
    /// </summary>
    public int SessionTimeoutMaxMs { get; init; } = 1_800_000;

    /// <summary>
    /// The longest rebalance timeout, default 24 h. A client that asks for more (some ask for 2^31-1 ms) is accepted, but removed from a
    /// rebalance after this time.
    /// </summary>
    public int RebalanceTimeoutMaxMs { get; init; } = 86_400_000;

    /// <summary>
    /// <c>group.initial.rebalance.delay.ms</c>, default 3 s: how long the first rebalance of an empty group waits for more members. Too
    /// small: a group that starts with many members rebalances many times. Too large: consumption starts late. 0: no wait.
    /// </summary>
    public int InitialRebalanceDelayMs { get; init; } = 3_000;

    /// <summary>For tests: a rule that the coordinator breaks.</summary>
    internal GroupFault PlantedFault { get; init; }

    /// <summary>
    /// How long the first join of a member may wait, default 5 min. Then the member gets UNKNOWN_MEMBER_ID and can join again. This removes
    /// the joins of clients that gave up and returned with a new id.
    /// </summary>
    public int NewMemberJoinTimeoutMs { get; init; } = 300_000;

    /// <summary><c>group.max.size</c>, default 10,000 members. Further members get GROUP_MAX_SIZE_REACHED.</summary>
    public int GroupSizeMax { get; init; } = 10_000;

    /// <summary>
    /// Memory for the members' metadata and assignments, shared by coordinators. When a group exceeds its share, joins get
    /// GROUP_MAX_SIZE_REACHED and assignments UNKNOWN_SERVER_ERROR. When all of the memory is used, requests that need more get
    /// COORDINATOR_NOT_AVAILABLE, which clients retry.
    /// </summary>
    public GroupMemory Memory { get; init; } = new();

    /// <summary>
    /// Memory for groups and their offsets, shared by coordinators. Near its limit new groups get COORDINATOR_NOT_AVAILABLE, and at the
    /// limit further offsets do. Existing offsets can still change.
    /// </summary>
    internal MemoryAccount? OffsetMemory { get; init; }

    /// <summary>
    /// <c>groups.max-pending-members</c>, default 10,000 per group: members that got an id (KIP-394) and have not joined yet. Further ones
    /// get COORDINATOR_NOT_AVAILABLE, which clients retry.
    /// </summary>
    public int PendingMembersMax { get; init; } = 10_000;

    /// <summary>
    /// <c>groups.max-groups</c>, default 100,000 per coordinator. Further groups get COORDINATOR_NOT_AVAILABLE;
    /// existing ones are not affected.
    /// </summary>
    public int GroupsMax { get; init; } = 100_000;

    /// <summary>
    /// <c>groups.max-offsets</c>, default 1,000,000 per coordinator. Offsets for further partitions get COORDINATOR_NOT_AVAILABLE; existing
    /// offsets can still change.
    /// </summary>
    public int OffsetsMax { get; init; } = 1_000_000;

    /// <summary>
    /// <c>groups.max-writes-in-flight</c>, default 10,000 per coordinator: writes that are not committed yet. Above it, offset commits get
    /// COORDINATOR_NOT_AVAILABLE until the log catches up.
    /// </summary>
    public int WritesInFlightMax { get; init; } = 10_000;

    /// <summary>
    /// <c>offset.metadata.max.bytes</c>, default 4096 characters of text with a committed offset. A partition with more gets
    /// OFFSET_METADATA_TOO_LARGE.
    /// </summary>
    public int OffsetMetadataMax { get; init; } = 4_096;

    /// <summary>
    /// <c>offsets.retention.minutes</c>, default 7 days, here in milliseconds: how long offsets are kept after the last member has left,
    /// or, in a group that never had members, after their last commit.
    /// </summary>
    public long OffsetsRetentionMs { get; init; } = 7L * 24 * 60 * 60 * 1000;

    /// <summary>How long the offsets of a deleted topic are kept for an undo, in milliseconds; 0 without an object store.</summary>
    internal long DeletedOffsetsRetentionMs { get; init; }

    /// <summary><c>offsets.retention.check.interval.ms</c>, default 10 min: how often to look for expired offsets and groups.</summary>
    public long OffsetsRetentionCheckMs { get; init; } = 600_000;
}
