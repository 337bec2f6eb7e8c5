using System.Runtime.CompilerServices;
using System.Text;
using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Journal;

/// <summary>
/// The queries of Akka.Persistence.Query. An event's <see cref="Sequence"/> is its Kafka offset plus 1. A query starts after the offset
/// that it is given. No query returns an event that its actor has deleted.
/// </summary>
public sealed class ChronikReadJournal :
    IEventsByPersistenceIdQuery, ICurrentEventsByPersistenceIdQuery, IAllEventsQuery, ICurrentAllEventsQuery,
    IEventsByTagQuery, ICurrentEventsByTagQuery, IPersistenceIdsQuery, ICurrentPersistenceIdsQuery
{
    /// <summary>The plugin's id, for <c>PersistenceQuery.Get(system).ReadJournalFor</c>.</summary>
    public const string Identifier = "akka.persistence.query.journal.chronik-journal";

    private readonly ActorSystem _system;
    private readonly JournalStore _store;
    private readonly EventAdapters _adapters;

    internal ChronikReadJournal(ActorSystem system, string writePlugin)
    {
        _system = system;
        _store = JournalStore.Of(system, JournalSettings.ReadAtPath(system, writePlugin));
        _adapters = global::Akka.Persistence.Persistence.Instance.Apply(system).AdaptersFor(writePlugin);
    }

    /// <inheritdoc />
    public Source<EventEnvelope, NotUsed> EventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        SourceOf(() => EventsOfAsync(persistenceId, fromSequenceNr, toSequenceNr, isLive: true));

    /// <inheritdoc />
    public Source<EventEnvelope, NotUsed> CurrentEventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        SourceOf(() => EventsOfAsync(persistenceId, fromSequenceNr, toSequenceNr, isLive: false));

    /// <inheritdoc />
    public Source<EventEnvelope, NotUsed> AllEvents(Offset offset) => Scan(offset, isLive: true, tag: null);

    /// <inheritdoc />
    public Source<EventEnvelope, NotUsed> CurrentAllEvents(Offset offset) => Scan(offset, isLive: false, tag: null);

    /// <inheritdoc />
    public Source<EventEnvelope, NotUsed> EventsByTag(string tag, Offset offset) =>
        Scan(offset, isLive: true, tag ?? throw new ArgumentNullException(nameof(tag)));

    /// <inheritdoc />
    public Source<EventEnvelope, NotUsed> CurrentEventsByTag(string tag, Offset offset) =>
        Scan(offset, isLive: false, tag ?? throw new ArgumentNullException(nameof(tag)));

    /// <inheritdoc />
    public Source<string, NotUsed> PersistenceIds() => Ids(isLive: true);

    /// <inheritdoc />
    public Source<string, NotUsed> CurrentPersistenceIds() => Ids(isLive: false);

    private static string? KeyOf(in RecordView record) => record.IsKeyNull ? null : Encoding.UTF8.GetString(record.Key);

    // With the buffer, a query starts at once, and completes without further demand.
    private static Source<T, NotUsed> ReadAhead<T>(Source<T, NotUsed> source) => source.Buffer(1, OverflowStrategy.Backpressure);

    private Source<string, NotUsed> Ids(bool isLive) => ReadAhead(Source.From(() => _store.Events.KeysAsync(isLive, KeyOf))
        .Merge(Source.From(() => _store.Snapshots.KeysAsync(isLive, ActorIndex.PersistenceIdOf)))
        .StatefulSelectMany<string, string, NotUsed>(() =>
        {
            HashSet<string> seen = [];
            return id => seen.Add(id) ? [id] : [];
        }));

    private RecordSelector<FoundEvent> WithTag(string tag) =>
        (in record) => JournalHeaders.Tags(record).Contains(tag) ? _store.Reader.Find(record) : null;

    private Source<EventEnvelope, NotUsed> Scan(Offset? offset, bool isLive, string? tag)
    {
        RecordSelector<FoundEvent> select = tag is null ? _store.Reader.Find : WithTag(tag);
        Interest? interest = tag is null ? null : new(Encoding.UTF8.GetBytes(tag), IsTag: true);
        if (offset is FromEnd last) return SourceOf(() => ScanLastAsync(last.Count, isLive, select, interest));
        long? from = offset switch
        {
            null or NoOffset or Sequence { Value: 0 } => null, // No event has the offset 0, so the caller has read none yet.
            Sequence { Value: > 0 } sequence => sequence.Value,
            _ => throw new ArgumentException("A query starts at NoOffset, at FromEnd, or at a Sequence from 0 on.", nameof(offset)),
        };
        return SourceOf(() => _store.Events.ScanAsync(from, isLive, select, interest, NewHider()));
    }

    private PageEditor<FoundEvent> NewHider() => new DeletedEvents(_store.Snapshots).HideAsync;

    private async IAsyncEnumerable<FoundEvent> ScanLastAsync(
        int count, bool isLive, RecordSelector<FoundEvent> select, Interest? interest,
        [EnumeratorCancellation] CancellationToken cancel = default)
    {
        PageEditor<FoundEvent> hide = NewHider();
        long? from = await StartOfLastAsync(count, select, interest, hide, cancel);
        await foreach (FoundEvent found in _store.Events.ScanAsync(from, isLive, select, interest, hide, cancel)) yield return found;
    }

    /// <summary>
    /// The offset at which the last <c>count</c> matching events begin; null if there are fewer. Reads backwards from the topic's end, in
    /// windows that double in width.
    /// </summary>
    private async Task<long?> StartOfLastAsync(
        int count, RecordSelector<FoundEvent> select, Interest? interest, PageEditor<FoundEvent> hide, CancellationToken cancel)
    {
        long end = await _store.Events.ReadEndOffsetAsync();
        long width = count;
        while (end > 0)
        {
            List<long> last = await _store.Events
                .RangeAsync(Math.Max(0, end - width), end, mayStartLater: true, select, interest, hide, cancel)
                .Where(found => found.Event is not { Payload: null }) // A record without a payload only uses up a sequence number.
                .Select(found => found.Offset)
                .TakeLast(count)
                .ToListAsync(cancel);
            count -= last.Count;
            if (count == 0) return last[0];
            end -= width;
            width *= 2;
        }

        return null;
    }

    private Source<EventEnvelope, NotUsed> SourceOf(Func<IAsyncEnumerable<FoundEvent>> read) =>
        ReadAhead(Source.From(read).SelectMany(EnvelopesOf));

    private IEnumerable<EventEnvelope> EnvelopesOf(FoundEvent found)
    {
        StoredEvent stored = found.EventOrThrow();
        if (stored.Payload?.Deserialize(_system, stored.Place) is not { } payload) return [];
        Offset offset = Offset.Sequence(stored.Place.Offset + 1);
        return _adapters.Get(payload.GetType()).FromJournal(payload, stored.AdapterManifest).Events
            .Select(adapted => new EventEnvelope(offset, stored.PersistenceId, stored.SequenceNr, adapted, stored.Ticks, stored.Tags));
    }

    private async IAsyncEnumerable<FoundEvent> EventsOfAsync(
        string persistenceId, long from, long to, bool isLive, [EnumeratorCancellation] CancellationToken cancel = default)
    {
        long deletedTo = (await _store.Indexes.ReadAsync(persistenceId)).DeletedTo;
        (long highest, long erasedTo) = await _store.Reader.StateAsync(persistenceId);
        // A deletion beyond the last event means that events were lost. The actor's next recovery undoes it, and reuses those numbers.
        deletedTo = Math.Min(deletedTo, highest);
        bool isFromStart = from <= 1;
        // The caller may have read events that are gone. The actor would reuse their numbers, and this query would miss the new events.
        if (!isFromStart && from - 1 > highest && await _store.Events.IsTruncatedAsync())
            throw _store.Reader.MissingError(persistenceId, from - 1);
        if (!isLive) to = Math.Min(to, highest);
        from = Math.Max(from, Math.Max(deletedTo, erasedTo) + 1);
        ReadPurpose purpose = isFromStart ? ReadPurpose.QueryFromStart : ReadPurpose.ContinuedQuery;
        PageEditor<FoundEvent>? hide = isLive ? NewHider() : null; // Only a live query gets events that were written after the lookup.
        await foreach (FoundEvent found in _store.Reader.FindAsync(persistenceId, from, to, isLive, purpose, hide, cancel))
            yield return found;
    }
}

internal sealed class ReadJournalProvider(ExtendedActorSystem system, Config section) : IReadJournalProvider
{
    public IReadJournal GetReadJournal() => new ChronikReadJournal(system, JournalSettings.WritePluginOf(section));
}
