using System.Runtime.CompilerServices;
using Chronik.Clients;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Journal;

/// <summary>Reads the events of one actor by their key. Includes deleted events, and the records of rejected ones.</summary>
internal sealed class EventReader(JournalTopic topic)
{
    public StoredEvent Read(in RecordView record) => StoredEvent.Read(topic.Name, record);

    public async Task<long> HighestAsync(string persistenceId) =>
        (await topic.LastAsync(StoredEvent.KeyOf(persistenceId), Read))?.SequenceNr ?? 0;

    /// <summary>If an operator has deleted an actor's last events, its snapshot may be all that is left, and must stay.</summary>
    /// <exception cref="ChronikJournalException">The topic has lost its first records.</exception>
    public async Task RequireWholeAsync(string persistenceId)
    {
        try
        {
            await topic.ScanAsync(from: 0, isLive: false, (in _) => persistenceId).AnyAsync();
        }
        catch (ChronikJournalException e)
        {
            throw new ChronikJournalException($"The last events of {persistenceId} are missing, and may have been deleted: {e.Message}", e);
        }
    }

    /// <param name="from">The first sequence number; at least 1.</param>
    /// <param name="isLive">True to wait for new events. Otherwise <paramref name="to"/> must exist.</param>
    public async IAsyncEnumerable<StoredEvent> ReadAsync(
        string persistenceId, long from, long to, bool isLive, [EnumeratorCancellation] CancellationToken cancel = default)
    {
        if (from > to) yield break;
        long expected = from;
        await foreach (StoredEvent stored in RecordsAsync(StoredEvent.KeyOf(persistenceId), from, isLive, cancel))
        {
            if (stored.SequenceNr < from) continue;
            if (stored.SequenceNr != expected) break;
            yield return stored;
            if (expected == to) yield break;
            expected++;
        }

        throw new ChronikJournalException($"Event {expected} of {persistenceId} is missing: records of {topic.Name} were deleted.");
    }

    private async IAsyncEnumerable<StoredEvent> RecordsAsync(
        byte[] key, long from, bool isLive, [EnumeratorCancellation] CancellationToken cancel)
    {
        long version = from == 1 ? 0 : from; // Version 0 also finds foreign records before the first event.
        KeyPage? page = null;
        do
        {
            // The connection is released after each page, so that a long history or a slow query does not delay other recoveries.
            (int, long)? after = page?.Next is { } next ? (page.Partition, next) : null;
            page = await topic.ReadAsync(keys => keys.HistoryAsync(key, version, after).FirstAsync(cancel).AsTask());
            List<StoredEvent> events = [];
            page.ForEach((in record) => events.Add(Read(record)));
            foreach (StoredEvent stored in events) yield return stored;
        }
        while (page.Next is not null);

        if (!isLive) yield break;
        await foreach (StoredEvent stored in topic.ScanAsync(page.End, isLive, ReadOwn, key, cancel)) yield return stored;

        StoredEvent? ReadOwn(in RecordView record) => record.Key.SequenceEqual(key) ? Read(record) : null;
    }
}
