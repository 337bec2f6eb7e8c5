using Chronik.Admin;
using Chronik.Metadata;

namespace Chronik.WebConsole;

/// <summary>The records of a partition that a group has not read, beginning at <paramref name="Offset"/>.</summary>
internal readonly record struct UnreadRange(string Topic, int Partition, long Offset, long Lag);

/// <summary>Adds the condition and the lag in time to the reports of groups. Thread-safe.</summary>
/// <remarks>
/// A place (<see cref="LagPlace"/>) is a partition in which a group has lag, and a backlog is the unread records there. A verdict needs the
/// timestamp of the oldest unread record, so callers first load these records into the cache.
/// </remarks>
internal sealed class GroupJudge(UnreadCache unread, TimeProvider time)
{
    private volatile EndedHolds _ended = EndedHolds.None;

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>
    /// Evicts the cached records that no group needs any more, and loads missing ones: first for stalled groups with members, then by lag.
    /// One call loads a limited number, and later calls load the rest.
    /// </summary>
    public Task LoadWorstAsync(IReadOnlyList<GroupReport> all)
    {
        unread.KeepOnly(BacklogsOf(all));
        return LoadAsync(all.OrderByDescending(IsStalledWithMembers).ThenByDescending(group => group.Lag));

        static bool IsStalledWithMembers(GroupReport group) =>
            group.Members > 0 && PlacesOf(group).Any(one => one.Place.StillMs >= LagRules.StandstillMs);
    }

    public Task LoadAsync(IEnumerable<GroupReport> groups) => unread.LoadAsync(BacklogsOf(groups));

    /// <summary>Where groups with members wait. Those that have stood still for longest come first.</summary>
    public IEnumerable<ReadPosition> PositionsOf(IEnumerable<GroupReport> groups) => groups.Where(group => group.Members > 0)
        .SelectMany(PlacesOf).OrderByDescending(one => Math.Max(one.Place.StillMs, one.Place.WatchedMs))
        .Select(BacklogOf).OfType<Backlog>().Select(backlog => backlog.Position);

    /// <summary>Call it with all groups whenever the holds are collected, so that the judge learns when a hold has ended.</summary>
    public void NoteHolds(IEnumerable<GroupReport> all, Holds holds)
    {
        IEnumerable<(string, string)> held =
            from report in all
            from verdict in VerdictsOf(report, holds)
            where verdict is { NeedsAttention: true, Cause: LagCause.OpenTransaction }
            select (report.Id, verdict.Topic);
        _ended = _ended.Next([.. held], NowMs);
    }

    /// <summary>The worst verdict, from the records that are loaded. Null without lag or trouble.</summary>
    /// <param name="sees">Whether the caller may describe a transactional id or the cluster.</param>
    public LagVerdict? VerdictOf(GroupReport group, Holds holds, Func<AclResourceType, string, bool> sees)
    {
        IEnumerable<LagVerdict> offline = group.Topics.Where(topic => topic.Offline?.ForMs >= LagRules.OfflineMs)
            .Select(topic => LagVerdict.OfOffline(topic.Topic, topic.Offline!));
        LagVerdict? worst = VerdictsOf(group, holds).Concat(offline)
            .MaxBy(verdict => (verdict.Condition, IsBeyondMembers(verdict), verdict.AgeMs ?? 0, verdict.Place.Lag));
        if (group.Storm is { } storm && (worst is null || !IsBeyondMembers(worst))) return LagVerdict.OfStorm(storm);
        if (worst?.Transaction is not { Id: { } id } open || sees(AclResourceType.Cluster, AclRule.ClusterName)) return worst;
        return worst with { Transaction = open with { Id = sees(AclResourceType.TransactionalId, id) ? id : null, Client = null } };

        // Such a cause may make members fail, too. So it comes before what the members do.
        static bool IsBeyondMembers(LagVerdict verdict) =>
            verdict is { NeedsAttention: true, Cause: LagCause.OfflinePartition or LagCause.OpenTransaction };
    }

    /// <summary>The report as the API shows it.</summary>
    public GroupReport ToApiReport(GroupReport group, Holds holds, Func<AclResourceType, string, bool> sees)
    {
        LagVerdict? verdict = VerdictOf(group, holds, sees);
        return group with
        {
            Condition = verdict?.Condition ?? (group.Lag == 0 ? LagCondition.Fine : null),
            Reason = verdict?.Reason,
            Advice = verdict?.Advice,
            Command = verdict?.Command,
            BehindSeconds = group.Lag == 0 ? 0 : VerdictsOf(group, holds).Max(one => one.AgeMs) / 1000,
            Topics = [.. group.Topics.Select(topic => topic with { Places = null, Offline = null })],
        };
    }

    /// <summary>The group's lag in each of its topics, from the records that are loaded.</summary>
    public IEnumerable<GroupLag> LagsOf(GroupReport group) => group.Topics.Select(topic =>
    {
        if (topic.Lag == 0) return new GroupLag(group.Id, topic.Topic, Records: 0, AgeMs: 0, StalledMs: 0, topic.Jobs);
        (LagPlace Place, UnreadRecord? First)[] places =
            [.. (topic.Places ?? []).Select(place => (place, unread.Find(BacklogOf((topic.Topic, place)))))];
        return new GroupLag(
            group.Id, topic.Topic, topic.Lag, places.Max(one => LagRules.AgeMs(one.First, NowMs)),
            places.Max(one => (long?)LagRules.StalledMs(one.Place, one.First, NowMs)), topic.Jobs);
    });

    /// <summary>The age of the oldest unread record of each backlog, in seconds; null if unknown.</summary>
    public async Task<long?[]> AgesAsync(IEnumerable<UnreadRange> asked)
    {
        Backlog?[] backlogs = [.. asked.Select(one => unread.BacklogOf(one.Topic, one.Partition, one.Offset, one.Lag))];
        await unread.LoadAsync(backlogs.OfType<Backlog>().Where(one => one.Lag > 0)).ConfigureAwait(false);
        return [.. backlogs.Select(one => one?.Lag > 0 ? LagRules.AgeMs(unread.Find(one), NowMs) / 1000 : null)];
    }

    private static IEnumerable<(string Topic, LagPlace Place)> PlacesOf(GroupReport group) =>
        group.Topics.SelectMany(topic => topic.Places ?? [], (topic, place) => (topic.Topic, place));

    private IEnumerable<LagVerdict> VerdictsOf(GroupReport group, Holds holds) => PlacesOf(group).Select(one =>
    {
        Backlog? backlog = BacklogOf(one);
        Hold? hold = holds.At(backlog?.Position, one.Place.Reader);
        LagPlace place = hold?.Transaction is null ? _ended.WithoutWait(group.Id, one.Topic, one.Place, NowMs) : one.Place;
        LagVerdict verdict = LagRules.VerdictOf(one.Topic, place, unread.Find(backlog), group.Members > 0, NowMs);
        return LagCauses.Explain(verdict with { IsShared = group.Kind == GroupRoster.Share }, hold, group.State, NowMs);
    });

    private IEnumerable<Backlog> BacklogsOf(IEnumerable<GroupReport> groups) =>
        groups.SelectMany(PlacesOf).Select(BacklogOf).OfType<Backlog>();

    private Backlog? BacklogOf((string Topic, LagPlace Place) one) =>
        unread.BacklogOf(one.Topic, one.Place.Partition, one.Place.Offset, one.Place.Lag);
}
