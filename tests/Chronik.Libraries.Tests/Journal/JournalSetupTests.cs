using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Chronik.Journal;
using Chronik.Testing;

namespace Chronik.Hosting.Tests;

public sealed class JournalSetupTests
{
    [Fact]
    public async Task The_HOCON_of_the_manual_gives_a_journal_with_large_snapshots_and_queries()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        string hocon = Assert.Single(DocumentCode.Blocks(DocumentCode.Read("docs/reference/journal.md"), "hocon"));
        using ActorSystem system = ActorSystem.Create("shop", hocon.Replace("localhost:9092", broker.BootstrapServers));
        string state = new('x', 3_000_000);
        Notebook anna = await Notebook.OpenAsync(system, "anna");
        await anna.WriteAsync("a");
        Assert.IsType<SaveSnapshotSuccess>(await anna.AskAsync(new Notebook.Save(state)));
        await anna.WriteAsync("b");
        Assert.Equal($"[{state}] b", (await Notebook.OpenAsync(system, "anna")).Recovered);
        Assert.Equal("a b", await EventsAsync(system, "chronik-journal"));
    }

    [Fact]
    public async Task A_second_journal_has_its_own_events_and_is_not_the_default()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await using RemoteApp app = await RemoteApp.StartAsync(akka =>
        {
            akka.WithRemoteChronik(broker.BootstrapServers).WithChronikJournal("shop");
            Assert.Throws<InvalidOperationException>(() => akka.WithChronikJournal("bank", o => o.Identifier = "bank"));
            akka.WithChronikJournal("bank", o => (o.Identifier, o.IsDefault) = ("bank", false));
        });
        Notebook inBank = await Notebook.OpenAsync(app.System, "anna", "bank");
        await inBank.WriteAsync("coin");
        await inBank.AskAsync(new Notebook.Save("coin"));
        Assert.Equal(1L, await (await Notebook.OpenAsync(app.System, "anna")).WriteAsync("tea"));
        Assert.Equal(("tea", "coin"), (await EventsAsync(app.System, "chronik-journal"), await EventsAsync(app.System, "bank")));
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task An_application_starts_without_its_broker_and_writes_when_that_is_back()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync();
        string servers = cluster.BootstrapServers.Split(',')[0];
        await cluster.LoseNodeAsync(1);
        await using RemoteApp app = await RemoteApp.StartAsync(
            akka => akka.WithRemoteChronik(servers).WithChronikJournal("shop", o => o.Timeout = TimeSpan.FromSeconds(3)));
        Assert.IsType<ChronikJournalException>((await Notebook.OpenAsync(app.System, "anna")).Recovered);
        await cluster.BringBackAsync(1);

        // A busy machine can exceed the short timeout. A repeated write has a new id, because the first one may still arrive.
        Notebook? anna = await RecoverAsync("anna");
        Assert.Equal(1L, await Eventually.GetAsync(WriteAsync, result => !IsTimeout(result)));

        static bool IsTimeout(object? result) => result is ChronikJournalException { IsTimeout: true };

        async Task<Notebook> RecoverAsync(string id)
        {
            Notebook notebook = await Eventually.GetAsync(() => Notebook.OpenAsync(app.System, id), one => !IsTimeout(one.Recovered));
            Assert.Equal("", notebook.Recovered);
            return notebook;
        }

        async Task<object> WriteAsync()
        {
            Notebook notebook = anna ?? await RecoverAsync($"{Guid.NewGuid():N}");
            anna = null;
            return await notebook.WriteAsync("a");
        }
    }

    [Theory]
    [InlineData("timeout = 5s", "needs the key name")]
    [InlineData("name = a, timeout = 5ms", "timeout = 5ms")]
    [InlineData("name = a, replication-factor = all", "replication-factor = all")]
    [InlineData("name = a, bootstrap-servers = b, sasl-mechanism = PLAIN, ssl = on", "needs tls")]
    [InlineData("name = a, tls = on", "needs bootstrap-servers for tls")]
    public void A_section_that_is_not_understood_is_refused(string section, string cause) =>
        Assert.Contains(cause, Assert.Throws<ConfigurationException>(() => JournalSettings.Read(section)).Message);

    [Fact]
    public void The_servers_may_be_a_list() =>
        Assert.Equal("a:1,b:2", JournalSettings.Read("""name = a, bootstrap-servers = ["a:1", "b:2"]""").Servers);

    private static async Task<string> EventsAsync(ActorSystem system, string plugin) => string.Join(
        ' ',
        await system.ReadJournalFor<ChronikReadJournal>($"akka.persistence.query.journal.{plugin}")
            .CurrentAllEvents(Offset.NoOffset()).Select(one => one.Event).RunWith(Sink.Seq<object>(), system));
}
