using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Chronik.Journal;
using Chronik.Testing;
using Confluent.Kafka;
using Offset = Akka.Persistence.Query.Offset;

namespace Chronik.Hosting.Tests;

public sealed class JournalTests(JournalFixture shop) : IClassFixture<JournalFixture>
{
    private readonly string _id = Guid.NewGuid().ToString();

    private ChronikReadJournal Queries => shop.System.ReadJournalFor<ChronikReadJournal>(ChronikReadJournal.Identifier);

    private IActorRef Plugin => global::Akka.Persistence.Persistence.Instance.Apply(shop.System).JournalFor(null);

    [Fact]
    public async Task An_actor_recovers_from_its_snapshot_and_keeps_its_number_after_a_deletion()
    {
        Notebook actor = await OpenAsync();
        await actor.WriteAsync("a", "b");
        await actor.AskAsync(new Notebook.Save("ab"));
        await actor.WriteAsync("c");
        Assert.Equal("[ab] c", await RecoverAsync());

        await actor.AskAsync(SnapshotSelectionCriteria.Latest);
        await actor.AskAsync(new Notebook.Delete(1));
        Assert.Equal("b c", await RecoverAsync());

        await actor.AskAsync(new Notebook.Delete(long.MaxValue));
        Assert.Equal(4L, await (await OpenAsync()).WriteAsync("d"));
        Assert.Equal("d", await RecoverAsync());
    }

    [Fact]
    public async Task Second_incarnations_stop_and_other_actors_continue()
    {
        Notebook[] stale = await Task.WhenAll(Enumerable.Range(0, 40).Select(_ => OpenAsync()));
        Notebook[] others = await Task.WhenAll(Enumerable.Range(0, 20).Select(i => Notebook.OpenAsync(shop.System, $"{_id}-{i}")));
        await (await OpenAsync()).WriteAsync("first");

        // More failures in a row than Akka's circuit breaker allows by default; then failures that share batches with other writes.
        await Task.WhenAll(stale[..20].Select(LoseAsync));
        await Task.WhenAll(stale[20..].Zip(others, (loser, other) => Task.WhenAll(WinAsync(other), LoseAsync(loser))));
        Assert.Equal("first", await RecoverAsync());

        static async Task WinAsync(Notebook other) => Assert.Equal(2L, await other.WriteAsync("a", "b"));

        static async Task LoseAsync(Notebook loser)
        {
            Assert.True(Assert.IsType<ChronikJournalException>(await loser.WriteAsync("second")).IsConflict);
            await loser.Ref.WatchAsync().WaitAsync(Notebook.Patience);
        }
    }

    [Fact]
    public async Task The_queued_writes_of_a_loser_are_not_sent_although_they_would_fit()
    {
        await (await OpenAsync()).WriteAsync("winner");
        Queue((1, new string('x', 20_000)), (2, "same-request"));
        Queue((2, "next-request"));
        Assert.Equal("winner", await RecoverAsync());
    }

    [Fact]
    public async Task A_recovery_waits_for_pending_writes_and_reads_all_pages()
    {
        (long, string Word)[] events = [.. Enumerable.Range(1, 60).Select(i => ((long)i, $"{i}".PadRight(40_000, 'x')))];
        Queue(events);
        Assert.Equal(string.Join(' ', events.Select(one => one.Word)), await RecoverAsync());
    }

    [Fact]
    public async Task A_lost_answer_is_no_conflict()
    {
        Notebook actor = await OpenAsync();
        shop.Broker.DropNextAnswer("Produce");
        Assert.Equal(1L, await actor.WriteAsync("a"));
        Assert.Equal(2L, await actor.WriteAsync("b"));
        Assert.Equal("a b", await RecoverAsync());
    }

    [Fact]
    public async Task Too_large_events_and_snapshots_name_the_limit_and_the_actor_continues()
    {
        Notebook actor = await OpenAsync();
        string large = new('x', JournalFixture.MaxMessageBytes);
        Assert.Contains("max.message.bytes of shop-events is 50000", MessageOf(await actor.WriteAsync(large)));
        Assert.Equal(2L, await actor.WriteAsync("small"));
        SaveSnapshotFailure failure = Assert.IsType<SaveSnapshotFailure>(await actor.AskAsync(new Notebook.Save(large)));
        Assert.Contains("max.message.bytes of shop-snapshots is 50000", failure.Cause.Message);
        Assert.Equal("small", await RecoverAsync());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_snapshot_beyond_the_last_event_is_dropped_for_good_with_its_deletion(int to)
    {
        await (await OpenAsync()).WriteAsync("a");
        string index = $$"""{"deletedTo":{{to}},"snapshots":[{"id":1,"sequenceNr":2,"timestamp":"2026-01-01T00:00:00Z","lastEvent":2}]}""";
        await shop.ProduceAsync("shop-snapshots", $"actor/{_id}", index, "chronik.version=1");
        await shop.ProduceAsync("shop-snapshots", $"snapshot/{_id}/1", "\"lost\"", "chronik.version=1", "akka.serializer=1");
        Assert.Equal(3L, await (await OpenAsync()).WriteAsync("b", "c"));
        Assert.Equal("a b c", await RecoverAsync());
    }

    [Fact]
    public async Task A_recovery_without_a_snapshot_gets_no_deleted_events()
    {
        Notebook actor = await OpenAsync();
        await actor.WriteAsync("a", "b");
        await actor.AskAsync(new Notebook.Save("ab"));
        await actor.AskAsync(new Notebook.Delete(1));
        object first = await Plugin.Ask<object>(asker => new ReplayMessages(1, 2, 1, _id, asker), Notebook.Patience, default);
        Assert.Equal("b", Assert.IsType<ReplayedMessage>(first).Persistent.Payload);
    }

    [Fact]
    public async Task A_recovery_that_has_missed_a_snapshot_and_its_deletion_fails_once()
    {
        Notebook actor = await OpenAsync();
        await actor.WriteAsync("a", "b");
        IActorRef snapshots = global::Akka.Persistence.Persistence.Instance.Apply(shop.System).SnapshotStoreFor(null);
        await snapshots.Ask<LoadSnapshotResult>(new LoadSnapshot(_id, SnapshotSelectionCriteria.Latest, long.MaxValue), Notebook.Patience);
        await actor.AskAsync(new Notebook.Save("ab"));
        await actor.AskAsync(new Notebook.Delete(2));
        object first = await Plugin.Ask<object>(asker => new ReplayMessages(1, 2, 1, _id, asker), Notebook.Patience, default);
        Assert.Contains("during this recovery", Assert.IsType<ReplayMessagesFailure>(first).Cause.ToString());
        Assert.Equal("[ab]", await RecoverAsync());
    }

    [Fact]
    public async Task Deleted_records_fail_the_recovery_and_cost_no_snapshot()
    {
        await using RemoteApp own = await JournalFixture.StartAsync(shop.Broker.BootstrapServers, _id);
        ActorSystem system = own.System;
        Notebook actor = await Notebook.OpenAsync(system, _id);
        await actor.WriteAsync("a");
        await actor.AskAsync(new Notebook.Save("a"));
        using IAdminClient admin = new AdminClientBuilder([new("bootstrap.servers", shop.Broker.BootstrapServers)]).Build();
        await admin.DeleteRecordsAsync([new TopicPartitionOffset($"{_id}-events", 0, 1)]);
        Assert.Contains("may have been deleted", MessageOf((await Notebook.OpenAsync(system, _id)).Recovered));
    }

    [Theory]
    [InlineData(1, "off", "delete", "has key.index=off, but the journal needs key.index=versions")]
    [InlineData(1, "versions", "compact", "has cleanup.policy=compact")]
    [InlineData(1, "versions", "delete", "needs retention.ms=-1")]
    [InlineData(2, "versions", "delete", "has 2 partitions")]
    public async Task A_topic_with_other_settings_fails_the_start(int partitions, string index, string policy, string expected)
    {
        await shop.Broker.CreateTopicAsync(
            $"{_id}-events", partitions, ("key.index", index), ("cleanup.policy", policy), ("retention.ms", "604800000"));
        Exception? failure = await Record.ExceptionAsync(() => JournalFixture.StartAsync(shop.Broker.BootstrapServers, _id));
        Assert.Contains(expected, MessageOf(failure));
    }

    [Fact]
    public async Task A_full_index_names_its_limit_and_is_no_conflict()
    {
        const string Limit = "chronik.limits.key-index-memory";
        await using ChronikBroker broker = await ChronikBroker.StartAsync(options => options.Settings[Limit] = "1");
        await using RemoteApp app = await JournalFixture.StartAsync(broker.BootstrapServers, "full");
        await (await Notebook.OpenAsync(app.System, "first")).WriteAsync("a");
        object answer = await (await Notebook.OpenAsync(app.System, "second")).WriteAsync("a");
        Assert.Contains(Limit, MessageOf(answer));
        Assert.False(((ChronikJournalException)answer).IsConflict);
    }

    [Fact]
    public async Task Live_queries_follow_new_events_and_current_ones_end()
    {
        string tag = $"#{_id}";
        Notebook actor = await OpenAsync();
        await actor.WriteAsync(tag);
        TaskCompletionSource started = new();
        Task<long[]> byId = NumbersAsync(Queries.EventsByPersistenceId(_id, 0, 3).Select(envelope =>
        {
            started.TrySetResult();
            return envelope;
        }));
        Task<long[]> byTag = NumbersAsync(Queries.EventsByTag(tag, Offset.NoOffset()).Take(2));
        EventEnvelope first = Assert.Single(await AllAsync(Queries.CurrentEventsByTag(tag, Offset.NoOffset())));
        await started.Task.WaitAsync(Notebook.Patience);
        await actor.WriteAsync("plain", tag);

        Assert.Equal("1 2 3", string.Join(' ', await byId));
        Assert.Equal("1 3", string.Join(' ', await byTag));
        Assert.Equal("2 3", string.Join(' ', await NumbersAsync(Queries.CurrentAllEvents(first.Offset))));
        Assert.Equal("2 3", string.Join(' ', await NumbersAsync(Queries.CurrentAllEvents(Offset.FromEnd(2)))));
        foreach ((int count, string last) in ((int, string)[])[(1, "3"), (2, "1 3"), (9, "1 3")])
            Assert.Equal(last, string.Join(' ', await NumbersAsync(Queries.CurrentEventsByTag(tag, Offset.FromEnd(count)))));
        Assert.Single(await AllAsync(Queries.CurrentPersistenceIds()), _id);
    }

    [Fact]
    public async Task The_current_events_of_an_actor_keep_to_their_range_and_omit_deleted_ones()
    {
        Assert.Equal("", await CurrentAsync(0, long.MaxValue));
        Notebook actor = await OpenAsync();
        await actor.WriteAsync("a", "b");
        await (await Notebook.OpenAsync(shop.System, $"{_id}-other")).WriteAsync("x");
        await actor.WriteAsync("c", "d");
        Assert.Equal("1a 2b 3c 4d", await CurrentAsync(0, long.MaxValue));
        Assert.Equal("2b 3c", await CurrentAsync(2, 3));
        Assert.Equal("", await CurrentAsync(5, long.MaxValue));
        await actor.AskAsync(new Notebook.Delete(2));
        Assert.Equal("3c 4d", await CurrentAsync(0, long.MaxValue));

        async Task<string> CurrentAsync(long from, long to) => string.Join(
            ' ', await AllAsync(Queries.CurrentEventsByPersistenceId(_id, from, to).Select(one => $"{one.SequenceNr}{one.Event}")));
    }

    [Fact]
    public async Task The_live_query_of_ids_names_old_and_new_actors_once()
    {
        Notebook actor = await OpenAsync();
        await actor.WriteAsync("a");
        TaskCompletionSource started = new();
        Task<IReadOnlyList<string>> ids = AllAsync(Queries.PersistenceIds().Where(id => id.Contains(_id)).Take(2).Select(id =>
        {
            started.TrySetResult();
            return id;
        }));
        await started.Task.WaitAsync(Notebook.Patience);
        await actor.WriteAsync("b");
        await actor.AskAsync(new Notebook.Save("ab"));
        await (await Notebook.OpenAsync(shop.System, $"{_id}-new")).WriteAsync("a");
        Assert.Equal([_id, $"{_id}-new"], await ids);
    }

    private static string MessageOf(object? failure) => Assert.IsType<ChronikJournalException>(failure).Message;

    private Task<Notebook> OpenAsync() => Notebook.OpenAsync(shop.System, _id);

    private async Task<object?> RecoverAsync() => (await OpenAsync()).Recovered;

    private void Queue(params (long Number, string Word)[] events) => Plugin.Tell(new WriteMessages(
        [.. events.Select(one => new AtomicWrite(new Persistent(one.Word, one.Number, _id, writerGuid: _id)))], ActorRefs.Nobody, 1));

    private async Task<IReadOnlyList<T>> AllAsync<T>(Source<T, global::Akka.NotUsed> query) =>
        await query.RunWith(Sink.Seq<T>(), shop.System).WaitAsync(Notebook.Patience);

    private async Task<long[]> NumbersAsync(Source<EventEnvelope, global::Akka.NotUsed> query) =>
        [.. (await AllAsync(query)).Select(envelope => envelope.SequenceNr)];
}
