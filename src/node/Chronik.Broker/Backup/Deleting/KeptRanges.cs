using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Delays the deletion of a partition's objects. The leader first writes a <see cref="DeletionNote"/>. An object may go when its note is
/// old enough, and the log still does not need it. All state is in the store, so any leader can continue.
/// </summary>
/// <remarks>
/// A note either names a log start, and so covers all ranges before that start, or lists unused ranges after the start. A note has
/// "expired" when its delay is over. Old notes and old <see cref="RangeList"/> objects are deleted, too.
/// </remarks>
internal sealed class KeptRanges(IObjectStore store, StoreOwnership ownership, DeletionDelay delay)
{
    /// <summary>Writes the notes that are missing, and returns the keys that may be deleted now, notes last.</summary>
    /// <param name="objects">The partition's objects that hold no records.</param>
    /// <param name="unneeded">The stored ranges that the log will never name.</param>
    /// <returns>The keys, and the time until the next call is due. That time is null if nothing waits.</returns>
    public (List<string> Keys, TimeSpan? Wait) FindDeletable(
        StepInput input, IReadOnlyList<StoredObject> objects, List<RemoteRange> unneeded, CancellationToken cancellation)
    {
        PartitionId partition = input.Id;
        PartitionView view = input.View;
        // The notes of a cluster that this one has replaced may be about other records with the same offsets.
        int formerEpoch = ownership.FormerEpochOf(partition, view);
        List<Note> notes = [];
        List<string> formerNoteKeys = [];
        foreach (DeletionNote note in DeletionNote.Among(objects, partition).Where(note => note.Epoch.Value <= view.Epoch.Value))
        {
            if (note.Epoch.Value <= formerEpoch) formerNoteKeys.Add(note.Object.Key);
            else notes.Add(new Note(note.Object.Key, note.LogStart, [.. note.ReadUnused(store, cancellation)], LeftAfter(note.Object)));
        }

        // A note is outdated if the log lists one of its ranges: copying was turned on again, and has reused the object's name. The age of
        // that note must not count when the new object is deleted.
        List<Note> outdated = notes.FindAll(note => note.Unused.Any(view.Remote.Lists));
        notes.RemoveAll(outdated.Contains);
        bool hasNewNote = WriteMissingNotes(input, notes, unneeded, cancellation);

        List<Note> expired = notes.FindAll(note => note.Left == TimeSpan.Zero);
        KafkaOffset expiredTo = HighestStartIn(expired);

        // A range list may go once a later one is old enough. If oldestKept is 0 or -1, all lists stay.
        List<RangeList> lists = [.. RangeList.Among(objects, partition).Where(list => list.Epoch <= view.Epoch.Value)];
        int oldestKept = lists.FindLastIndex(list => list.Epoch > formerEpoch && LeftAfter(list.Object) == TimeSpan.Zero);
        if (oldestKept > 0 && input.State.HasPendingDeletion(view) && !CoversStoredStart(lists[oldestKept])) oldestKept = 0;
        List<string> keys =
        [
            .. unneeded.Where(range => range.Next <= expiredTo || expired.Exists(note => note.Unused.Contains(range)))
                .Select(range => StoreKeys.Range(partition, range)),
            // The latest expired start stays: 'topic restore' begins there. So does a restore, unless a younger note has a later start.
            .. expired.Where(note => note.LogStart is not { } start || start < expiredTo).Select(note => note.Key),
            .. outdated.Select(note => note.Key),
            .. formerNoteKeys,
            .. lists.Take(oldestKept).Select(list => list.Object.Key),
        ];
        if (hasNewNote) return (keys, TimeSpan.Zero); // Only the next listing has the timestamp of a new note.
        return (keys, notes.Where(note => note.Left > TimeSpan.Zero).Min(note => (TimeSpan?)note.Left));

        TimeSpan LeftAfter(StoredObject written) => delay.TimeLeftAfter(written, view.Config, cancellation);

        // Until the store has the new log start, a restore begins at the stored one. If a list begins later, the older lists are needed.
        bool CoversStoredStart(RangeList list) =>
            RangeList.TryRead(store, list.Object.Key, cancellation) is [var first, ..] && first.First <= input.State.StoredStart;
    }

    private static KafkaOffset HighestStartIn(List<Note> notes) => new(notes.Max(note => note.LogStart?.Value) ?? 0);

    /// <summary>False if no note was missing.</summary>
    private bool WriteMissingNotes(StepInput input, List<Note> notes, List<RemoteRange> unneeded, CancellationToken cancellation)
    {
        KafkaOffset start = input.State.StoredStart;
        bool hasAdvanced = start > HighestStartIn(notes);
        if (hasAdvanced) DeletionNote.WriteStart(store, input.Id, input.View.Epoch, start, cancellation);
        List<RemoteRange> unlisted = unneeded.FindAll(range => range.Next > start && !notes.Exists(note => note.Unused.Contains(range)));
        if (unlisted.Count > 0) DeletionNote.WriteUnused(store, input.Id, input.View.Epoch, unlisted, cancellation);
        return hasAdvanced || unlisted.Count > 0;
    }

    /// <param name="Left">How long its objects must still stay.</param>
    private sealed record Note(string Key, KafkaOffset? LogStart, HashSet<RemoteRange> Unused, TimeSpan Left);
}
