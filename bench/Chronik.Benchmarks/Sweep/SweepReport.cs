namespace Chronik.Benchmarks;

/// <summary>The figures of one step, each by the scale of its cluster.</summary>
internal sealed class SweepRow(Step step)
{
    public Step Step => step;

    public SortedList<int, double> Ms { get; } = [];

    public SortedList<int, double> KafkaMs { get; } = [];

    public SortedList<int, double> MiB { get; } = [];

    /// <summary>Null if the call was so short that the bystander had no request during it.</summary>
    public double? BystanderMs { get; set; }

    public double Growth => Ms.Values[^1] / Ms.Values[0];

    /// <summary>Our speed as a multiple of Kafka's, at the size where it is worse. Null if Kafka lacks the call.</summary>
    public double? Speed => KafkaMs.Min(kafka => (double?)kafka.Value / Ms[kafka.Key]);
}

/// <summary>Prints all rows, a summary, and the missed goals with the worst first.</summary>
internal static class SweepReport
{
    private const double LeastSpeed = 0.9;
    private const double BystanderMs = 250;
    private const double CommandMs = 300;

    /// <summary>Below this, a peak shows when the garbage collector ran, and not what a call needs.</summary>
    private const double NoiseMiB = 16;

    public static void Print(List<SweepRow> rows, SweepPlan plan)
    {
        Console.WriteLine(
            "\n| call | ms, usual | ms, large | growth | Kafka's ms, usual | large | speed | MiB, usual | large | bystander's ms |");
        Console.WriteLine("|---|---|---|---|---|---|---|---|---|---|");
        foreach (SweepRow row in rows)
        {
            string kafka = row.Speed is null ? " | " : Cells(row.KafkaMs, "0.00");
            Console.WriteLine($"| {row.Step.Name} | {Cells(row.Ms, "0.00")} | {row.Growth:0.0} | {kafka} | {row.Speed:0.00} "
                + $"| {Cells(row.MiB, "0")} | {row.BystanderMs:0} |");
        }

        Console.WriteLine("\n| kind | rows | median ms, usual | large | median speed | largest growth: one item | all | bystander's ms |");
        Console.WriteLine("|---|---|---|---|---|---|---|---|");
        foreach (IGrouping<CallKind, SweepRow> kind in rows.GroupBy(row => row.Step.Kind))
        {
            double? Largest(Marks mark) => kind.Where(row => row.Step.Has(mark)).Max(row => (double?)row.Growth);
            Console.WriteLine($"| {kind.Key} | {kind.Count()} | {Median(kind, row => row.Ms.Values[0]):0.00} "
                + $"| {Median(kind, row => row.Ms.Values[^1]):0.00} | {Median(kind, row => row.Speed):0.00} "
                + $"| {Largest(Marks.One):0.0} | {Largest(Marks.All):0.0} | {kind.Max(row => row.BystanderMs):0} |");
        }

        Console.WriteLine($"\nSeed {plan.Seed}. A small write and its sync take {plan.SyncMs:0.00} ms.");
        Console.WriteLine("The gaps, as multiples of their goals:\n");
        foreach (string line in from row in rows
                                from goal in GoalsOf(row, plan.SyncMs)
                                where goal.Factor > 1
                                orderby goal.Factor descending
                                select $"- {goal.Factor:0.0}: {row.Step.Name} ({row.Step.Place}) {goal.Text}")
        {
            Console.WriteLine(line);
        }
    }

    private static IEnumerable<(double Factor, string Text)> GoalsOf(SweepRow row, double syncMs)
    {
        double allowed = row.Step.Has(Marks.One) ? 2 : 1.2 * row.Ms.Keys[^1] / row.Ms.Keys[0];
        yield return (row.Growth / allowed, $"takes {row.Growth:0.0} times as long on the large cluster: {row.Ms.Values[^1]:0.00} ms");
        yield return (row.MiB.Values[^1] / Math.Max(row.MiB.Values[0], NoiseMiB) / allowed,
            $"needs {row.MiB.Values[^1]:0} MiB on the large cluster, instead of {row.MiB.Values[0]:0}");
        yield return (row.BystanderMs / BystanderMs ?? 0, $"delays a bystander by {row.BystanderMs:0} ms");
        if (row.Step.Kind == CallKind.Command && !row.Step.Has(Marks.Long))
            yield return (row.Ms.Values[0] / CommandMs, $"takes {row.Ms.Values[0]:0} ms on the usual cluster");
        if (row.Speed is null) yield break;

        // Kafka answers without a sync, so such a row may take that much longer.
        double sync = row.Step.Has(Marks.Sync) ? syncMs : 0;
        yield return (row.KafkaMs.Max(kafka => (row.Ms[kafka.Key] - sync) * LeastSpeed / kafka.Value),
            $"has {row.Speed:0.00} of Kafka's speed{(sync > 0 ? ", which one sync does not explain" : "")}");
    }

    private static string Cells(SortedList<int, double> figures, string format) =>
        string.Join(" | ", figures.Values.Select(figure => figure.ToString(format, null)));

    private static double? Median(IEnumerable<SweepRow> rows, Func<SweepRow, double?> figure)
    {
        double[] figures = [.. rows.Select(figure).OfType<double>().Order()];
        return figures is [] ? null : figures[figures.Length / 2];
    }
}
