using Akka.Actor;
using Akka.Persistence.Journal;
using Chronik.Journal;
using Chronik.Testing;

namespace Chronik.Hosting.Tests;

/// <summary>A broker, and an application with the journal "shop". An event that starts with # is its own tag.</summary>
public sealed class JournalFixture : IAsyncLifetime
{
    public const int MaxMessageBytes = 50_000;

    private RemoteApp _app = null!;

    public ChronikBroker Broker { get; private set; } = null!;

    public ActorSystem System => _app.System;

    public async Task InitializeAsync()
    {
        Broker = await ChronikBroker.StartAsync(options => options.Settings["chronik.broker.message.max.bytes"] = $"{MaxMessageBytes}");
        _app = await StartAsync(Broker.BootstrapServers, "shop");
    }

    public async Task DisposeAsync()
    {
        await _app.DisposeAsync();
        await Broker.DisposeAsync();
    }

    internal static Task<RemoteApp> StartAsync(string servers, string name) => RemoteApp.StartAsync(akka => akka
        .WithRemoteChronik(servers)
        .WithChronikJournal(name, o => o.Adapters = journal => journal.AddWriteEventAdapter<Tagger>("tags", [typeof(string)])));

    private sealed class Tagger : IWriteEventAdapter
    {
        public string Manifest(object evt) => "";

        public object ToJournal(object evt) => evt is string and ['#', ..] ? new Tagged(evt, [(string)evt]) : evt;
    }
}
