using Chronik.Protocol.RecordBatches;

namespace Chronik.Journal;

/// <summary>Hides the events that their actors have deleted from one query. One call at a time.</summary>
/// <remarks>
/// Every deletion is a record in the snapshots' topic. So the deletions that were looked up stay valid while that topic's end stands still,
/// and each page costs one read for that end. The lookups of a page share their requests.
/// </remarks>
internal sealed class DeletedEvents(JournalTopic snapshots)
{
    private const int KnownActorsMax = 10_000;

    private static readonly Deletion None = new(To: 0, Failure: null);

    private readonly Dictionary<string, Deletion> _known = [];
    private long _end;

    /// <summary>Removes the payloads of deleted events. Their records stay, because a read of one actor checks for gaps.</summary>
    public async Task HideAsync(List<FoundEvent> page)
    {
        string[] ids = [.. page.Where(found => found.Event is { Payload: not null }).Select(one => one.Event!.PersistenceId).Distinct()];
        if (ids.Length == 0) return;
        await LookUpAsync(ids);
        for (int i = 0; i < page.Count; i++)
        {
            if (page[i].Event is not { Payload: not null } stored) continue;
            Deletion deletion = _known[stored.PersistenceId];
            if (deletion.Failure is not null) page[i] = page[i] with { Event = null, Failure = deletion.Failure };
            else if (stored.SequenceNr <= deletion.To) page[i] = page[i] with { Event = stored with { Payload = null } };
        }
    }

    private async Task LookUpAsync(string[] ids)
    {
        long end = await snapshots.ReadEndOffsetAsync();
        if (end != _end || _known.Count > KnownActorsMax) _known.Clear();
        _end = end;
        string[] unknown = Array.FindAll(ids, id => !_known.ContainsKey(id));
        Deletion?[] found = await Task.WhenAll(unknown.Select(id => snapshots.ReadLastRecordAsync<Deletion>(ActorIndex.KeyOf(id), Read)));
        for (int i = 0; i < unknown.Length; i++) _known[unknown[i]] = found[i] ?? None;
    }

    private Deletion Read(in RecordView record)
    {
        try
        {
            return new(ActorIndex.Read(snapshots.Name, record).DeletedTo, Failure: null);
        }
        catch (ChronikJournalException e)
        {
            return new(To: 0, Failure: e);
        }
    }

    /// <param name="Failure">Why the actor's index is unreadable. Only that actor's events fail, so that a query can skip them.</param>
    private sealed record Deletion(long To, ChronikJournalException? Failure);
}
