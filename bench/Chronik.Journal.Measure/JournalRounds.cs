using System.Text;
using Akka.Actor;
using Akka.Persistence.Sql.Hosting;
using Chronik.Hosting;
using Confluent.Kafka;
using LinqToDB;

namespace Chronik.Journal.Measure;

/// <summary>Measures Chronik.Journal beside Akka.Persistence.Sql. They take turns, so other load on the machine hits both.</summary>
internal static class JournalRounds
{
    private const string Topic = "measure-events";
    private const int Actors = 1000;
    private const int WriteRounds = 7;
    private const int EventsPerRound = 15;
    private const int EventsPerActor = 2 * WriteRounds * EventsPerRound;
    private const int RecoveryRounds = 101;
    private const int SpreadEvents = 1000;

    public static async Task RunAsync(ChronikProcess chronik, int events)
    {
        using Postgres postgres = new();
        await using Application ours = await Application.StartAsync(
            "Chronik", akka => akka.WithRemoteChronik(chronik.Servers).WithChronikJournal("measure"));
        await using Application sql = await Application.StartAsync(
            "PostgreSQL", akka => akka.WithSqlPersistence(postgres.ConnectionString, ProviderName.PostgreSQL15));
        Application[] both = [ours, sql];

        await WriteAsync(both);
        await postgres.ExecuteAsync("VACUUM ANALYZE");
        await AlternateAsync(
            $"ms to recover {EventsPerActor} events of one writer", both, RecoveryRounds, app => app.RecoverAsync("w500", EventsPerActor));

        int gap = events / SpreadEvents - 1;
        await Task.WhenAll(FillAsync(ours, chronik, gap), FillAsync(sql, postgres, gap));
        await AlternateAsync(
            $"ms to recover {SpreadEvents} among {events} events", both, RecoveryRounds, app => app.RecoverAsync("spread", SpreadEvents));
    }

    private static async Task WriteAsync(Application[] both)
    {
        Dictionary<Application, IActorRef[]> writers =
            both.ToDictionary(app => app, app => Enumerable.Range(0, Actors).Select(i => app.NewWriter($"w{i}")).ToArray());
        await AlternateAsync($"events a second from {Actors} actors", both, WriteRounds, async app =>
        {
            TimeSpan time = await Machine.TimeAsync(
                () => Task.WhenAll(writers[app].Select(writer => writer.Ask<int>(EventsPerRound, Machine.Timeout))));
            return Actors * EventsPerRound / time.TotalSeconds;
        });
    }

    /// <summary>Runs as many rounds to warm up as it counts.</summary>
    private static async Task AlternateAsync(string name, Application[] both, int rounds, Func<Application, Task<double>> measure)
    {
        Dictionary<Application, List<double>> results = both.ToDictionary(app => app, _ => new List<double>());
        for (int round = 0; round < 2 * rounds; round++)
            foreach (Application app in both)
                results[app].Add(await measure(app));
        foreach (Application app in both) Machine.Print($"{name}, {app.Name} (first {results[app][0]:N2})", results[app].Skip(rounds));
    }

    private static async Task FillAsync(Application app, ChronikProcess chronik, int gap)
    {
        using IProducer<string, byte[]> producer = chronik.NewProducer(batchBytes: 900_000);
        await SpreadAsync(app, filler => Task.Run(() =>
        {
            for (int version = 1; version <= gap; version++)
            {
                Headers headers = [new Header("chronik.version", Encoding.UTF8.GetBytes($"{version}"))];
                producer.Produce(Topic, new Message<string, byte[]> { Key = filler, Value = Writer.Event, Headers = headers });
            }

            producer.Flush(Machine.Timeout);
        }));
        chronik.RequireRecords(Topic, Actors * EventsPerActor + SpreadEvents * (gap + 1));
    }

    private static async Task FillAsync(Application app, Postgres postgres, int gap)
    {
        await SpreadAsync(app, filler => postgres.ExecuteAsync($"""
            INSERT INTO journal (created, deleted, persistence_id, sequence_number, message, manifest, identifier)
            SELECT created, deleted, '{filler}', number, message, manifest, identifier
            FROM (SELECT * FROM journal ORDER BY ordering DESC LIMIT 1) AS newest, generate_series(1, {gap}) AS number
            """));
        await postgres.ExecuteAsync("VACUUM ANALYZE");
        await postgres.ExecuteAsync("CHECKPOINT");
    }

    /// <summary>After each event of one actor, loads the events of another persistence id in bulk.</summary>
    private static async Task SpreadAsync(Application app, Func<string, Task> load)
    {
        IActorRef actor = app.NewWriter("spread");
        for (int i = 0; i < SpreadEvents; i++)
        {
            await actor.Ask<int>(1, Machine.Timeout);
            await load($"x{i:D4}");
        }
    }
}
