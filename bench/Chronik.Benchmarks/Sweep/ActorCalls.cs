using Akka;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Chronik.Client;
using Chronik.Hosting;
using Chronik.Journal;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static Chronik.Benchmarks.LibraryCalls;

namespace Chronik.Benchmarks;

/// <summary>The steps that call Chronik.Hosting and Chronik.Journal, in one actor system.</summary>
internal sealed class ActorCalls(IHost host) : IAsyncDisposable
{
    private const string Copy = "copy-journal";

    private static readonly byte[] Value = new byte[100];

    private readonly ActorSystem _system = host.Services.GetRequiredService<ActorSystem>();

    private ChronikReadJournal Queries => _system.ReadJournalFor<ChronikReadJournal>(ChronikReadJournal.Identifier);

    public static async Task<ActorCalls> StartAsync(Target target, Action<ChronikConnectionOptions> logIn) => new(await new HostBuilder()
        .ConfigureServices(services => services.AddAkka("sweep", akka => akka
            .AddHocon("akka.loglevel = ERROR", HoconAddMode.Prepend)
            .WithRemoteChronik($"{Target.Host}:{target.Values["port"]}", logIn)
            .WithChronikProducer<byte[]>("sent")
            .WithChronikJournal("shop")
            .WithChronikJournal("copy", options => (options.Identifier, options.IsDefault) = (Copy, false))))
        .StartAsync());

    public Task CallAsync(string[] words) => words switch
    {
        ["ChronikProducer.Props"] => _system.ChronikProducerOf<byte[]>("sent").Ask<Produced>(Record(0)),
        ["ChronikSink.Create", string topic, string count] =>
            Numbers(count).Select(Record).RunWith(ChronikSink.Create<byte[]>(topic), _system),
        ["ChronikFlow.Create", string topic, string count] =>
            ExpectAsync(Numbers(count).Via(ChronikFlow.Create<int, byte[]>(topic, Record)), count),
        ["ChronikSource.Create", string topic, string group, string count] =>
            ChronikSource.Create<byte[]>(topic, group).Take(Number(count)).RunForeach(one => one.Ack(), _system),
        ["ChronikSubscription.Props", string topic, string group, string count] =>
            SubscribeAsync(ChronikSubscription.Props<byte[]>(topic, group), count),
        ["ChronikShareSubscription.Props", string topic, string group, string count] =>
            SubscribeAsync(ChronikShareSubscription.Props<byte[]>(topic, group, maxRecords: 32), count),
        ["Journal.Persist", string id, string count] => PersistAsync(id, Number(count)),
        ["Journal.Recover", string id, string count] => RecoverAsync(id, Number(count)),
        ["ChronikReadJournal.CurrentEventsByPersistenceId", string id, string count] =>
            ExpectAsync(Queries.CurrentEventsByPersistenceId(id, 0, long.MaxValue), count),
        ["ChronikReadJournal.EventsByPersistenceId", string id, string count] =>
            ExpectAsync(Queries.EventsByPersistenceId(id, 0, long.MaxValue), count),
        ["ChronikReadJournal.CurrentEventsByTag", string tag, string count] =>
            ExpectAsync(Queries.CurrentEventsByTag(tag, Offset.NoOffset()), count),
        ["ChronikReadJournal.EventsByTag", string tag, string count] => ExpectAsync(Queries.EventsByTag(tag, Offset.NoOffset()), count),
        ["ChronikReadJournal.CurrentAllEvents", string count] => ExpectAsync(Queries.CurrentAllEvents(Offset.NoOffset()), count),
        ["ChronikReadJournal.AllEvents", string count] => ExpectAsync(Queries.AllEvents(Offset.NoOffset()), count),
        ["ChronikReadJournal.CurrentPersistenceIds", string count] => ExpectAsync(Queries.CurrentPersistenceIds(), count),
        ["ChronikReadJournal.PersistenceIds", string count] => ExpectAsync(Queries.PersistenceIds(), count),
        ["ChronikImport.RunAsync"] => ChronikImport.RunAsync(_system, new ImportOptions
        {
            Journal = "akka.persistence.journal.chronik-journal",
            Queries = Queries,
            SnapshotStore = null,
            UnlistedIds = [],
            Target = Copy,
        }),
        ["ChronikImport.TranslateOffsetAsync", string offset] =>
            ChronikImport.TranslateOffsetAsync(_system, Offset.Sequence(Number(offset)), Copy),
        _ => throw new FormatException("the sweep has no such call"),
    };

    public async ValueTask DisposeAsync()
    {
        await host.StopAsync();
        host.Dispose();
    }

    private static Produce<byte[]> Record(int number) => new($"c{number}", Value);

    private static Source<int, NotUsed> Numbers(string count) => Source.From(Enumerable.Range(0, Number(count)));

    private Task ExpectAsync<T>(Source<T, NotUsed> source, string count) =>
        Countdown.ExpectAsync(source.Take(Number(count)).RunAggregate(0, (found, _) => found + 1, _system), Number(count));

    private async Task<TimeSpan> SubscribeAsync(Props subscription, string count)
    {
        Countdown left = new(Number(count));
        IActorRef reader = _system.ActorOf(Props.Create<Reader>(subscription, left));
        await left.Task;
        await reader.GracefulStop(Machine.Timeout);
        return await left.Task;
    }

    /// <summary>A new actor writes events, which have its id as their tag.</summary>
    private async Task<TimeSpan> PersistAsync(string id, int events)
    {
        IActorRef writer = await Writers.OpenAsync(_system, id, 0);
        TimeSpan time = await Machine.TimeAsync(() => new Write(events, together: 100, tag: id).SendTo(writer));
        _system.Stop(writer);
        return time;
    }

    private async Task RecoverAsync(string id, int events) => _system.Stop(await Writers.OpenAsync(_system, id, events));

    private sealed class Reader : ReceiveActor
    {
        public Reader(Props subscription, Countdown left)
        {
            Context.ActorOf(subscription);
            Receive<Received<byte[]>>(record =>
            {
                Sender.Tell(record.Ack);
                _ = left.SignalAsync();
            });
        }
    }
}
