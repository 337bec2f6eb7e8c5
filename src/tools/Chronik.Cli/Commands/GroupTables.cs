using Chronik.Admin;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary>The text of <c>group describe</c>. Scripts get only the partitions, with the same columns for every kind of group.</summary>
internal static class GroupTables
{
    public static void Print(Session session, GroupDetails group)
    {
        if (!session.Terminal.IsOutputRead)
        {
            Offsets(group).Write(session.Terminal);
            return;
        }

        JobCounts? jobs = JobCounts.Sum(group.Partitions.Select(row => row.Jobs));
        string lag = group.Partitions.Any(one => one.Lag is null) ? "unknown" : $"{group.Partitions.Sum(one => one.Lag)}";
        session.PrintSuccess($"{TerminalText.Escape(group.Group)}   {group.State}, members: {group.Members.Count}, lag: {lag}");
        if (jobs is not null) session.PrintSuccess(Totals(jobs));
        session.PrintSuccess(string.Empty);
        (jobs is null ? Offsets(group) : Jobs(group)).Write(session.Terminal);
        if (group.Members.Count > 0) PrintBelow(session, Members(group));
        if (group.Rebalances.Count > 0) PrintBelow(session, Rebalances(group));
    }

    private static void PrintBelow(Session session, Table table)
    {
        session.PrintSuccess(string.Empty);
        table.Write(session.Terminal);
    }

    private static Table Rebalances(GroupDetails group)
    {
        Table table = new("REBALANCED", "CAUSE", "CLIENT", "HOST", "MEMBER", "REASON");
        foreach (RebalanceRow row in group.Rebalances)
        {
            TimeSpan age = TimeSpan.FromMilliseconds(Math.Max(0, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - row.Time));
            table.Add([$"{Words.Duration(age)} ago", row.Cause, .. new[] { row.Client, row.Host, row.Member, row.Reason }.Select(OrDash)]);
        }

        return table;

        static string OrDash(string? text) => string.IsNullOrEmpty(text) ? "-" : text;
    }

    private static string Totals(JobCounts jobs) =>
        $"waiting: {jobs.Waiting}, running: {jobs.Running}, retrying: {jobs.Retrying}, awaiting a letter: {jobs.AwaitingLetter}, "
        + $"dropped: {jobs.Dropped}{(jobs.IsPartial ? " (some partitions are not counted)" : "")}";

    private static Table Offsets(GroupDetails group)
    {
        Table table = new("TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "CLIENT");
        foreach (LagRow row in group.Partitions)
            table.Add([row.Topic, .. Cells(row.Partition, row.Committed, row.End, row.Lag), row.Client ?? "-"]);
        return table;
    }

    /// <summary>Names no client, because many members share each partition.</summary>
    private static Table Jobs(GroupDetails group)
    {
        Table table = new("TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "RUNNING", "RETRYING", "DROPPED");
        foreach (LagRow row in group.Partitions)
        {
            JobCounts? jobs = row.Jobs;
            table.Add([row.Topic, .. Cells(row.Partition, row.Committed, row.End, row.Lag, jobs?.Running, jobs?.Retrying, jobs?.Dropped)]);
        }

        return table;
    }

    private static Table Members(GroupDetails group)
    {
        Table table = new("MEMBER", "READS");
        foreach (MemberRow member in group.Members)
        {
            string reads =
                group.Kind == GroupRoster.Share ? PartitionRanges.InShort(member.Partitions) : string.Join(", ", member.Partitions);
            if (reads.Length == 0) reads = "no partition";
            table.Add(member.Id, member.WaitsFor.Count > 0 ? $"{reads}; waits for {string.Join(", ", member.WaitsFor)}" : reads);
        }

        return table;
    }

    private static IEnumerable<string> Cells(params long?[] numbers) => numbers.Select(WholeNumbers.Text);
}
