using Akka.Actor;
using Akka.Persistence;
using Chronik.Journal;

namespace Chronik.Hosting.Tests;

/// <summary>An actor's snapshot is in another plugin, and includes events that the journal lacks.</summary>
public sealed class SnapshotAheadTests(JournalFixture shop) : OwnJournal(shop)
{
    [Theory]
    [InlineData(1)]
    [InlineData(2_000)]
    public async Task One_of_two_incarnations_continues_in_an_empty_journal(long snapshot)
    {
        await StartWithSnapshotAsync(snapshot);
        Notebook winner = await OpenWithSnapshotAsync();
        Notebook loser = await OpenWithSnapshotAsync();
        Assert.Empty(await AllAsync(Queries.CurrentPersistenceIds()));
        Assert.Equal(snapshot + 1, await winner.WriteAsync("a"));
        Assert.True(Assert.IsType<ChronikJournalException>(await loser.WriteAsync("late")).IsConflict);
        Assert.Equal(snapshot + 2, await winner.WriteAsync("b"));
        Assert.Equal("[state] a b", (await OpenWithSnapshotAsync()).Recovered);
        Assert.Equal("a b", await WordsAsync());
    }

    [Fact]
    public async Task Earlier_events_stay_and_a_continued_query_is_told_of_the_gap()
    {
        await StartWithSnapshotAsync(5);
        await (await OpenAsync()).WriteAsync("a", "b");
        Assert.Equal(6L, await (await OpenWithSnapshotAsync()).WriteAsync("f"));
        Assert.Equal("a b f", (await OpenAsync()).Recovered);
        Assert.Equal("a b f", await WordsAsync(Queries.CurrentEventsByPersistenceId("anna", 0, 9)));
        Assert.Contains("query from 6", await FailureOfAsync(Queries.EventsByPersistenceId("anna", 3, 9)));
        Assert.Equal("f", await WordsAsync(Queries.CurrentEventsByPersistenceId("anna", 6, 9)));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(5)]
    public async Task A_write_of_another_node_into_the_gap_is_a_conflict(long snapshot)
    {
        await StartWithSnapshotAsync(snapshot);
        Notebook loser = await OpenWithSnapshotAsync();
        await using RemoteApp other = await JournalFixture.StartAsync(Shop.Broker.BootstrapServers, Name);
        await (await Notebook.OpenAsync(other.System, "anna")).WriteAsync("a", "b");
        Assert.True(Assert.IsType<ChronikJournalException>(await loser.WriteAsync("late")).IsConflict);
        Assert.Equal("a b", await WordsAsync());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task An_incarnation_without_the_snapshot_wins_if_it_writes_first(long snapshot)
    {
        await StartWithSnapshotAsync(snapshot);
        Notebook loser = await OpenWithSnapshotAsync();
        Notebook winner = await OpenAsync();
        Assert.Equal(1L, await winner.WriteAsync("a"));
        Assert.Equal(2L, await winner.WriteAsync("b"));
        Assert.True(Assert.IsType<ChronikJournalException>(await loser.WriteAsync("late")).IsConflict);
    }

    [Fact]
    public async Task A_running_actor_that_has_lost_its_events_is_told_so_and_writes_after_a_restart()
    {
        await StartAsync();
        Notebook actor = await OpenWithSnapshotAsync();
        await actor.WriteAsync("a");
        await actor.AskAsync(new Notebook.Save("a"));
        await actor.WriteAsync("b");
        await Shop.DeleteRecordsAsync(Events, before: 2);
        ChronikJournalException failure = Assert.IsType<ChronikJournalException>(await actor.WriteAsync("c"));
        Assert.False(failure.IsConflict);
        Assert.Matches("lacks its event 2.*Restart the actor", failure.Message);
        Assert.Equal(2L, await (await OpenWithSnapshotAsync()).WriteAsync("c"));
        Assert.Equal("[a] c", (await OpenWithSnapshotAsync()).Recovered);
    }

    private Task<Notebook> OpenWithSnapshotAsync() => Notebook.OpenAsync(Actors, "anna", snapshots: "inmem");

    private async Task StartWithSnapshotAsync(long number)
    {
        await StartAsync();
        IActorRef store =
            global::Akka.Persistence.Persistence.Instance.Apply(Actors).SnapshotStoreFor("akka.persistence.snapshot-store.inmem");
        await store.Ask<SaveSnapshotSuccess>(new SaveSnapshot(new("anna", number, DateTime.UtcNow), "state"), Notebook.Patience);
    }
}
