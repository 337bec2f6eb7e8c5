namespace Chronik.Groups;

/// <summary>Why a group rebalances. Tools show these words as they are, so a new one needs no new tool.</summary>
internal static class RebalanceCause
{
    public const string Joined = "joined";
    public const string Left = "left";
    public const string SessionExpired = "session expired";
    public const string Missed = "missed the rebalance";
    public const string SubscriptionChanged = "subscription changed";
    public const string JoinedAgain = "joined again";
    public const string TopicsChanged = "topics changed";
    public const string AssignmentRefused = "assignment not stored";
}

/// <summary>A change that makes a group rebalance. Changes that come close together may share one rebalance.</summary>
/// <param name="Cause">One of <see cref="RebalanceCause"/>.</param>
/// <param name="MemberId">Empty if no member is the cause; so are the client id and the host then.</param>
/// <param name="Reason">What the client gave as its reason; null for none.</param>
internal sealed record RebalanceEvent(string Cause, string MemberId = "", string ClientId = "", string Host = "", string? Reason = null)
{
    private const int Overhead = 200;

    public long AtMs { get; init; }

    /// <summary>How often in a row this member, and those that it has replaced, came back or asked for a rebalance.</summary>
    public int Repeats { get; init; }

    /// <summary>When that row began.</summary>
    public long SinceMs { get; init; }

    /// <summary>For a member that fell silent soon after it joined: when it joined. Else null.</summary>
    public long? DiedYoungSinceMs { get; init; }

    /// <summary>For a departure: true once a new member has taken this one's place.</summary>
    public bool IsReplaced { get; set; }

    public bool IsDeparture => Cause is RebalanceCause.Left or RebalanceCause.SessionExpired or RebalanceCause.Missed;

    public long Bytes => Overhead + (sizeof(char) * (MemberId.Length + ClientId.Length + Host.Length + (Reason?.Length ?? 0)));

    public static RebalanceEvent Of(string cause, GroupMember member, string? reason = null) =>
        new(cause, member.Id, member.ClientId, member.ClientHost, reason);

    public static RebalanceEvent Of(string cause, ImageMember member, string? reason = null) =>
        new(cause, member.Id, member.ClientId, member.ClientHost, reason);
}
