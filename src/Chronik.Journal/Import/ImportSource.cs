using System.Collections.Concurrent;
using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace Chronik.Journal;

/// <summary>
/// Reads the events of another plugin. Only its query knows the order and the tags. Only a replay knows the adapters' manifests, and which
/// events an actor really recovers. So this class reads both, and joins them.
/// </summary>
internal sealed class ImportSource(ExtendedActorSystem system, PluginClient plugin, ImportOptions options, CancellationToken cancel)
{
    private const int QueryPageSize = 2000;
    private const int ReplayPageSize = 500;
    // Replays run ahead of the query, so that not every event needs a replay of its own. All actors share this budget of events, which are
    // kept without their payloads.
    private const int ReplayedAheadMax = 2_000_000;

    private readonly ConcurrentDictionary<string, History> _histories = new();

    /// <summary>
    /// Throws if the source has an event adapter that changes events as they are read. The target's adapters would change the copies a
    /// second time, and the parts of a split event would share one sequence number.
    /// </summary>
    public void RequireStoredForm()
    {
        Config? adapters = system.Settings.Config.GetConfig($"{options.Journal}.event-adapters");
        if (adapters.IsNullOrEmpty()) return;
        foreach ((string name, HoconValue type) in adapters.AsEnumerable())
        {
            if (!typeof(IReadEventAdapter).IsAssignableFrom(Type.GetType(type.GetString()))) continue;
            throw new ConfigurationException(
                $"The import copies events as they are stored. Remove the event adapter {name} from {options.Journal} while it runs.");
        }
    }

    public IAsyncEnumerable<string> IdsAsync() => options.Queries is ICurrentPersistenceIdsQuery query
        ? PagesAsync(query.CurrentPersistenceIds()).SelectMany(page => page)
        : AsyncEnumerable.Empty<string>();

    /// <summary>The events of one actor have rising numbers, and the source has no event in a gap between them.</summary>
    public IAsyncEnumerable<ImportedEvent> EventsAsync(string[] ids) => options.Queries is ICurrentAllEventsQuery query
        ? InOrderAsync(query, ids.Length)
        : ids.ToAsyncEnumerable().SelectMany(OfActorAsync);

    // Some plugins store the wrapper of the tags with the event.
    private static object Unwrap(object payload) => payload is Tagged tagged ? tagged.Payload : payload;

    private async IAsyncEnumerable<ImportedEvent> OfActorAsync(string id)
    {
        History history = new();
        while (history.ReplayedTo < history.Highest)
        {
            foreach (IPersistentRepresentation item in await ReplayAsync(id, history, ReplayPageSize))
                yield return EventOf(new EventEnvelope(Offset.NoOffset(), id, item.SequenceNr, item.Payload, 0, []), new Replayed(item));
        }
    }

    private async IAsyncEnumerable<ImportedEvent> InOrderAsync(ICurrentAllEventsQuery query, int actors)
    {
        await foreach (EventEnvelope[] page in PagesAsync(query.CurrentAllEvents(Offset.NoOffset())))
        {
            int aheadPerActor = ReplayedAheadMax / (1 + Math.Max(actors, _histories.Count)); // The 1 avoids a division by 0.
            await ImportRun.ForEachAsync(page.GroupBy(envelope => envelope.PersistenceId), ofActor =>
            {
                long last = ofActor.Max(envelope => envelope.SequenceNr);
                int count = Math.Min(ofActor.Count() + aheadPerActor, ReplayPageSize);
                return ReplayAheadAsync(ofActor.Key, last, count);
            }, cancel);
            foreach (EventEnvelope envelope in page)
            {
                if (TakeReplayed(envelope) is { } replayed) yield return EventOf(envelope, replayed);
            }
        }

        _histories.Clear();
    }

    private async Task ReplayAheadAsync(string id, long to, int count)
    {
        History history = _histories.GetOrAdd(id, _ => new History());
        while (history.ReplayedTo < to && await ReplayAsync(id, history, count) is { Count: > 0 } events)
            events.ForEach(item => history.Ahead.Enqueue(new Replayed(item)));
    }

    /// <summary>Replays the actor's next events, and updates ReplayedTo and Highest of its history.</summary>
    private async Task<List<IPersistentRepresentation>> ReplayAsync(string id, History history, int count)
    {
        (List<IPersistentRepresentation> events, history.Highest) = await plugin.ReplayAsync(id, history.ReplayedTo + 1, count);
        if (events.Count == 0) history.ReplayedTo = Math.Max(history.ReplayedTo, history.Highest);
        foreach (IPersistentRepresentation item in events)
        {
            if (item.SequenceNr <= history.ReplayedTo)
                throw new ChronikJournalException($"The source replays event {item.SequenceNr} of {id} after event {history.ReplayedTo}.");
            history.ReplayedTo = item.SequenceNr;
        }

        return events;
    }

    /// <summary>
    /// Dequeues the replayed event that matches an event of the query. Returns null for a deleted event, which a replay omits, but the
    /// queries of some plugins still deliver.
    /// </summary>
    private Replayed? TakeReplayed(EventEnvelope envelope)
    {
        string id = envelope.PersistenceId;
        long number = envelope.SequenceNr;
        History history = _histories[id];
        if (number == history.LastQueried)
            throw new ChronikJournalException($"The source has two events of {id} with the number {number}.");
        history.LastQueried = number;
        if (!history.Ahead.TryPeek(out Replayed next) || next.SequenceNr > number) return null;
        if (next.SequenceNr < number)
        {
            throw new ChronikJournalException(
                $"The source's query has reached event {number} of {id} without event {next.SequenceNr}. "
                + "If the source's application was running, repeat the import.");
        }

        return next.Type == Unwrap(envelope.Event).GetType()
            ? history.Ahead.Dequeue()
            : throw new ChronikJournalException($"The source's query changes event {number} of {id}. Remove its event adapters.");
    }

    private ImportedEvent EventOf(EventEnvelope envelope, Replayed replayed)
    {
        string id = envelope.PersistenceId;
        object payload = Unwrap(envelope.Event);
        try
        {
            IEnumerable<string> wrapperTags = (envelope.Event as Tagged?)?.Tags ?? [];
            string[] tags = [.. envelope.Tags ?? [], .. wrapperTags, .. options.TagsOf?.Invoke(payload) ?? []];
            long ticks = envelope.Timestamp == 0 ? replayed.Ticks : envelope.Timestamp;
            return new ImportedEvent(
                id, replayed.SequenceNr, ticks, StoredPayload.Of(system, payload), replayed.Manifest,
                [.. tags.Distinct().Order(StringComparer.Ordinal)], (envelope.Offset as Sequence)?.Value);
        }
        catch (Exception e)
        {
            throw new ChronikJournalException($"Event {replayed.SequenceNr} of {id} cannot be imported: {e.Message}", e);
        }
    }

    private async IAsyncEnumerable<T[]> PagesAsync<T>(Source<T, NotUsed> query)
    {
        using ActorMaterializer materializer = ActorMaterializer.Create(system); // Its end stops the query after a failure of the import.
        ISinkQueue<IEnumerable<T>> pages = query.Grouped(QueryPageSize)
            .RunWith(Sink.Queue<IEnumerable<T>>().WithAttributes(Attributes.CreateInputBuffer(1, 1)), materializer);
        while (await NextAsync(pages) is { } page) yield return page;
    }

    private async Task<T[]?> NextAsync<T>(ISinkQueue<IEnumerable<T>> pages)
    {
        try
        {
            return await pages.PullAsync().WaitAsync(options.Timeout, cancel) is { HasValue: true } page ? [.. page.Value] : null;
        }
        catch (Exception e) when (!cancel.IsCancellationRequested)
        {
            throw new ChronikJournalException($"A query of the source has failed: {e.Message}", e);
        }
    }

    private readonly record struct Replayed(long SequenceNr, long Ticks, string Manifest, Type Type)
    {
        // A journal has few different manifests, but a plugin makes a new string for each event.
        public Replayed(IPersistentRepresentation item)
            : this(item.SequenceNr, item.Timestamp, string.Intern(item.Manifest ?? ""), Unwrap(item.Payload).GetType())
        {
        }
    }

    /// <summary>How far the replay and the query have come in one actor's sequence numbers.</summary>
    private sealed class History
    {
        /// <summary>The replayed events that the query has not delivered yet.</summary>
        public Queue<Replayed> Ahead { get; } = new();

        public long ReplayedTo { get; set; }

        public long LastQueried { get; set; }

        /// <summary>The actor's highest sequence number in the source; the maximum until the first replay.</summary>
        public long Highest { get; set; } = long.MaxValue;
    }
}
