using System.Runtime.CompilerServices;
using System.Text;
using Akka.Event;
using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Journal;

/// <summary>An event, or the reason why its record is unreadable. The failure is thrown later, so that a query can skip it.</summary>
internal sealed record FoundEvent(long Offset, long SequenceNr, StoredEvent? Event, ChronikJournalException? Failure)
{
    public StoredEvent EventOrThrow() => Event ?? throw Failure!;
}

/// <summary>Decides which absent events a read of one actor may skip.</summary>
internal enum ReadPurpose
{
    /// <summary>A recovery fails at an event that is erased, or whose record an operator has deleted.</summary>
    Recovery,

    /// <summary>A query from a sequence number skips only the events that the actor has deleted itself.</summary>
    ContinuedQuery,

    /// <summary>A query from the start returns the events that remain.</summary>
    QueryFromStart,
}

/// <summary>Reads the events of one actor by their key. Includes the records of rejected events, and deleted ones until erasure.</summary>
/// <remarks>
/// The key is the persistence id, and the key's version is the sequence number. A foreign tombstone is a record without a value that
/// another producer has written; it resets the version to 0. A stray record has neither a sequence number nor a deletion mark.
/// </remarks>
internal sealed class EventReader(JournalTopic topic, IReadOnlySet<long> skippedOffsets, ILoggingAdapter log)
{
    private const int CheckValidMs = 1_000; // A check of the topic's start needs a connection, so recoveries share its result.

    private readonly ActorQueues _checks = new();
    private long _checkValidUntil;
    private long _reportedOffset = -1;

    /// <summary>Returns null for a record without a sequence number. Skipping it loses no event, since the numbers have no gaps.</summary>
    public FoundEvent? Find(in RecordView record)
    {
        long offset = record.Offset.Value;
        long number = VersionHeader.Read(record);
        if (number < 1)
        {
            if (DeletionMark.Read(record) is null) ReportStray(offset);
            return null;
        }

        try
        {
            // A record that the settings skip counts as a rejected event. A tombstone cannot be skipped, because it has reset the numbers.
            StoredEvent stored = skippedOffsets.Contains(offset) && !record.IsValueNull
                ? new StoredEvent(
                    new(topic.Name, offset), Encoding.UTF8.GetString(record.Key), number,
                    Ticks: 0, Payload: null, AdapterManifest: "", Writer: "", Tags: [])
                : StoredEvent.Read(topic.Name, record);
            return new FoundEvent(offset, number, stored, null);
        }
        catch (ChronikJournalException e)
        {
            return new FoundEvent(offset, number, null, e);
        }
    }

    public async Task<long> ReadHighestNumberAsync(string persistenceId) => (await StateAsync(persistenceId)).Highest;

    /// <exception cref="ChronikJournalException">A foreign tombstone has reset the actor's numbers.</exception>
    public async Task<(long Highest, long ErasedTo)> StateAsync(string persistenceId)
    {
        KeyPage page = await topic.ReadAsync(KeyQueryKind.State, StoredEvent.KeyOf(persistenceId));
        // Version 0 means a new actor, whose page is empty, or a foreign tombstone, for which this throws.
        if (page.Version == 0) page.ForEach((in record) => Find(record)?.EventOrThrow());

        // All events seem to be erased. But the key looks the same if an operator has truncated the topic, and has removed later events
        // while the deletion mark stayed.
        if (page.DeletedTo > 0 && page.Version == page.DeletedTo) await RequireUntruncatedCachedAsync(persistenceId);
        return (page.Version, page.DeletedTo);
    }

    /// <summary>
    /// Checks that the topic still starts at offset 0. If an operator has deleted an actor's last events, its snapshot may be all that is
    /// left, and must stay.
    /// </summary>
    /// <exception cref="ChronikJournalException">The topic has lost its first records.</exception>
    public async Task RequireUntruncatedAsync(string persistenceId)
    {
        if (!await topic.IsTruncatedAsync()) return;
        throw new ChronikJournalException(
            $"The last events of {persistenceId} are missing, and may have been deleted: {topic.Name} has lost its first records. "
            + "To give up the state of all actors, stop the application, and delete both topics of the journal.");
    }

    public ChronikJournalException MissingError(string persistenceId, long number) => new(
        $"Event {number} of {persistenceId} is missing: records of {topic.Name} were deleted. A query from 0 gets the remaining events.");

    /// <summary>Fails at an event that is missing, erased or unreadable.</summary>
    public IAsyncEnumerable<StoredEvent> ReadAsync(string persistenceId, long from, long to, CancellationToken cancel = default) =>
        FindAsync(persistenceId, from, to, isLive: false, ReadPurpose.Recovery, edit: null, cancel).Select(found => found.EventOrThrow());

    /// <param name="from">The first sequence number; at least 1.</param>
    /// <param name="isLive">True to wait for new events. Otherwise <paramref name="to"/> must exist.</param>
    public async IAsyncEnumerable<FoundEvent> FindAsync(
        string persistenceId, long from, long to, bool isLive, ReadPurpose purpose, PageEditor<FoundEvent>? edit,
        [EnumeratorCancellation] CancellationToken cancel)
    {
        bool mayStartLater = purpose == ReadPurpose.QueryFromStart;
        while (from <= to)
        {
            long expected = from;
            await foreach (FoundEvent found in RecordsAsync(persistenceId, from, isLive, edit, cancel))
            {
                if (found.SequenceNr < from) continue;
                if (mayStartLater) expected = found.SequenceNr;
                mayStartLater = false;
                if (expected > to) yield break;
                if (found.SequenceNr != expected) break;
                if (purpose == ReadPurpose.ContinuedQuery && found.Event?.LostTo is { } lostTo)
                {
                    throw new ChronikJournalException(
                        $"Events {expected} to {lostTo} of {persistenceId} are lost. To continue without them, query from {lostTo + 1}.");
                }

                yield return found;
                if (expected == to) yield break;
                expected++;
            }

            // The expected event was not found: it is either erased or lost.
            long erasedTo = (await StateAsync(persistenceId)).ErasedTo;
            if (erasedTo < expected) throw MissingError(persistenceId, expected);
            if (purpose == ReadPurpose.Recovery)
            {
                throw new ChronikJournalException(
                    $"Event {expected} of {persistenceId} is erased. A recovery needs a snapshot from {erasedTo} on.");
            }

            from = erasedTo + 1;
        }
    }

    private async Task RequireUntruncatedCachedAsync(string persistenceId)
    {
        long now = Environment.TickCount64;
        if (now < Volatile.Read(ref _checkValidUntil)) return;
        // The queue runs one check at a time, so waiting callers can use its result.
        await _checks.RunAsync(topic.Name, async () =>
        {
            if (now >= _checkValidUntil) await RequireUntruncatedAsync(persistenceId);
            _checkValidUntil = now + CheckValidMs;
            return _checkValidUntil;
        });
    }

    /// <summary>A mistake can bring many stray records, and each is read often. So the log names only the first.</summary>
    private void ReportStray(long offset)
    {
        if (Interlocked.CompareExchange(ref _reportedOffset, offset, -1) == -1)
            log.Warning("The journal skips the record at offset {0} of {1}, and all others without a sequence number.", offset, topic.Name);
    }

    private async IAsyncEnumerable<FoundEvent> RecordsAsync(
        string persistenceId, long from, bool isLive, PageEditor<FoundEvent>? edit, [EnumeratorCancellation] CancellationToken cancel)
    {
        byte[] key = StoredEvent.KeyOf(persistenceId);
        long version = from == 1 ? 0 : from; // Version 0 also finds the records before a foreign tombstone.
        KeyPage? page = null;
        do
        {
            page = await topic.ReadAsync(KeyQueryKind.Records, key, page?.Next ?? 0, page is null ? version : 0);
            List<FoundEvent> events = page.Select<FoundEvent>(long.MaxValue, Find);
            if (edit is not null) await edit(events);
            foreach (FoundEvent found in events) yield return found;
        }
        while (page.Next is not null);

        if (!isLive) yield break;
        long highest = page.Version;
        await foreach (FoundEvent found in topic.ScanAsync<FoundEvent>(page.End, isLive, FindOwn, new(key, IsTag: false), edit, cancel))
        {
            // The actor reuses the numbers of deleted records. The caller would skip its new events as already read.
            if (found.SequenceNr <= highest) throw MissingError(persistenceId, highest);
            highest = found.SequenceNr;
            yield return found;
        }

        FoundEvent? FindOwn(in RecordView record) => record.Key.SequenceEqual(key) ? Find(record) : null;
    }
}
