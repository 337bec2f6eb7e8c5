using Chronik.Admin;
using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>Lists, describes, resets and deletes groups.</summary>
internal static class GroupsApi
{
    public static async Task<GroupPage> ListAsync(ApiCall call)
    {
        GroupPage page = await call.Api.View.Groups.PageAsync(
            call.List with { Order = call.Choice("order", otherwise: "name", "name", "lag", "condition") },
            call.QueryText("topic"), call.Caller.Sees);
        SeenFailures failures = await call.Api.Failures.RecentAsync(call.Caller);
        DateTimeOffset now = DateTimeOffset.UtcNow;
        return page with { Rows = [.. page.Rows.Select(row => row with { Failures = failures.OfGroup(row.Id, row.DropWarnings(now)) })] };
    }

    public static async Task<GroupAnswer> DescribeAsync(ApiCall call)
    {
        ListQuery query = call.List;
        bool sortsByLag = call.Choice("order", otherwise: "name", "name", "lag") == "lag";
        GroupDetails group = await GroupDescription.OfAsync(call.Cluster, IdOf(call, AclOperation.Describe));
        group = await RebalanceRow.AddToAsync(call.Cluster, group);
        group = await BlockingJob.WithKeysAsync(
            call.Cluster, group, topic => call.Caller.May(AclOperation.Read, AclResourceType.Topic, topic));
        IReadOnlySet<TopicPartition> laggingOnlyByMarkers = await MarkerLag.FindAsync(call.Cluster, call.Caller, group);
        IReadOnlyList<LagSample> lagHistory = call.Api.Lags.Watch(call.Caller.Client, group); // Also starts sampling, if needed.
        Dictionary<TopicPartition, long?> lags =
            group.Partitions.ToDictionary(row => new TopicPartition(row.Topic, row.Partition), row => row.Lag);
        LagRow[] rows = [.. group.Partitions.Where(row => query.Matches($"{row.Topic}-{row.Partition}"))];
        // False sorts before true: first the members that wait for others, then those without partitions.
        IEnumerable<MemberSummary> members = group.Members
            .OrderBy(member => member.WaitsFor.Count == 0).ThenBy(member => member.Partitions.Count > 0)
            .ThenBy(member => member.Id, StringComparer.Ordinal).Take(ListQuery.RowsMax)
            .Select(member => new MemberSummary(
                member.Id, member.Client, member.Host.TrimStart('/'), PartitionRanges.InShort(member.Partitions),
                Total(member.Partitions.Select(one => lags.GetValueOrDefault(one))), member.WaitsFor));
        long? lag = Total(lags.Values);

        // The verdict may be a moment older than the description.
        LagVerdict? verdict = lag == 0 ? null : await call.Api.View.Groups.VerdictAsync(group.Group, call.Caller.Sees);
        if (verdict is null && group.Rebalances.FirstOrDefault(row => row.IsStorm) is { } storm) verdict = LagVerdict.OfStorm(storm);
        PartitionLag[] page = await WithAgesAsync(
            call, group.Kind, query.PageOf<LagRow>(sortsByLag ? rows.OrderByDescending(row => row.Lag ?? long.MaxValue) : rows));
        SeenFailures failures = await call.Api.Failures.RecentAsync(call.Caller);
        DropWarning[] drops = DropWarning.Of(group, DateTimeOffset.UtcNow);
        Finding[] ofDeadLetters =
        [
            .. (await Backlogs.LetterProblemsAsync(call.Cluster, group)).Select(problem => new Finding("bad", problem)),
            .. drops.Select(drop => new Finding("warn", $"The group has {drop.InWords()}.", DropWarning.Cure)),
            .. failures.FindingsOf(group.Group),
        ];
        Finding[] findings = GroupFindings.Join(ofDeadLetters, GroupFindings.Of(group, lagHistory, laggingOnlyByMarkers, verdict));
        return new GroupAnswer(
            group.Group, group.Kind, group.State, lag, [.. group.Partitions.Select(row => row.Topic).Distinct()],
            findings, group.Members.Count, [.. members], rows.Length, query.Offset, page, lagHistory,
            call.OperationsOn(AclResource.Group(group.Group)))
        {
            Failures = failures.OfGroup(group.Group, drops),
            Jobs = JobCounts.Sum(group.Partitions.Select(row => row.Jobs)),
            Condition = verdict?.Condition ?? (lag == 0 ? LagCondition.Fine : null),
            Rebalances = group.Rebalances,
            BehindSeconds = page.Select(row => row.BehindSeconds).Append(verdict?.AgeMs / 1000).Max(),
        };
    }

    public static async Task<Change> DeleteAsync(ApiCall call)
    {
        string id = IdOf(call, AclOperation.Delete);
        GroupDetails group = await GroupDescription.OfAsync(call.Cluster, id);
        if (group.Members.Count > 0) throw Refusal.Of(id, KafkaError.NonEmptyGroup);
        if (!call.IsDry)
        {
            await GroupDeletion.DeleteAsync(call.Cluster, id);
            call.Api.View.Groups.Forget();
        }

        List<string> warnings = ["You cannot undo this. A consumer that uses this id again starts like a new one."];
        long unread = group.Partitions.Sum(row => row.Lag ?? 0);
        string topics = Words.FirstFew(group.Partitions.Where(row => row.Lag > 0).Select(row => row.Topic).Distinct());
        if (unread > 0) warnings.Add($"The group has {Words.Count(unread, "record")} left to read in {topics}.");
        return new Change($"Delete the group {id} with its offsets. The records stay.", call.Command("group", "delete", id))
        {
            Warnings = warnings,
        };
    }

    public static async Task<Change> ResetAsync(ApiCall call, OffsetReset asked)
    {
        string id = IdOf(call, AclOperation.Read);
        GroupReset reset = await GroupReset.PlanAsync(
            call.Cluster, id, Position.Parse(asked.To, DateTimeOffset.Now), asked.Topic is { } named ? [named] : null,
            asked.Partition is { } one ? [one] : null, asked.Kind, kind => $"\"kind\": \"{kind}\"");

        // Check all topics first. Otherwise the broker would refuse the forbidden topics but commit the others.
        foreach (string topic in reset.Rows.Select(row => row.Topic).Distinct()) call.Require(AclOperation.Read, AclResource.Topic(topic));
        if (!call.IsDry)
        {
            await reset.ApplyAsync(call.Cluster);
            call.Api.View.Groups.Forget();
        }

        List<string> command = ["group", "reset", id, "--to", asked.To];
        if (asked.Topic is not null) command.AddRange("-t", asked.Topic);
        if (asked.Partition is not null) command.AddRange("-p", $"{asked.Partition}");
        if (asked.Kind is not null) command.AddRange("--kind", asked.Kind);
        long repeated = reset.Rows.Sum(row => Math.Max(0, -row.Skipped()));
        long skipped = reset.Rows.Sum(row => Math.Max(0, row.Skipped()));
        List<string> warnings = [];
        if (repeated > 0) warnings.Add($"The group will read {Words.Count(repeated, "record")} again.");
        if (skipped > 0) warnings.Add($"The group will skip {Words.Count(skipped, "record")}.");
        int moved = reset.Rows.Count(row => row.From != row.To);
        return new Change(
            moved == 0 ? $"The group {id} is at this position already." : $"Move the group {id} in {Words.Count(moved, "partition")}.",
            call.Command([.. command, "--execute"]))
        {
            Warnings = warnings,
            Offsets = reset.Rows,
        };
    }

    /// <summary>The sum of some figures; null if there are none, or if one is unknown.</summary>
    /// <remarks>Unlike <c>Sum</c>, + gives null if either side is null. <c>DefaultIfEmpty</c> turns no figures into one null.</remarks>
    public static long? Total(IEnumerable<long?> figures) => figures.DefaultIfEmpty().Aggregate((sum, figure) => sum + figure);

    /// <summary>The id that the request names, if the caller has a permission on that group.</summary>
    public static string RequireGroup(ApiCall call, AclOperation needed)
    {
        string id = call.Context.Request.Query.ContainsKey("id") ? call.QueryText("id") ?? "" : call["group"];
        call.Require(needed, AclResource.Group(id));
        return id;
    }

    private static async Task<PartitionLag[]> WithAgesAsync(ApiCall call, string kind, IReadOnlyList<LagRow> rows)
    {
        long?[] ages = await call.Api.View.Groups.Judge.AgesAsync(rows.Select(BacklogOf));
        return
        [
            .. rows.Zip(ages, (row, age) =>
                new PartitionLag(row.Topic, row.Partition, row.Committed, row.End, row.Lag, row.Client, row.Lag == 0 ? 0 : age, row.Jobs)
                {
                    Blocking = row.Blocking,
                }),
        ];

        UnreadRange BacklogOf(LagRow row)
        {
            // The first unread offset. End - Lag skips deleted records. A share group finishes records in any order, so there only the
            // committed offset tells where the unread records begin.
            long? next = kind == GroupRoster.Share ? row.Committed : row.End - row.Lag;
            if (next is null) return new UnreadRange(row.Topic, row.Partition, Offset: 0, Lag: 0);
            return new UnreadRange(row.Topic, row.Partition, next.Value, row.Lag ?? 0);
        }
    }

    private static string IdOf(ApiCall call, AclOperation needed)
    {
        string id = RequireGroup(call, needed);

        // Without __consumer_offsets there is no group, and asking for a coordinator would create that topic.
        return call.Metadata.Topics.ContainsKey(TopicNames.ConsumerOffsets) ? id : throw Refusal.Of(id, KafkaError.GroupIdNotFound);
    }
}
