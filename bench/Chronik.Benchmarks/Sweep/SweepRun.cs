using System.Diagnostics;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Chronik.Benchmarks;

/// <summary>The input of a sweep, which bench/rows/sweep.py writes.</summary>
/// <param name="Only">A regular expression. Stories without a row that matches it are left out.</param>
/// <param name="Seconds">How long a story repeats on each broker.</param>
/// <param name="SyncMs">What a small write and its sync take on the brokers' disk.</param>
internal sealed record SweepPlan(string Table, int Seed, string Only, int LeastRounds, double Seconds, double SyncMs, Target[] Targets);

/// <summary>Fills the brokers, and times each story of the table on them in turns.</summary>
internal sealed class SweepRun(SweepPlan plan, SweepTable table, Caller[] callers)
{
    private const int MostRounds = 600;

    /// <summary>Runs <c>fill</c> or <c>time</c>. Returns 1 if a step has failed, and never because of a figure.</summary>
    public static async Task<int> RunAsync(string part, string planFile)
    {
        SweepPlan plan = JsonSerializer.Deserialize<SweepPlan>(await File.ReadAllTextAsync(planFile), JsonSerializerOptions.Web)!;
        SweepTable table = new(plan.Table);
        Caller[] callers = [.. plan.Targets.Select(target => new Caller(target))];
        SweepRun run = new(plan, table, callers);
        List<SweepRow> rows = [];
        int code = 0;

        // The stories that only Chronik gets come last, because they would warm it for the others.
        foreach (Story story in part == "time" ? [.. table.Stories.OrderByDescending(story => story.SuitsKafka)] : table.Stories)
        {
            try
            {
                if (part == "fill" && story.Head is ["fill", string count]) await run.FillAsync(story, count);
                if (part == "time" && story.Head is [] && story.Steps.Any(run.IsChosen)) rows.AddRange(await run.MeasureAsync(story));
            }
            catch (StepException e)
            {
                Console.Error.WriteLine($"FAILED {e.Message}");
                code = 1;
                if (part == "fill") break;
            }
        }

        foreach (Caller caller in callers) await caller.DisposeAsync();
        if (rows.Count > 0) SweepReport.Print(rows, plan);
        return code;
    }

    private bool IsChosen(Step step) => step.IsTimed && Regex.IsMatch($"{step.Place} {step.Name}", plan.Only);

    /// <summary>Each story has its own, because the number of rounds depends on the clock.</summary>
    private Random SeedsOf(Story story) => new(plan.Seed ^ (table.Stories.IndexOf(story) << 20));

    private Caller[] CallersFor(Story story) => [.. callers.Where(caller => story.SuitsKafka || !caller.Target.IsKafka)];

    private async Task FillAsync(Story story, string count)
    {
        Console.Error.WriteLine($"{story.Steps[0].Place}: filling");
        int seed = SeedsOf(story).Next();
        foreach (Caller caller in CallersFor(story))
        {
            int rounds = new Round(table, caller.Target, 0, seed).Count(count);
            for (int n = 0; n < rounds; n++) await caller.RunAsync(story, new Round(table, caller.Target, n, seed ^ n));
        }
    }

    /// <summary>The first half of the rounds warms up. A bystander would disturb the times, so it gets rounds of its own.</summary>
    private async Task<SweepRow[]> MeasureAsync(Story story)
    {
        Console.Error.WriteLine($"{story.Steps[0].Place}: {story.Steps.First(step => step.IsTimed).Name}");
        (Caller[] turns, Random seeds) = (CallersFor(story), SeedsOf(story));
        List<(Target Target, int Round, Sample Sample)> samples = [];
        TimeSpan length = TimeSpan.FromSeconds(plan.Seconds * turns.Length);
        int rounds = 0;
        for (Stopwatch time = Stopwatch.StartNew(); rounds < plan.LeastRounds || (rounds < MostRounds && time.Elapsed < length); rounds++)
        {
            int seed = seeds.Next();
            seeds.Shuffle(turns);
            foreach (Caller caller in turns)
            {
                Sample[] round = await caller.RunAsync(story, new Round(table, caller.Target, rounds, seed));
                samples.AddRange(round.Select(sample => (caller.Target, rounds, sample)));
            }
        }

        Dictionary<Step, SweepRow> rows = story.Steps.Where(step => step.IsTimed).ToDictionary(step => step, step => new SweepRow(step));
        foreach (IGrouping<(Step Step, Target Target), double> times in samples
            .Where(one => one.Round >= rounds / 2 && one.Sample.Step.IsTimed)
            .GroupBy(one => (one.Sample.Step, one.Target), one => one.Sample.Time.TotalMilliseconds))
        {
            SweepRow row = rows[times.Key.Step];
            (times.Key.Target.IsKafka ? row.KafkaMs : row.Ms)[times.Key.Target.Scale] = times.Order().ElementAt(times.Count() / 2);
        }

        int last = seeds.Next();
        foreach (Caller caller in callers.Where(one => !one.Target.IsKafka))
            await WatchAsync(story, caller, new Round(table, caller.Target, rounds, last), rows);
        return [.. rows.Values];
    }

    private async Task WatchAsync(Story story, Caller caller, Round round, Dictionary<Step, SweepRow> rows)
    {
        await using Bystander bystander = await Bystander.StartAsync(table, caller.Target);
        Sample[] samples = await caller.RunAsync(story, round, withMemory: true);
        Sample[] waits = await bystander.StopAsync();
        foreach (Sample sample in samples.Where(one => one.Step.IsTimed))
        {
            SweepRow row = rows[sample.Step];
            row.MiB[caller.Target.Scale] = sample.MiB;
            row.BystanderMs = waits.Where(wait => wait.Start < sample.End && wait.End > sample.Start)
                .Select(wait => (double?)Stopwatch.GetElapsedTime(wait.Start, wait.End).TotalMilliseconds).Append(row.BystanderMs).Max();
        }
    }
}
