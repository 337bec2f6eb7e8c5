using System.Globalization;
using Chronik.Admin;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>Says why a group is behind, and what helps. The most important finding comes first.</summary>
internal static class GroupFindings
{
    private const string Good = "good";
    private const string Note = "note";
    private const string Warn = "warn";
    private const string Bad = "bad";
    private const int MinNotableLag = 100; // A smaller lag is normal between two commits.
    private const long TrendMinMs = LagRules.CommitGapMs;
    private const long TrendMaxMs = LagRules.RateSpanMs;

    /// <param name="onlyMarkers">The partitions in which no record waits, although they have lag.</param>
    /// <param name="verdict">Null if there is none.</param>
    public static IReadOnlyList<Finding> Of(
        GroupDetails described, IReadOnlyList<LagSample> past, IReadOnlySet<TopicPartition> onlyMarkers, LagVerdict? verdict)
    {
        if (ClusterGroups.HoldsMarks(described.Group))
            return [new(Note, "The offsets of this group mark which dead letters are handled.", "Deleting it makes them all open again.")];

        // From here on, a lag that consists only of markers counts as 0.
        LagRow[] waiting = [.. described.Partitions.Select(row => HasOnlyMarkers(row) ? row with { Lag = 0 } : row)];
        GroupDetails group = described with { Partitions = waiting };
        long lag = group.Partitions.Sum(row => row.Lag ?? 0);
        Finding? judged = OfVerdict(group, verdict);
        Finding? pace = judged ?? (HasDeletedLag(described) ? null : Trend(past, AdviceIfSlow(group, verdict)));
        bool isWorking = group is { Members.Count: > 0, State: "Stable" };
        Finding?[] all = isWorking
            ? [UnknownLag(group), UnassignedLag(group), pace, IsExplained(verdict) ? null : Skew(group, lag), IdleMembers(group)]
            : [group.Members.Count == 0 ? NoMembers(group, lag, verdict) : Rebalance(group), judged, UnknownLag(group)];
        List<Finding> found = [.. BlockingJob.WorstOf(group).Select(Blocked), .. all.OfType<Finding>()];
        if (verdict?.Storm is not null) return [judged!, .. found.Where(finding => finding.Level == Note)];
        if (isWorking && judged is null && found.TrueForAll(finding => finding.Level == Note))
        {
            found.Insert(0, lag == 0
                ? new Finding(Good, "The group has read everything.")
                : new Finding(Note, $"The group has members, and {Words.Count(lag, "record")} left to read."));
        }

        if (NamesOf(described.Partitions.Where(HasOnlyMarkers)) is { Length: > 0 } names)
            found.Add(new Finding(Note, $"The lag of {names} is only markers of transactions, or aborted records."));
        return found;

        bool HasOnlyMarkers(LagRow row) => onlyMarkers.Contains(new TopicPartition(row.Topic, row.Partition));
    }

    /// <summary>
    /// Puts the findings about dead letters before those about lag. Records that fail lower the lag, too. So if there is a finding about
    /// dead letters, a good finding about lag becomes a mere note.
    /// </summary>
    public static Finding[] Join(Finding[] ofLetters, IEnumerable<Finding> ofLag) =>
        [.. ofLetters, .. ofLag.Select(one => one.Level == Good && ofLetters.Length > 0 ? one with { Level = Note } : one)];

    /// <summary>
    /// True if records after a committed offset were deleted unread. That lowers the lag, so a trend would mistake it for reading.
    /// </summary>
    private static bool HasDeletedLag(GroupDetails group) =>
        !IsShared(group) && group.Partitions.Any(row => row.Lag > 0 && row.Committed + row.Lag < row.End);

    private static Finding NoMembers(GroupDetails group, long lag, LagVerdict? verdict)
    {
        if (lag == 0) return new Finding(Note, "No consumer of this group is running.");
        string left = $"{(group.Partitions.Any(row => row.Lag is null) ? "at least " : "")}{Words.Count(lag, "record")} left to read";
        return verdict is not null && LagRules.IsMoving(verdict.Place)
            ? new Finding(
                Note, $"The group has no members, but its offsets have just moved. It has {left}.",
                "Consumers that assign their own partitions commit without being members. A reset moves offsets, too.")
            : new Finding(
                Warn, $"No consumer of this group is running, so it has {left}.",
                "Start its consumers: they continue at the committed offsets. To skip or repeat records, reset the offsets first.");
    }

    private static Finding Rebalance(GroupDetails group)
    {
        Dictionary<string, string> names = group.Members.DistinctBy(one => one.Id).ToDictionary(one => one.Id, NameOf);
        MemberRow[] waiting = [.. group.Members.Where(member => member.WaitsFor.Count > 0)];
        string waits = waiting.Length == 0
            ? ""
            : $" {Words.FirstFew(waiting.Select(NameOf))} {(waiting.Length == 1 ? "waits" : "wait")} for "
                + $"{Words.FirstFew(waiting.SelectMany(member => member.WaitsFor).Distinct().Select(id => names[id]))}.";
        const string Slow = "If this lasts, a member does not poll. It is removed after max.poll.interval.ms.";
        return group.State switch
        {
            "PreparingRebalance" => new(Warn, $"The group rebalances: all members must join again.{waits}", Slow),
            "CompletingRebalance" => new(
                Warn, "The group rebalances: all members wait for the one that assigns the partitions.", "If this lasts, read its log."),
            "NotReady" => new(Warn, "The application waits for topics that are missing.", "Its log names them."),
            _ => new(Warn, $"The group rebalances: partitions move between members, and the others are read on.{waits}", Slow),
        };
    }

    private static Finding Blocked(LagRow row) =>
        new(row.Blocking!.HasFailed() ? Warn : Note, row.Blocking.InWords(row.Topic, row.Partition), row.Blocking.Advice());

    private static Finding? UnknownLag(GroupDetails group) =>
        NamesOf(group.Partitions.Where(row => row.Lag is null)) is { Length: > 0 } names
            ? new Finding(Warn, $"The lag of {names} is unknown.", "Check that these partitions have leaders.")
            : null;

    private static Finding? UnassignedLag(GroupDetails group) =>
        NamesOf(group.Partitions.Where(row => row is { Lag: > 0, Client: null })) is { Length: > 0 } names
            ? new Finding(Warn, $"No member reads {names}.", "Check the topics that the members subscribe to.")
            : null;

    /// <summary>The verdict as a finding. Null for a stopped group, which <see cref="NoMembers"/> reports.</summary>
    private static Finding? OfVerdict(GroupDetails group, LagVerdict? verdict) => verdict?.Condition switch
    {
        LagCondition.Stuck when verdict.Cause == LagCause.HangingMember && !IsShared(group) =>
            new Finding(Bad, $"The group is stuck. {verdict.Reason}", $"{ReaderOf(group, verdict)}{verdict.Advice}"),
        LagCondition.Stuck => new Finding(Bad, $"The group is stuck. {verdict.Reason}", verdict.Advice),
        LagCondition.Rebalancing => new Finding(Warn, $"The group rebalances again and again. {verdict.Reason}", verdict.Advice),
        LagCondition.Behind => new Finding(Warn, $"The group is behind. {verdict.Reason}", verdict.Advice),
        LagCondition.CatchingUp => new Finding(Note, $"The group catches up. {verdict.Reason}"),
        LagCondition.Watching => new Finding(Note, $"The node is watching. {verdict.Reason}"),
        _ => null,
    };

    private static bool IsExplained(LagVerdict? verdict) => verdict?.Cause is not (null or LagCause.Unknown or LagCause.SlowGroup)
        && (verdict.NeedsAttention || verdict.Cause is LagCause.OpenTransaction or LagCause.Quota);

    private static string AdviceIfSlow(GroupDetails group, LagVerdict? verdict) => verdict?.Cause switch
    {
        LagCause.Quota => $"A quota throttles the group. {LagWords.AdviceOf(verdict)}",
        LagCause.OpenTransaction => "The group waits for an open transaction.",
        LagCause.HotPartition => $"{verdict.Topic}-{verdict.Place.Partition} is hot. {LagWords.AdviceOf(verdict)}",
        LagCause.BlockedKey => LagWords.AdviceOf(verdict),
        _ => LagWords.AdviceIfSlow(IsShared(group), canSplit: group.Members.Any(member => member.Partitions.Count > 1)),
    };

    private static string ReaderOf(GroupDetails group, LagVerdict verdict) =>
        group.Partitions.FirstOrDefault(row => row.Topic == verdict.Topic && row.Partition == verdict.Place.Partition)?.Client is { } client
            ? $"{client} reads this partition. "
            : "";

    private static Finding? Trend(IReadOnlyList<LagSample> samples, string adviceIfSlow)
    {
        if (samples.Count == 0) return null;
        LagSample now = samples[^1];
        if (now is not { Lag: { } lag, End: { } end } || lag < MinNotableLag) return null;
        LagSample then = samples.First(sample => now.Time - sample.Time <= TrendMaxMs);
        if (then is not { Lag: { } lagThen, End: { } endThen } || now.Time - then.Time < TrendMinMs) return null;
        double seconds = (now.Time - then.Time) / 1000.0;
        double writeRate = (end - endThen) / seconds;
        double readRate = writeRate - ((lag - lagThen) / seconds);
        if (writeRate < 0 || readRate <= 0) return null; // The group was reset, or it stands still.
        string rates =
            string.Create(CultureInfo.InvariantCulture, $"it reads {readRate:#,0.#} records a second, and {writeRate:#,0.#} arrive");

        // Members commit only every few seconds. So even a group that keeps up lags by the records that arrive between two commits.
        if (lag <= writeRate * TrendMinMs / 1000) return new Finding(Good, $"The group keeps up: {rates}.");
        return readRate > writeRate
            ? new Finding(
                Note, $"The group catches up: {rates}. At this rate it needs "
                + $"{Words.Duration(TimeSpan.FromSeconds(Math.Min(lag / (readRate - writeRate), int.MaxValue)))}.")
            : new Finding(Warn, $"The group does not catch up: {rates}.", adviceIfSlow);
    }

    private static Finding? Skew(GroupDetails group, long lag)
    {
        if (IsShared(group) || lag < MinNotableLag || group.Partitions.Count <= 2) return null;
        LagRow worst = group.Partitions.MaxBy(row => row.Lag)!;
        bool hasMostOfLag = worst.Lag > lag * 0.8;
        if (!hasMostOfLag) return null;
        return new Finding(
            Note, $"{worst.Topic}-{worst.Partition} has {worst.Lag * 100 / lag} % of the lag.",
            "Either one key has most records, or the member that reads this partition is slow.");
    }

    private static Finding? IdleMembers(GroupDetails group)
    {
        if (IsShared(group) || group.Partitions.Count == 0) return null;
        string[] idle = [.. group.Members.Where(member => member.Partitions.Count == 0).Select(NameOf)];
        if (idle.Length == 0) return null;
        return new Finding(
            Note, $"Without a partition: {Words.FirstFew(idle)}.", "Only one member reads a partition. More members need more partitions.");
    }

    /// <summary>True if members share partitions. Advice about the one member that reads a partition would then be wrong.</summary>
    private static bool IsShared(GroupDetails group) => group.Kind == GroupRoster.Share;

    private static string NameOf(MemberRow member) => $"{member.Client}{member.Host}";

    private static string NamesOf(IEnumerable<LagRow> rows) => Words.FirstFew(rows.Select(row => $"{row.Topic}-{row.Partition}"));
}
