using Akka;
using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Chronik.Journal;
using Chronik.Testing;

namespace Chronik.Hosting.Tests;

/// <summary>Gives each test a journal of its own, and an application that it can start again with other options.</summary>
public abstract class OwnJournal(JournalFixture shop) : IClassFixture<JournalFixture>, IAsyncLifetime
{
    private RemoteApp? _app;

    private protected JournalFixture Shop => shop;

    private protected string Name { get; } = Guid.NewGuid().ToString();

    private protected string Events => $"{Name}-events";

    private protected ActorSystem Actors => _app!.System;

    private protected IScheduler Scheduler => _app!.System.Scheduler;

    private protected ChronikReadJournal Queries => _app!.System.ReadJournalFor<ChronikReadJournal>(ChronikReadJournal.Identifier);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (_app is not null) await _app.DisposeAsync();
        _app = null;
    }

    private protected async Task StartAsync(Action<ChronikJournalOptions>? configure = null, ChronikBroker? broker = null)
    {
        await DisposeAsync();
        _app = await JournalFixture.StartAsync((broker ?? shop.Broker).BootstrapServers, Name, configure);
    }

    private protected Task<Notebook> OpenAsync(string id = "anna") => Notebook.OpenAsync(_app!.System, id);

    private protected async Task<IReadOnlyList<T>> AllAsync<T>(Source<T, NotUsed> query) =>
        await query.RunWith(Sink.Seq<T>(), _app!.System).WaitAsync(Notebook.Patience);

    private protected async Task<string> WordsAsync(Source<EventEnvelope, NotUsed>? query = null) =>
        string.Join(' ', (await AllAsync(query ?? Queries.CurrentAllEvents(Offset.NoOffset()))).Select(one => one.Event));

    private protected async Task<string> FailureOfAsync(Source<EventEnvelope, NotUsed> query) =>
        (await Assert.ThrowsAnyAsync<Exception>(() => AllAsync(query))).Message;
}
