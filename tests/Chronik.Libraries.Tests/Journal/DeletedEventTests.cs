using Akka;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Akka.Streams.Supervision;

namespace Chronik.Hosting.Tests;

/// <summary>The journal does not erase, so its topic keeps the deleted events.</summary>
public sealed class DeletedEventTests(JournalFixture shop) : OwnJournal(shop)
{
    [Fact]
    public async Task No_query_returns_a_deleted_event()
    {
        await StartAsync();
        await (await OpenAsync("ben")).WriteAsync("#t");
        Notebook anna = await OpenAsync();
        await anna.WriteAsync("#t", "old", "new");
        Assert.IsType<DeleteMessagesSuccess>(await anna.AskAsync(new Notebook.Delete(2)));
        await anna.WriteAsync("#t");

        foreach (Offset start in (Offset[])[Offset.NoOffset(), Offset.FromEnd(3)])
        {
            Assert.Equal("ben1 anna3 anna4", await NamesAsync(Queries.CurrentAllEvents(start)));
            Assert.Equal("ben1 anna3 anna4", await NamesAsync(Queries.AllEvents(start).Take(3)));
            Assert.Equal("ben1 anna4", await NamesAsync(Queries.CurrentEventsByTag("#t", start)));
            Assert.Equal("ben1 anna4", await NamesAsync(Queries.EventsByTag("#t", start).Take(2)));
        }

        Assert.Equal("anna3 anna4", await NamesAsync(Queries.CurrentEventsByPersistenceId("anna", 0, 4)));
        Assert.Equal("anna3 anna4", await NamesAsync(Queries.EventsByPersistenceId("anna", 0, 4)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_live_query_learns_of_a_later_deletion(bool isById)
    {
        const int Early = 200; // More than the stream's buffers hold, so the paused query reads no further page.
        (TaskCompletionSource paused, TaskCompletionSource resumed) = (new(TaskCreationOptions.RunContinuationsAsynchronously), new());
        await StartAsync();
        Notebook anna = await OpenAsync();
        await anna.WriteAsync([.. Enumerable.Repeat("early", Early)]);
        Source<EventEnvelope, NotUsed> query =
            isById ? Queries.EventsByPersistenceId("anna", 0, long.MaxValue) : Queries.AllEvents(Offset.NoOffset());
        Task<string> late = WordsAsync(query.SelectAsync(1, async envelope =>
        {
            paused.TrySetResult();
            await resumed.Task;
            return envelope;
        }).Where(envelope => envelope.SequenceNr > Early).Take(1));
        await paused.Task.WaitAsync(Notebook.Patience);

        await anna.WriteAsync("deleted", "kept");
        Assert.IsType<DeleteMessagesSuccess>(await anna.AskAsync(new Notebook.Delete(Early + 1)));
        resumed.SetResult();

        Assert.Equal("kept", await late);
    }

    [Fact]
    public async Task An_unreadable_deletion_fails_only_the_events_of_its_actor()
    {
        await StartAsync();
        await (await OpenAsync()).WriteAsync("a");
        await (await OpenAsync("ben")).WriteAsync("b");
        await Shop.ProduceAsync($"{Name}-snapshots", "actor/anna", "{not json", "chronik.version=1");

        Assert.Contains($"{Name}-snapshots", await FailureOfAsync(Queries.CurrentAllEvents(Offset.NoOffset())));
        Attributes resume = ActorAttributes.CreateSupervisionStrategy(Deciders.ResumingDecider);
        Assert.Equal("b", await WordsAsync(Queries.CurrentAllEvents(Offset.NoOffset()).WithAttributes(resume)));
    }

    private async Task<string> NamesAsync(Source<EventEnvelope, NotUsed> query) =>
        string.Join(' ', (await AllAsync(query)).Select(one => $"{one.PersistenceId}{one.SequenceNr}"));
}
