namespace Chronik.Groups;

/// <summary>The last rebalances of one group. Tells a storm from a deployment.</summary>
/// <remarks>
/// A storm and a deployment may have equally many rebalances, and all members may share one client id and one host. So a new member
/// inherits the repeats of the member that it replaces. A deployment replaces each member once, and leaves all repeats at 1. In a storm,
/// the replacement is replaced again and again. A client that crashes is back before its old session has expired, so its new member
/// has no member to replace. For such a client, the history counts the members that fell silent soon after they joined.
/// </remarks>
internal sealed class RebalanceHistory(string groupId)
{
    /// <summary>A group's description lists this many rebalances. The history keeps that many, however old they are.</summary>
    public const int ShownMax = 20;

    /// <summary>The history keeps at most this many rebalances: enough for 100 members that leave and come back together.</summary>
    public const int KeptMax = 256;

    /// <summary>From this many repeats on, the group is in a storm.</summary>
    public const int StormRepeats = 5;

    /// <summary>
    /// A member's repeats return to 0 when it causes no rebalance for this long. The time exceeds the default of max.poll.interval.ms.
    /// </summary>
    public const long RecentMs = 6 * 60_000;

    private const long ReturnMs = 45_000; // A member that joins later replaces nobody. So a job that runs each minute is no storm.
    private const long YoungMs = 120_000;
    private const long TogetherMs = 2_000; // Members that have joined together count once.
    private const long CalmMinMs = 60_000;
    private const int Overhead = 200;

    private readonly List<RebalanceEvent> _events = [];

    public string GroupId => groupId;

    public long Bytes { get; private set; } = Overhead;

    public IEnumerable<RebalanceEvent> NewestFirst => Enumerable.Range(1, _events.Count).Select(back => _events[^back]);

    public IEnumerable<RebalanceEvent> Recent(long nowMs) => NewestFirst.TakeWhile(one => nowMs - one.AtMs < RecentMs);

    /// <summary>Returns the event with its repeats.</summary>
    /// <param name="topicsChangedAtMs">When the topics last changed. A member's first request for a rebalance since is no repeat.</param>
    public RebalanceEvent Add(RebalanceEvent change, long nowMs, long topicsChangedAtMs = long.MinValue)
    {
        RebalanceEvent? earlier = PredecessorOf(change, nowMs);
        bool followsTopics =
            change.Cause is RebalanceCause.SubscriptionChanged or RebalanceCause.JoinedAgain && topicsChangedAtMs >= earlier?.AtMs;
        int repeats = earlier is null ? 0 : earlier.Repeats + (change.IsDeparture || followsTopics ? 0 : 1);
        change = change with { AtMs = nowMs, Repeats = repeats, SinceMs = earlier?.SinceMs ?? nowMs };
        if (change.Cause is RebalanceCause.SessionExpired or RebalanceCause.Missed) change = CountYoungDeaths(change);
        if (earlier is { IsDeparture: true }) earlier.IsReplaced = true;
        _events.Add(change);
        Bytes += change.Bytes;
        while (_events.Count > KeptMax || (_events.Count > ShownMax && nowMs - _events[0].AtMs >= RecentMs))
        {
            Bytes -= _events[0].Bytes;
            _events.RemoveAt(0);
        }

        return change;
    }

    /// <summary>The last event of the client that causes most of a storm; null if there is no storm.</summary>
    public RebalanceEvent? Storm(long nowMs) => Recent(nowMs).Where(one => IsStorming(one, nowMs))
        .GroupBy(one => (one.ClientId, one.Host)).MaxBy(ofClient => ofClient.Count())?.First();

    /// <summary>A storm is over when two of its rounds have failed to come.</summary>
    private static bool IsStorming(RebalanceEvent change, long nowMs) =>
        change.Repeats >= StormRepeats && nowMs - change.AtMs < Math.Max(CalmMinMs, 2 * (change.AtMs - change.SinceMs) / change.Repeats);

    private RebalanceEvent CountYoungDeaths(RebalanceEvent death)
    {
        RebalanceEvent? join =
            Recent(death.AtMs).FirstOrDefault(one => one.MemberId == death.MemberId && one.Cause == RebalanceCause.Joined);
        if (join is null || death.AtMs - join.AtMs > YoungMs) return death;
        death = death with { DiedYoungSinceMs = join.AtMs };
        long[] joins =
        [
            .. Recent(death.AtMs).Append(death).Where(one => one.ClientId == death.ClientId && one.Host == death.Host)
                .Select(one => one.DiedYoungSinceMs).OfType<long>().DistinctBy(atMs => atMs / TogetherMs),
        ];
        return joins.Length - 1 > death.Repeats ? death with { Repeats = joins.Length - 1, SinceMs = joins.Min() } : death;
    }

    private RebalanceEvent? PredecessorOf(RebalanceEvent change, long nowMs)
    {
        if (change.MemberId.Length == 0) return null;
        if (change.Cause == RebalanceCause.Joined) return DepartureBefore(change, nowMs);

        // With a cooperative assignor, members join again to finish the rebalance that another member has begun.
        if (change.Cause == RebalanceCause.JoinedAgain)
            return Recent(nowMs).FirstOrDefault() is { } last && last.MemberId == change.MemberId ? last : null;
        return Recent(nowMs).FirstOrDefault(one => one.MemberId == change.MemberId);
    }

    /// <summary>
    /// The departure of the member that a new member replaces. A restart may change the client id or the host, so only one of the two must
    /// match. The closest match wins, then the newest.
    /// </summary>
    private RebalanceEvent? DepartureBefore(RebalanceEvent join, long nowMs)
    {
        return NewestFirst.TakeWhile(one => nowMs - one.AtMs < ReturnMs)
            .Where(one => one is { IsDeparture: true, IsReplaced: false } && Likeness(one) > 0).MaxBy(Likeness);

        int Likeness(RebalanceEvent left) => (left.ClientId == join.ClientId ? 2 : 0) + (left.Host == join.Host ? 1 : 0);
    }
}
