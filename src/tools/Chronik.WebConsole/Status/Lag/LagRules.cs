using Chronik.Admin;

namespace Chronik.WebConsole;

/// <summary>Decides whether a group needs attention. All thresholds for that are here; docs/reference/console.md repeats them.</summary>
/// <remarks>
/// A place is a partition in which a group has lag. It has two durations: <c>StillMs</c> since the group last advanced there or changed its
/// members, and <c>WatchedMs</c> since this node first saw lag at the current offset. The timestamp of the first unread record is negative
/// if the record has none, and null if only markers and aborted records wait.
/// </remarks>
internal static class LagRules
{
    /// <summary>
    /// A group is stuck or stopped when a record has waited this long, and the offset before it has not advanced. Kafka Streams commits
    /// every 30 s, and Kafka Connect every 60 s.
    /// </summary>
    public const long StandstillMs = 90_000;

    /// <summary>A group is stuck when it waits at a transaction that has been open for this long.</summary>
    public const long TransactionMs = TransactionWait.LongMs;

    /// <summary>A group is stuck when one of its partitions has had no leader for this long. An election takes seconds.</summary>
    public const long OfflineMs = 30_000;

    /// <summary>A group is behind when its oldest unread record is this old, unless the group catches up.</summary>
    public const long BehindMs = 5 * 60_000;

    /// <summary>A group's rate is measured over at most this time, or between two commits.</summary>
    public const long RateSpanMs = 60_000;

    /// <summary>Three times the usual interval of commits. Without a commit for longer, a good rate proves nothing.</summary>
    public const long CommitGapMs = 15_000;

    /// <summary>A lag up to this size may be only markers of transactions.</summary>
    public const int MarkersMax = TransactionWait.MarkersMax;

    /// <summary>A group catches up if it reads the waiting records this many times faster than they came, or within BehindMs.</summary>
    private const int CatchUpFactor = 2;

    /// <summary>Judges one partition of a group.</summary>
    /// <param name="first">The oldest unread record; null if it is unknown.</param>
    public static LagVerdict VerdictOf(string topic, LagPlace place, UnreadRecord? first, bool hasMembers, long nowMs)
    {
        long? ageMs = AgeMs(first, nowMs);
        LagCondition condition = HasRecords(place, first) ? ConditionOf(place, ageMs, hasMembers) : LagCondition.Fine;
        return new LagVerdict(condition, topic, place, ageMs);
    }

    /// <summary>Zero if only markers wait; null if unknown.</summary>
    public static long? AgeMs(UnreadRecord? first, long nowMs) => first switch
    {
        null or { Timestamp: < 0 } => null,
        { Timestamp: { } timestamp } => Math.Max(0, nowMs - timestamp),
        _ => 0,
    };

    /// <summary>
    /// For how long a record has waited while the group did not advance. New members do not reset the time that the node has watched, so
    /// it also grows if consumers crash at one record again and again.
    /// </summary>
    public static long StalledMs(LagPlace place, UnreadRecord? first, long nowMs) =>
        HasRecords(place, first) ? Math.Max(place.WatchedMs, Math.Min(place.StillMs, AgeMs(first, nowMs) ?? 0)) : 0;

    public static bool IsMoving(LagPlace place) => place is { Rate: not null, StillMs: < StandstillMs };

    /// <summary>True if real records wait. While the first one is unknown, a small lag is taken to be only markers.</summary>
    private static bool HasRecords(LagPlace place, UnreadRecord? first) =>
        first is null ? place.Lag > MarkersMax : first.Timestamp is not null;

    private static LagCondition ConditionOf(LagPlace place, long? ageMs, bool hasMembers)
    {
        // A producer may set any timestamp, so a record counts as at least as old as the node has watched it wait.
        if (Math.Max(ageMs ?? 0, place.WatchedMs) < StandstillMs) return LagCondition.Fine;

        // Consumers that assign their own partitions commit without being members.
        if (!hasMembers && !IsMoving(place)) return LagCondition.Stopped;
        if (place.StillMs >= StandstillMs) return LagCondition.Stuck;
        if (ageMs is not { } age || age < BehindMs) return LagCondition.Fine;
        if (place.TimeToConsumeMs() is not { } needsMs) return LagCondition.Watching;
        if (needsMs > Math.Max(BehindMs, age / CatchUpFactor)) return LagCondition.Behind;
        return place.StillMs > CommitGapMs ? LagCondition.Watching : LagCondition.CatchingUp;
    }
}
