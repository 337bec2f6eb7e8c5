namespace Chronik.Groups;

internal enum GroupTimerKind
{
    /// <summary>A member's session, or the time that a pending member has to join.</summary>
    Session,

    /// <summary>How long a rebalance waits for joins.</summary>
    Join,

    /// <summary>How long a generation waits for SyncGroup requests.</summary>
    Sync,

    /// <summary>How long a member may take to give partitions back.</summary>
    Revocation,

    /// <summary>The next request to leaders of partitions that a share group is to read.</summary>
    Begin,

    /// <summary>The next search for expired offsets.</summary>
    Sweep,
}

/// <summary>Identifies a timer. Setting one again replaces it.</summary>
internal readonly record struct GroupTimerKey(GroupTimerKind Kind, string GroupId, string MemberId)
{
    public static readonly GroupTimerKey Sweep = new(GroupTimerKind.Sweep, "", "");

    public static GroupTimerKey SessionOf(Membership group, string memberId) => new(GroupTimerKind.Session, group.Id, memberId);

    public static GroupTimerKey RevocationOf(Membership group, string memberId) => new(GroupTimerKind.Revocation, group.Id, memberId);

    public static GroupTimerKey BeginOf(Membership group) => new(GroupTimerKind.Begin, group.Id, "");

    public static GroupTimerKey JoinOf(Membership group) => new(GroupTimerKind.Join, group.Id, "");

    public static GroupTimerKey SyncOf(Membership group) => new(GroupTimerKind.Sync, group.Id, "");
}
