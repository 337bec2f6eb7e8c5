using System.Diagnostics;
using Akka.Actor;

namespace Chronik.Benchmarks;

/// <summary>Measures Chronik.Journal beside Akka.Persistence.Sql. They take turns, so other load on the machine hits both.</summary>
/// <param name="scale">1,000 for a real run. A smaller number tests this program quickly.</param>
internal sealed class JournalRounds(ChronikProcess chronik, Application[] apps, int size, int scale)
{
    private const int WriteRounds = 7;
    private const int EventsPerRound = 15;
    private const int ReadRounds = JournalGrowth.SpreadActors / 2;

    private static readonly TimeSpan RowTime = TimeSpan.FromSeconds(25);

    private readonly string _spread = $"spread-{size}-";
    private readonly int _crowd = 100 * scale;

    public static async Task RunAsync(ChronikProcess chronik, int[] sizes, bool isAlone)
    {
        using Postgres? postgres = isAlone ? null : new();
        int events = 0;
        foreach (int size in sizes)
        {
            // After its first query, Akka.Persistence.Sql polls for ever. With new actor systems, that slows no other row.
            await using Application ours = await Application.StartAsync(chronik);
            await using Application? sql = postgres is null ? null : await Application.StartAsync(postgres);
            JournalRounds rounds = new(chronik, sql is null ? [ours] : [ours, sql], size, Math.Min(1000, sizes[0] / 1000));
            await rounds.GrowAsync(events);
            if (postgres is not null) await postgres.SettleAsync();
            events = size + await rounds.MeasureAsync();
        }
    }

    private static async Task<double> MillisecondsAsync(Func<Task> work) => (await Machine.TimeAsync(work)).TotalMilliseconds;

    private Task GrowAsync(int events) => Task.WhenAll(apps.Select(async app =>
    {
        if (events == 0) await JournalGrowth.AddCrowdAsync(app, _crowd);
        await JournalGrowth.AddAsync(app, _spread, scale, size - Math.Max(events, _crowd * JournalGrowth.CrowdEvents));
    }));

    /// <summary>Returns how many events it has added to each journal.</summary>
    private async Task<int> MeasureAsync()
    {
        Console.WriteLine($"With {size:N0} events:");
        await AlternateAsync(
            $"ms to recover {scale:N0} events", ReadRounds, (app, n) => MillisecondsAsync(() => app.OpenAsync($"{_spread}{n}", scale)));
        await RecoverCrowdAsync();
        int added = await WriteAsync();
        await AlternateAsync(
            $"ms for {JournalGrowth.TaggedEvents} events of a rare tag", ReadRounds,
            (app, n) => MillisecondsAsync(() => app.QueryAsync($"{_spread}{n}", JournalGrowth.TaggedEvents)));

        chronik.Kill();
        TimeSpan restart = await Machine.TimeAsync(async () =>
        {
            await chronik.StartAsync(untilServes: "/health/ready");
            await apps[0].OpenAsync($"{JournalGrowth.Crowd}0", JournalGrowth.CrowdEvents);
        });
        Console.WriteLine($"seconds from the restart of the killed broker until an actor has recovered: {restart.TotalSeconds:N2}");
        return added;
    }

    private async Task<int> WriteAsync()
    {
        Dictionary<Application, IActorRef[]> writers = [];
        foreach (Application app in apps) writers[app] = await app.OpenAllAsync($"writer-{size}-", scale);
        int rounds = await AlternateAsync($"events a second from {scale:N0} actors", WriteRounds, async (app, _) =>
        {
            TimeSpan time = await Machine.TimeAsync(() => Task.WhenAll(writers[app].Select(one => new Write(EventsPerRound).SendTo(one))));
            return scale * EventsPerRound / time.TotalSeconds;
        });
        return rounds * scale * EventsPerRound;
    }

    /// <summary>Runs once, because it is long. The single recoveries before it have warmed up the code.</summary>
    private async Task RecoverCrowdAsync()
    {
        List<double> seconds = [];
        foreach (Application app in apps)
        {
            GC.Collect();
            (long bytes, TimeSpan busy, Stopwatch time) = (chronik.BytesRead(), chronik.ProcessorTime(), Stopwatch.StartNew());
            IActorRef[] crowd = await app.OpenAllAsync(JournalGrowth.Crowd, _crowd, JournalGrowth.CrowdEvents);
            seconds.Add(time.Elapsed.TotalSeconds);
            Console.WriteLine($"seconds to recover {_crowd:N0} actors at once, {app.Name}: {seconds[^1]:N2}");
            (bytes, busy) = (chronik.BytesRead() - bytes, chronik.ProcessorTime() - busy);
            if (app == apps[0]) Console.WriteLine($"  the broker has read {bytes / 1e6:N0} MB, and used {busy.TotalSeconds:N1} CPU s");
            await Application.StopAsync(crowd);
        }

        PrintRatio(seconds);
    }

    private static void PrintRatio(List<double> results)
    {
        if (results is [var ours, var sql]) Console.WriteLine($"  Chronik to PostgreSQL: {ours / sql:N2} x");
    }

    /// <summary>The first half of the rounds warms up. A slow row ends early. Returns the number of all rounds.</summary>
    private async Task<int> AlternateAsync(string name, int counted, Func<Application, int, Task<double>> measure)
    {
        GC.Collect();
        Dictionary<Application, List<double>> results = apps.ToDictionary(app => app, _ => new List<double>());
        Stopwatch time = new();
        int rounds = 0;
        for (; rounds < 2 * counted && time.Elapsed < RowTime; rounds++)
        {
            foreach (Application app in apps) results[app].Add(await measure(app, rounds));
            time.Start(); // The first query of Akka.Persistence.Sql waits until its plugin has looked for gaps in the whole table.
        }

        List<double> medians = [];
        foreach ((Application app, List<double> all) in results)
            medians.Add(Machine.Print($"{name}, {app.Name} (first {all[0]:N2}, {rounds - rounds / 2} rounds)", all.Skip(rounds / 2)));
        PrintRatio(medians);
        return rounds;
    }
}
