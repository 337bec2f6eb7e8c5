using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Chronik.Journal;

namespace Chronik.Hosting.Tests;

public sealed class LiveQueryTests(JournalFixture shop) : IClassFixture<JournalFixture>
{
    private ChronikReadJournal Queries => shop.System.ReadJournalFor<ChronikReadJournal>(ChronikReadJournal.Identifier);

    [Fact]
    public async Task A_query_that_pauses_holds_up_no_other_and_misses_no_event()
    {
        const int Events = 80; // Far more bytes than may wait for a query.
        (TaskCompletionSource paused, TaskCompletionSource resumed, TaskCompletionSource caughtUp) = (new(), new(), new());
        Notebook actor = await Notebook.OpenAsync(shop.System, "busy");
        Task<string> quick = NumbersAsync(Queries.EventsByPersistenceId("busy", 1, Events));
        Task<string> slow = NumbersAsync(Queries.EventsByPersistenceId("busy", 1, Events + 1).SelectAsync(1, async envelope =>
        {
            (envelope.SequenceNr == Events ? caughtUp : paused).TrySetResult();
            await resumed.Task;
            return envelope;
        }));
        for (int i = 0; i < Events; i++)
        {
            await actor.WriteAsync(new string('x', 40_000));
            await paused.Task.WaitAsync(Notebook.Patience);
        }

        Assert.Equal(string.Join(' ', Enumerable.Range(1, Events)), await quick);
        resumed.SetResult();
        await caughtUp.Task.WaitAsync(Notebook.Patience);
        await actor.WriteAsync("live again");
        Assert.Equal(string.Join(' ', Enumerable.Range(1, Events + 1)), await slow);
    }

    [Fact]
    public async Task Queries_that_begin_and_end_during_writes_get_each_event_once()
    {
        Notebook actor = await Notebook.OpenAsync(shop.System, "steady");
        List<Task<string>> queries = [];
        for (int i = 1; i <= 33; i++)
        {
            if (i <= 30) queries.Add(NumbersAsync(Queries.EventsByTag("#steady", Offset.NoOffset()).Take(i + 3)));
            await actor.WriteAsync("#steady");
        }

        foreach ((int i, Task<string> query) in queries.Index()) Assert.Equal(string.Join(' ', Enumerable.Range(1, i + 4)), await query);
    }

    [Fact]
    public async Task A_live_query_beyond_the_end_fails()
    {
        Task<string> query = NumbersAsync(Queries.AllEvents(Offset.Sequence(1_000_000)));
        Assert.Contains("offset 1000000", (await Assert.ThrowsAnyAsync<Exception>(() => query)).Message);
    }

    private async Task<string> NumbersAsync(Source<EventEnvelope, global::Akka.NotUsed> query) =>
        string.Join(' ', await query.Select(one => one.SequenceNr).RunWith(Sink.Seq<long>(), shop.System).WaitAsync(Notebook.Patience));
}
