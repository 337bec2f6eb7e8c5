using Akka.Persistence;
using Akka.Persistence.Query;
using Chronik.Journal;
using Chronik.Testing;

namespace Chronik.Hosting.Tests;

[Trait("Tier", "2")]
public sealed class JournalErasureTests(JournalFixture shop) : OwnJournal(shop)
{
    [Fact]
    public async Task Switching_erasure_on_erases_earlier_and_later_deletions_and_keeps_the_numbers()
    {
        await StartAsync();
        await WriteSaveAndDeleteAsync();
        await (await OpenAsync("ben")).WriteAsync("#t");
        Assert.Equal("#t b c #t", await StoredWordsAsync(Shop.Broker));

        await StartAsync(Erases);
        await UntilEventsAreAsync("c #t");
        Assert.Equal("ben", Assert.Single(await AllAsync(Queries.CurrentEventsByTag("#t", Offset.NoOffset()))).PersistenceId);
        Notebook actor = await OpenAsync();
        Assert.Equal("[state] c", actor.Recovered);

        await actor.AskAsync(new Notebook.Delete(3));
        await actor.AskAsync(SnapshotSelectionCriteria.Latest);
        await UntilEventsAreAsync("#t");
        Assert.Equal(["anna", "ben"], (await AllAsync(Queries.CurrentPersistenceIds())).Order());
        Assert.Equal(4L, await (await OpenAsync()).WriteAsync("d"));
        Assert.Equal("d", (await OpenAsync()).Recovered);
    }

    [Fact]
    public async Task An_actor_with_erased_events_keeps_a_snapshot_that_is_beyond_its_last_event()
    {
        await StartAsync(Erases);
        await WriteSaveAndDeleteAsync();
        await UntilEventsAreAsync("c");
        const string Index = """{"deletedTo":5,"snapshots":[{"id":9,"sequenceNr":5,"timestamp":"2026-01-01T00:00:00Z","lastEvent":5}]}""";
        await Shop.ProduceAsync($"{Name}-snapshots", "snapshot/anna/9", "\"ahead\"", "chronik.version=1", "akka.serializer=1");
        await Shop.ProduceAsync($"{Name}-snapshots", "actor/anna", Index, "chronik.version=3");
        Assert.Equal(6L, await (await OpenAsync()).WriteAsync("d"));
        Assert.Equal("[ahead] d", (await OpenAsync()).Recovered);
    }

    [Fact]
    public async Task An_actor_that_has_lost_the_snapshot_for_its_erased_events_does_not_start()
    {
        await StartAsync(Erases);
        await WriteSaveAndDeleteAsync();
        await UntilEventsAreAsync("c");
        await Shop.ProduceAsync($"{Name}-snapshots", "actor/anna", """{"deletedTo":0,"snapshots":[]}""", "chronik.version=3");
        Assert.StartsWith("Event 1 of anna is erased", Assert.IsType<ChronikJournalException>((await OpenAsync()).Recovered).Message);
    }

    [Fact]
    public async Task Events_are_erased_only_when_the_backup_has_their_snapshot()
    {
        DirectoryInfo store = Directory.CreateTempSubdirectory("chronik-store-");
        await using ChronikBroker broker = await ChronikBroker.StartAsync(options =>
        {
            options.Settings["chronik.remote.store"] = store.FullName;
            options.Settings["chronik.remote.upload-interval"] = "4s";
        });
        (string, string)[] copied = [("key.index", "versions"), ("cleanup.policy", "compact"), ("remote.storage.enable", "true")];
        await broker.CreateTopicAsync($"{Name}-snapshots", 1, copied);
        await StartAsync(Erases, broker);
        await WriteSaveAndDeleteAsync();
        await UntilEventsAreAsync("c", broker);
        DateTime erasedAt = DateTime.UtcNow;
        await broker.DisposeAsync();
        IEnumerable<FileInfo> earlier = store.GetFiles("*", SearchOption.AllDirectories).Where(file => file.LastWriteTimeUtc < erasedAt);
        string copies = string.Concat(earlier.Select(file => File.ReadAllText(file.FullName)));
        store.Delete(recursive: true);
        Assert.Contains("\"deletedTo\":2", copies);
    }

    private static void Erases(ChronikJournalOptions options) => options.EraseWithin = TimeSpan.FromSeconds(1);

    private async Task WriteSaveAndDeleteAsync()
    {
        Notebook actor = await OpenAsync();
        await actor.WriteAsync("#t", "b");
        await actor.AskAsync(new Notebook.Save("state"));
        await actor.WriteAsync("c");
        Assert.IsType<DeleteMessagesSuccess>(await actor.AskAsync(new Notebook.Delete(2)));
    }

    /// <summary>Reads as a Kafka consumer, because a query omits deleted events even before they are erased.</summary>
    private async Task<string> StoredWordsAsync(ChronikBroker broker) =>
        string.Join(' ', (await broker.ReadAsync(Events)).Select(record => $"{record.Value}".Trim('"')).Where(word => word.Length > 0));

    private Task UntilEventsAreAsync(string words, ChronikBroker? broker = null) =>
        Eventually.TrueAsync(async () => await StoredWordsAsync(broker ?? Shop.Broker) == words, $"only {words} stay");
}
