using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Chronik.Journal;

namespace Chronik.Hosting.Tests;

/// <summary>An operator has deleted records of the events' topic.</summary>
public sealed class EmptiedJournalTests(JournalFixture shop) : OwnJournal(shop)
{
    [Fact]
    public async Task Queries_from_the_start_get_the_events_that_follow()
    {
        await WriteThreeAndDeleteAsync(before: 3);
        Assert.Equal("", await WordsAsync());
        Assert.Empty(await AllAsync(Queries.CurrentPersistenceIds()));
        Task<string> waiting = WordsAsync(Queries.AllEvents(Offset.NoOffset()).Take(2));
        await (await OpenAsync()).WriteAsync("d", "#t");
        Assert.Equal("d #t", await waiting);
        Assert.Equal(["anna"], await AllAsync(Queries.PersistenceIds().Take(1)));
        foreach (Offset start in (Offset[])[Offset.NoOffset(), Offset.Sequence(0), Offset.Sequence(3), Offset.FromEnd(3)])
        {
            Assert.Equal("d #t", await WordsAsync(Queries.CurrentAllEvents(start)));
            Assert.Equal("d #t", await WordsAsync(Queries.AllEvents(start).Take(2)));
            Assert.Equal("#t", await WordsAsync(Queries.CurrentEventsByTag("#t", start)));
            Assert.Equal("#t", await WordsAsync(Queries.EventsByTag("#t", start).Take(1)));
        }
    }

    [Theory]
    [InlineData(2, "c")]
    [InlineData(3, "")]
    public async Task Queries_from_a_deleted_position_fail_and_name_a_cure(long before, string remaining)
    {
        await WriteThreeAndDeleteAsync(before);
        Offset stored = Offset.Sequence(1);
        string advice = $"the records before {before} were deleted. To query the remaining events, start at Offset.NoOffset()";
        Assert.Contains(advice, await FailureOfAsync(Queries.CurrentAllEvents(stored)));
        Assert.Contains(advice, await FailureOfAsync(Queries.AllEvents(stored)));
        Assert.Contains(advice, await FailureOfAsync(Queries.CurrentEventsByTag("#t", stored)));
        Assert.Contains(advice, await FailureOfAsync(Queries.EventsByTag("#t", stored)));
        Assert.Equal(remaining, await WordsAsync(Queries.CurrentAllEvents(Offset.NoOffset())));

        Assert.Contains("A query from 0", await FailureOfAsync(Queries.CurrentEventsByPersistenceId("anna", 2, 9)));
        Assert.Contains("A query from 0", await FailureOfAsync(Queries.EventsByPersistenceId("anna", 2, 9)));
        Assert.Equal(remaining, await WordsAsync(Queries.CurrentEventsByPersistenceId("anna", 0, 9)));
    }

    [Fact]
    public async Task A_query_may_begin_at_a_later_event_but_a_recovery_may_not()
    {
        await WriteThreeAndDeleteAsync(before: 2);
        Assert.Equal("c", await WordsAsync(Queries.EventsByPersistenceId("anna", 1, 3)));
        Assert.Equal("", await WordsAsync(Queries.EventsByPersistenceId("anna", 1, 2)));
        Assert.StartsWith("Event 1 of anna is missing", Assert.IsType<ChronikJournalException>((await OpenAsync()).Recovered).Message);
    }

    [Fact]
    public async Task A_running_query_fails_when_its_actor_reuses_a_number()
    {
        await StartAsync();
        await (await OpenAsync()).WriteAsync("a", "b");
        TaskCompletionSource runs = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<string> failure = FailureOfAsync(Queries.EventsByPersistenceId("anna", 2, 9).Where(_ => runs.TrySetResult()));
        await runs.Task.WaitAsync(Notebook.Patience);
        await Shop.DeleteRecordsAsync(Events, before: 2);
        await (await OpenAsync()).WriteAsync("new");
        Assert.Contains("Event 2 of anna is missing", await failure);
    }

    [Fact]
    public async Task An_actor_with_a_snapshot_starts_again_once_both_topics_are_deleted()
    {
        await StartAsync();
        Notebook actor = await OpenAsync();
        await actor.WriteAsync("a");
        await actor.AskAsync(new Notebook.Save("a"));
        await Shop.DeleteRecordsAsync(Events, before: 1);
        Assert.Contains("delete both topics", Assert.IsType<ChronikJournalException>((await OpenAsync()).Recovered).Message);

        await DisposeAsync();
        await Shop.DeleteTopicsAsync(Events, $"{Name}-snapshots");
        await StartAsync();
        Assert.Equal(1L, await (await OpenAsync()).WriteAsync("b"));
    }

    [Fact]
    public async Task A_running_journal_writes_nothing_to_a_new_topic_that_would_ignore_its_versions()
    {
        await StartAsync();
        Notebook actor = await OpenAsync();
        await actor.WriteAsync("a");
        await Shop.DeleteTopicsAsync(Events);
        await Shop.Broker.CreateTopicAsync(Events);

        Assert.Contains("key.index=versions", Assert.IsType<ChronikJournalException>(await actor.WriteAsync("b")).Message);
    }

    private async Task WriteThreeAndDeleteAsync(long before)
    {
        await StartAsync();
        await (await OpenAsync()).WriteAsync("a", "#t", "c");
        await Shop.DeleteRecordsAsync(Events, before);
    }
}
