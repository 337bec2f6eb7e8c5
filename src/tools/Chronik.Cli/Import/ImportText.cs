using Chronik.Admin;

namespace Chronik.Cli;

/// <summary>The tables of <c>chronik import</c>.</summary>
internal static class ImportText
{
    public static void Print(Session session, ImportPlan plan)
    {
        session.PrintResult(plan, ImportJson.Default.ImportPlan, _ => TableOf(
            ["TOPIC", "PARTITIONS", "REPLICAS", "SIZE", "HERE"], plan.Topics,
            one => [one.Topic, $"{one.Partitions}", $"{one.Replicas}", one.Bytes is { } bytes ? Words.Size(bytes) : "-", one.State]));
        PrintGroups(session, plan.Groups);
        PrintPart(session, ["SUBJECT", "VERSIONS"], plan.Schemas, one => [one.Subject, $"{one.Versions}"]);
        PrintPart(session, ["ACLS TO COPY"], plan.Acls, rule => [rule]);
        PrintPart(session, ["WHAT DIFFERS"], plan.Notes, note => [note]);
    }

    public static void Print(Session session, ImportOverview overview)
    {
        session.PrintResult(overview, ImportJson.Default.ImportOverview, _ => TableOf(
            ["TOPIC", "STATE", "LAG", "OPEN TRANSACTIONS"], overview.Topics,
            one => [one.Topic, one.State, one.Lag is { } lag ? $"{lag}" : "-", $"{one.OpenTransactions}"]));
        PrintGroups(session, overview.Groups);
    }

    public static Table TableOf(IReadOnlyList<VerifiedTopic> topics) => TableOf(
        ["TOPIC", "RECORDS", "RESULT"], topics, one => [one.Topic, $"{one.Records}", one.Differences.Count == 0 ? "equal" : "differs"]);

    public static Table TableOf(IReadOnlyList<ImportedOffset> offsets) => TableOf(
        ["TOPIC", "PARTITION", "OFFSET", "HERE"], offsets,
        one => [one.Topic, $"{one.Partition}", $"{one.Offset}", one.Kept is { } kept ? $"keeps {kept}" : "copied"]);

    private static void PrintGroups(Session session, IReadOnlyList<SourceGroup> groups) => PrintPart(
        session, ["GROUP", "AT THE SOURCE", "HERE", "TOPICS"], groups,
        one => [one.Group, StateOf(one), one.IsMoved ? "moved" : "not moved", Words.FirstFew(one.Topics)]);

    private static string StateOf(SourceGroup group) => group.IsRunning switch { true => "running", false => "stopped", null => "unknown" };

    private static void PrintPart<T>(Session session, string[] headings, IReadOnlyList<T> rows, Func<T, string[]> cellsOf)
    {
        if (session.IsJson || rows.Count == 0) return;
        session.Terminal.Text.WriteLine();
        TableOf(headings, rows, cellsOf).Write(session.Terminal);
    }

    private static Table TableOf<T>(string[] headings, IEnumerable<T> rows, Func<T, string[]> cellsOf)
    {
        Table table = new(headings);
        foreach (T row in rows) table.Add(cellsOf(row));
        return table;
    }
}
