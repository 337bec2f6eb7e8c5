using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Chronik.Journal;

namespace Chronik.Hosting.Tests;

public sealed class JournalImportTests(JournalFixture fixture) : IClassFixture<JournalFixture>, IAsyncLifetime
{
    private const string OldSnapshots = "akka.persistence.snapshot-store.inmem";

    private RemoteApp _app = null!;

    private OldJournal Old => OldJournal.Of(_app.System);

    private ChronikReadJournal Queries => _app.System.ReadJournalFor<ChronikReadJournal>(ChronikReadJournal.Identifier);

    private ImportOptions Options => new() { Journal = OldJournal.PluginId, SnapshotStore = OldSnapshots, Queries = Old, UnlistedIds = [] };

    public Task InitializeAsync() =>
        StartAsync(options => options.Adapters = journal => journal.AddReadEventAdapter<ShowManifest>("show", [typeof(string)]));

    public async Task DisposeAsync() => await _app.DisposeAsync();

    [Fact]
    public async Task Events_keep_their_order_numbers_ticks_and_tags_over_many_pages()
    {
        for (int n = 0; n < 4500; n++) Old.Add($"actor{n % 3}-", n / 3 + 1);
        Old.Rows[7].Tags = ["green", "red"];
        Old.Rows[8] = Old.Rows[8] with { Ticks = 12345 };
        List<ImportStep> steps = [];
        ImportResult result = await ChronikImport.RunAsync(_app.System, Options, new Watcher(now => steps.Add(now.Step)));
        Assert.True(result is { IsComplete: true, Actors: 3, Events: 4500, NewEvents: 4500, TaggedEvents: 1 }, $"{result}");
        Assert.Equal(Enum.GetValues<ImportStep>(), steps.Distinct());
        Assert.Equal(await LinesAsync(Old), await LinesAsync(Queries));

        async Task<IEnumerable<string>> LinesAsync(ICurrentAllEventsQuery side) => await side.CurrentAllEvents(Offset.NoOffset())
            .Select(e => $"{e.PersistenceId} {e.SequenceNr} {e.Event} {e.Timestamp} {string.Join(',', e.Tags)}")
            .RunWith(Sink.Seq<string>(), _app.System);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Actors_continue_after_trimmed_histories_gaps_and_snapshots_that_are_ahead(bool hasQueries)
    {
        Old.Add("trimmed", 1_000_000, 1_000_001);
        Old.Delete("trimmed", 1_000_000);
        await SaveAsync("trimmed", 5, 1_000_000);
        Old.Add("emptied", 1, 2, 3);
        Old.Delete("emptied", 3);
        Old.Add("gaps", 2, 5);
        Old.Rows[^1].Manifest = "/v1";
        Old.Add("ahead", 1);
        await SaveAsync("ahead", 4);
        await SaveAsync("bare", 0, 7);
        ImportOptions options = hasQueries
            ? Options with { UnlistedIds = ["emptied", "bare"] }
            : Options with { Queries = null, UnlistedIds = ["trimmed", "emptied", "gaps", "ahead", "bare"] };
        Assert.True(await ImportAsync(options) is { IsComplete: true, NewEvents: 4, Snapshots: 5 });
        Assert.True(await ImportAsync(options) is { IsComplete: true, NewEvents: 0, Snapshots: 5 });
        await AssertActorAsync("trimmed", "[at 1000000] trimmed1000001", next: 1_000_002);
        await AssertActorAsync("emptied", "", next: 4);
        await AssertActorAsync("gaps", "gaps2 gaps5/v1", next: 6);
        await AssertActorAsync("ahead", "[at 4]", next: 5);
        await AssertActorAsync("bare", "[at 7]", next: 8);
    }

    [Fact]
    public async Task Another_run_catches_up_with_new_events_and_deletions()
    {
        Old.Add("bob", 1);
        await SaveAsync("bob", 1);
        Old.Add("anna", 1, 2);
        Old.Rows[^1].IsLate = true;
        Assert.Equal(["anna"], (await ImportAsync()).Behind);

        Old.Add("anna", 3, 4);
        Old.Delete("anna", 3);
        Old.Delete("bob", 1);
        await AskOldStoreAsync(new DeleteSnapshots("bob", SnapshotSelectionCriteria.Latest));
        Assert.True(await ImportAsync() is { IsComplete: true, NewEvents: 1, Snapshots: 0 });
        await AssertActorAsync("anna", "anna4", next: 5);
        await AssertActorAsync("bob", "", next: 2);
    }

    [Fact]
    public async Task A_target_that_erases_follows_the_deletions_of_the_source()
    {
        await _app.DisposeAsync();
        await StartAsync(options => options.EraseWithin = TimeSpan.FromSeconds(1));
        Old.Add("anna", 3, 4);
        Old.Add("bob", 1);
        await ImportAsync();
        Old.Delete("anna", 4);
        await ImportAsync();
        Assert.True(await ImportAsync() is { IsComplete: true, Actors: 2, Events: 1, NewEvents: 0 });
        await AssertActorAsync("anna", "", next: 5);
    }

    [Fact]
    public async Task A_cancelled_import_continues_after_its_last_batch()
    {
        for (int n = 1; n <= 1000; n++) Old.Add("anna", n);
        using CancellationTokenSource stop = new();
        ImportOptions options = Options with { TagsOf = CancelHalfway };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => ChronikImport.RunAsync(_app.System, options, cancel: stop.Token));
        Assert.True(await ImportAsync(options) is { IsComplete: true, TaggedEvents: 1000, NewEvents: > 500 and < 1000 });

        string[] CancelHalfway(object stored)
        {
            if (stored is "anna500") stop.Cancel();
            return ["computed"];
        }
    }

    [Fact]
    public async Task A_target_that_differs_is_refused()
    {
        Old.Add("anna", 1, 2);
        await ImportAsync();
        OldJournal.Row first = Old.Rows[0];
        OldJournal.Row[] others =
            [first with { Event = "x" }, first with { Ticks = 1 }, first with { Tags = ["x"] }, first with { Manifest = "x" }];
        foreach (OldJournal.Row other in others)
        {
            Old.Rows[0] = other;
            await AssertRefusedAsync("anna has events with other contents");
        }

        Old.Rows[1] = Old.Rows[1] with { Ticks = 1 };
        Old.Add("anna", 3);
        await AssertRefusedAsync("anna has another event 2");
        Old.Rows.Clear();
        await AssertRefusedAsync("anna has reached number 2 in the target, but 0 in the source");
        await AssertActorAsync("anna", "anna1 anna2", next: 3);
        await AssertRefusedAsync("anna has written event 3");
    }

    [Fact]
    public async Task Events_that_cannot_be_copied_are_named_and_never_become_gaps()
    {
        Old.Add("anna", 1, 2, 3);
        OldJournal.Row second = Old.Rows[1];
        Old.Rows[1] = second with { IsLate = true };
        await AssertRefusedAsync("event 3 of anna without event 2");
        Old.Rows[1] = second with { Number = 1 };
        await AssertRefusedAsync("event 1 of anna after event 1");
        Old.Rows[1] = second with { Event = new string('x', JournalFixture.MaxMessageBytes) };
        await AssertRefusedAsync("Event 2 of anna cannot be imported");
        Old.Rows[1] = second;
        await ImportAsync();
        await AssertActorAsync("anna", "anna1 anna2 anna3", next: 4);
    }

    [Fact]
    public async Task Unknown_plugins_and_adapters_that_read_are_refused()
    {
        Assert.Contains("event adapter show", await ProblemAsync(Options with { Journal = "akka.persistence.journal.chronik-journal" }));
        Assert.Contains("nowhere", await ProblemAsync(Options with { SnapshotStore = "nowhere" }));
        Assert.Contains("nowhere", await ProblemAsync(Options with { Target = "nowhere" }));

        async Task<string> ProblemAsync(ImportOptions options) =>
            (await Assert.ThrowsAsync<ConfigurationException>(() => ImportAsync(options))).Message;
    }

    [Fact]
    public async Task A_projection_continues_after_its_old_offset()
    {
        Old.Add("anna", 1, 4);
        Old.Add("bob", 9, 10);
        await ImportAsync();
        Old.Add("anna", 5);
        await ImportAsync();
        await (await Notebook.OpenAsync(_app.System, "carl")).WriteAsync("x", "y");
        for (long old = 0; old <= 60; old += 5)
        {
            Offset offset = await ChronikImport.TranslateOffsetAsync(_app.System, Offset.Sequence(old));
            IEnumerable<string> rest =
                await Queries.CurrentAllEvents(offset).Select(e => (string)e.Event).RunWith(Sink.Seq<string>(), _app.System);
            Assert.Equal([.. Old.Rows.Where(row => row.Offset > old).Select(row => row.Event), "x", "y"], rest);
        }
    }

    [Fact]
    public async Task An_import_without_queries_has_no_offsets_to_translate()
    {
        Old.Add("anna", 1);
        await ImportAsync(Options with { Queries = null, SnapshotStore = null, UnlistedIds = ["anna"] });
        await Assert.ThrowsAsync<ChronikJournalException>(() => ChronikImport.TranslateOffsetAsync(_app.System, Offset.Sequence(10)));
    }

    private async Task StartAsync(Action<ChronikJournalOptions> configure) => _app = await RemoteApp.StartAsync(akka => akka
        .AddHocon(OldJournal.Hocon, HoconAddMode.Prepend)
        .WithRemoteChronik(fixture.Broker.BootstrapServers)
        .WithChronikJournal($"{Guid.NewGuid()}", configure));

    private Task<ImportResult> ImportAsync(ImportOptions? options = null) => ChronikImport.RunAsync(_app.System, options ?? Options);

    private async Task AssertRefusedAsync(string reason) =>
        Assert.Contains(reason, (await Assert.ThrowsAsync<ChronikJournalException>(() => ImportAsync())).Message);

    private async Task AssertActorAsync(string id, string recovered, long next)
    {
        Notebook actor = await Notebook.OpenAsync(_app.System, id);
        Assert.Equal(recovered, actor.Recovered);
        Assert.Equal(next, await actor.WriteAsync("new"));
    }

    private async Task SaveAsync(string id, params long[] numbers)
    {
        foreach (long number in numbers)
            await AskOldStoreAsync(new SaveSnapshot(new SnapshotMetadata(id, number, DateTime.UnixEpoch.AddTicks(number)), $"at {number}"));
    }

    private Task<object> AskOldStoreAsync(object request) => global::Akka.Persistence.Persistence.Instance.Apply(_app.System)
        .SnapshotStoreFor(OldSnapshots).Ask(request, Notebook.Patience);

    private sealed class ShowManifest : IReadEventAdapter
    {
        public IEventSequence FromJournal(object evt, string manifest) => EventSequence.Single($"{evt}{manifest}");
    }

    private sealed class Watcher(Action<ImportProgress> watch) : IProgress<ImportProgress>
    {
        public void Report(ImportProgress value) => watch(value);
    }
}
