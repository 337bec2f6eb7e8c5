using System.Reflection;
using Akka.Persistence.Query;

namespace Chronik.Hosting.Tests;

public sealed class IndexedQueryTests(JournalFixture shop) : OwnJournal(shop)
{
    [Theory]
    [InlineData("akka.tag")]
    [InlineData("akka.writer")]
    [InlineData("")]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_tag_gives_all_its_pages_whichever_header_is_indexed(string header)
    {
        await StartAsync();
        await Shop.ConfigureAsync(Events, "key.index.header", header);
        Notebook actor = await OpenAsync();
        for (int i = 0; i < 25; i++) await actor.WriteAsync([.. Enumerable.Range(0, 200).Select(n => n % 2 == 0 ? "#odd" : "#even")]);
        IReadOnlyList<EventEnvelope> found = await AllAsync(Queries.CurrentEventsByTag("#even", Offset.Sequence(2)));
        Assert.Equal(Enumerable.Range(2, 2_499).Select(n => 2L * n), found.Select(one => one.SequenceNr));
    }

    [Fact]
    public async Task The_first_recoveries_need_not_start_the_scheduler_of_Akka()
    {
        const int Started = 1;
        await StartAsync();
        FieldInfo state = Scheduler.GetType().GetField("_workerState", BindingFlags.Instance | BindingFlags.NonPublic)!;
        Assert.Equal(Started, state.GetValue(Scheduler));
    }

    [Fact]
    public async Task Actors_that_recover_together_get_their_own_events_although_the_answers_exceed_a_page()
    {
        await StartAsync();
        string[] ids = [.. Enumerable.Range(0, 200).Select(n => $"{n:D3}")];
        foreach (string id in ids) Assert.Equal(1L, await (await OpenAsync(id)).WriteAsync(id.PadRight(40_000, '.')));
        Assert.Equal(ids, (await Task.WhenAll(ids.Select(OpenAsync))).Select(actor => $"{actor.Recovered}".TrimEnd('.')));

        await (await OpenAsync("only a snapshot")).AskAsync(new Notebook.Save("state"));
        Assert.Equal([.. ids, "only a snapshot"], (await AllAsync(Queries.CurrentPersistenceIds())).Order());
    }
}
