using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Persistence.Sql.Hosting;
using Akka.Persistence.Sql.Query;
using Chronik.Hosting;
using Chronik.Journal;
using LinqToDB;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chronik.Benchmarks;

/// <summary>An actor system with one of the journals. Both have Akka's defaults, and neither has the replay filter.</summary>
internal sealed class Application(string name, string queries, IHost host) : IAsyncDisposable
{
    // On a busy machine, a pause must not end a long run.
    private const string SqlSettings = """
        akka.persistence.journal.sql { replay-filter.mode = off, circuit-breaker.call-timeout = 120s }
        akka.persistence.snapshot-store.sql.circuit-breaker.call-timeout = 120s
        akka.persistence.query.journal.sql.journal-sequence-retrieval.ask-timeout = 120s
        """;

    private readonly ActorSystem _system = host.Services.GetRequiredService<ActorSystem>();

    public string Name => name;

    public static Task<Application> StartAsync(ChronikProcess chronik) => StartAsync("Chronik", ChronikReadJournal.Identifier, akka => akka
        .WithRemoteChronik(chronik.Servers).WithChronikJournal("measure", options => options.Timeout = Machine.Timeout));

    public static Task<Application> StartAsync(Postgres postgres) => StartAsync("PostgreSQL", SqlReadJournal.Identifier, akka => akka
        .WithSqlPersistence(postgres.ConnectionString, ProviderName.PostgreSQL15).AddHocon(SqlSettings, HoconAddMode.Prepend));

    public static Task StopAsync(IActorRef[] actors) => Task.WhenAll(actors.Select(actor => actor.GracefulStop(Machine.Timeout)));

    public Task<IActorRef> OpenAsync(string id, int events) => Writers.OpenAsync(_system, id, events);

    public Task<IActorRef[]> OpenAllAsync(string prefix, int actors, int events = 0) =>
        Task.WhenAll(Enumerable.Range(0, actors).Select(number => OpenAsync($"{prefix}{number}", events)));

    public async Task QueryAsync(string tag, int expected)
    {
        int found = await _system.ReadJournalFor<ICurrentEventsByTagQuery>(queries)
            .CurrentEventsByTag(tag, Offset.NoOffset()).RunAggregate(0, (count, _) => count + 1, _system);
        if (found != expected) throw new InvalidDataException($"{name} has found {found} of {expected} events with the tag {tag}.");
    }

    public async ValueTask DisposeAsync()
    {
        await host.StopAsync();
        host.Dispose();
    }

    private static async Task<Application> StartAsync(string name, string queries, Action<AkkaConfigurationBuilder> configure)
    {
        IHostBuilder builder = new HostBuilder().ConfigureServices(services =>
            services.AddAkka(name, akka => configure(akka.AddHocon("akka.loglevel = WARNING", HoconAddMode.Prepend))));
        return new Application(name, queries, await builder.StartAsync());
    }
}
