using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>One job of the <see cref="RangeCleaner"/>: finds the objects that may go now, and deletes them. The calls block.</summary>
internal sealed class CleaningRun(BackupContext context, DeletionDelay delay, StepInput input, CancellationToken cancellation)
{
    private const int BytesForObject = 500; // Its key, and its lines in notes.

    private readonly TimeProvider _time = context.Node.Time;
    private readonly PartitionView _view = input.View;
    private readonly CopyState _state = input.State;
    private readonly Leftovers _leftovers = new(context, input, cancellation);
    private PinnedObjects? _pinned = input.State.Pinned;
    private bool _lacksParts; // The store must be compared with the log again.
    private CopyListing? _listing; // Null after a request has failed, because it may have changed the store.

    /// <summary>With the progress of a call that has failed.</summary>
    public CleaningRecord Record { get; private set; } = input.State.Cleaning;

    /// <summary>An estimate. After an upgrade, a year of small objects may be joined and deleted at once.</summary>
    public static long MemoryFor(PartitionView view, CopyState state) => state.Listing is { } known
        ? (long)BytesForObject * (known.Unlisted.Count + Math.Max(0, known.Log.Listed.Count - view.Remote.Listed.Count))
        : 0;

    /// <summary>Keeps the state's pins unless this run has changed them, because the gate may have released them meanwhile.</summary>
    public CopyState Apply(CopyState state) => (_lacksParts ? state.Invalidated() : state) with
    {
        Cleaning = Record with { LastEpochs = _leftovers.LastEpochs },
        Listing = _listing,
        Pinned = _pinned == _state.Pinned ? state.Pinned : _pinned,
    };

    public void SearchLeftovers() => Finish(ReportLeftovers(ListAll().Unlisted) ? context.Options.PauseAfterFailure : null);

    public void DeleteUnneeded()
    {
        PartitionErasure erasure = input.Partition.Erasure;
        erasure.ExpectDeletion(_time);
        Record = Record with { Last = null }; // The cleaning stays due if the store refuses a request.
        // Whether erased records are gone must not depend on what the leader believes.
        CopyListing? known = _view.Config.EraseMs is null ? _state.Listing?.AsOf(_view.Remote) : null;
        if (known is null || _state.Cleaning.Last is null) context.Store.DeleteUnfinished(StoreKeys.Partition(input.Id), cancellation);
        CopyListing listing = known is null ? ListAll() : WithNewNotes(known);
        List<RemoteRange> unneeded = [.. listing.Unlisted.Where(MayDelete)];
        bool mayKeepErased = KeepStandIns(unneeded);
        mayKeepErased |= unneeded.RemoveAll(range => !IsSettled(range)) > 0;
        bool isCopyGone = RangeCleaner.IsCopyTurnedOff(_view) && unneeded.Count == 0; // Such a copy needs no more deletion notes.
        (List<string> keys, TimeSpan? wait) = !isCopyGone
            ? new KeptRanges(context.Store, context.Ownership, delay).FindDeletable(input, listing.Notes, unneeded, cancellation)
            : (unneeded.ConvertAll(range => StoreKeys.Range(input.Id, range)), null);

        mayKeepErased |= TryPin(keys);
        bool keepsFormerJoins = KeepFormerJoins(keys);
        bool isPostponed = keys.Count > 0 && !TryDelete(keys);
        if (isPostponed || keepsFormerJoins) wait = context.Options.PauseAfterFailure;
        if (!isPostponed && !keepsFormerJoins && !mayKeepErased) erasure.OnObjectsDeleted(_time, wait);
        // Only a listing shows that the operator has deleted a leftover.
        bool hasLeftovers = ReportLeftovers(listing.Unlisted);
        bool isDueSoon = wait is { } left && left < context.Options.PauseAfterFailure;
        Finish(hasLeftovers && !isDueSoon ? context.Options.PauseAfterFailure : wait);
        _listing = isPostponed || keys.Count == 0 ? listing : listing.Without(input.Id, keys);
    }

    private CopyListing ListAll() =>
        CopyListing.Compare(PartitionObjects.List(context.Store, input.Id, cancellation), _view.Remote).Listing;

    /// <summary>Lists only the notes that this leader has written since, because their timestamps come from the store.</summary>
    private CopyListing WithNewNotes(CopyListing known)
    {
        bool hasWrittenNote = _state.Cleaning.Last?.Wait == TimeSpan.Zero; // Such a cleaning asks for the next one at once.
        bool lacksStart = _state.StoredStart > KafkaOffset.Zero
            && !DeletionNote.Among(known.Notes, input.Id).Any(note => note.LogStart == _state.StoredStart);
        if (hasWrittenNote || lacksStart) ListAgain(DeletionNote.StartPrefix(input.Id));
        if (hasWrittenNote) ListAgain(DeletionNote.UnusedPrefix(input.Id));
        return known;

        void ListAgain(string prefix) => known = known.WithNotes(prefix, context.Store.List(prefix, cancellation));
    }

    /// <summary>Nothing is deleted while its replacement is missing or damaged. True if any object stays for that.</summary>
    private bool KeepStandIns(List<RemoteRange> unneeded)
    {
        RangeSequence faulty =
            RangeSequence.Of(_state.MissingRanges.Concat(_state.LostRanges).Where(_view.Remote.Lists).OrderBy(range => range.First.Value));
        return !faulty.IsEmpty && unneeded.RemoveAll(range => OtherSideOfJoin(range, faulty).Any()) > 0;
    }

    /// <summary>
    /// After a recovery, the log may list parts that the former cluster has joined. Its request to delete them may still be under way, or
    /// not show in a listing. So its joined object stays until the parts have been looked up after that time. True if any stays.
    /// </summary>
    private bool KeepFormerJoins(List<string> keys)
    {
        int formerEpoch = context.Ownership.FormerEpochOf(input.Id, _view);
        bool awaitsLateRequests = _time.GetElapsedTime(_state.FirstCheckedAt ?? _time.GetTimestamp()) < context.Options.LateRequests;
        return formerEpoch > 0 && keys.RemoveAll(MustStay) > 0;

        bool MustStay(string key)
        {
            if (StoreKeys.RangeOf(input.Id, key) is not { IsJoined: true } joined || joined.WrittenIn > formerEpoch) return false;
            List<RemoteRange> parts = [.. OtherSideOfJoin(joined, _view.Remote.Listed).Where(part => part.WrittenIn <= formerEpoch)];
            if (parts.Count == 0 || awaitsLateRequests) return parts.Count > 0;
            _lacksParts |= !parts.TrueForAll(part => context.Store.Exists(StoreKeys.Range(input.Id, part), cancellation));
            return _lacksParts;
        }
    }

    /// <summary>The listed ranges that an unlisted one could stand in for, because one of the two is joined.</summary>
    private static IEnumerable<RemoteRange> OtherSideOfJoin(RemoteRange unlisted, RangeSequence listed) =>
        listed.From(listed.IndexOfFirstAfter(unlisted.First)).TakeWhile(unlisted.Overlaps)
            .Where(range => (range.IsJoined || unlisted.IsJoined) && !range.IsRewritten && !unlisted.IsRewritten);

    private void Finish(TimeSpan? wait) =>
        Record = Record with { Last = new LastCleaning(CleanedLog.Of(_view, _state), _time.GetTimestamp(), wait) };

    /// <summary>
    /// Pins the objects that must wait for the next restore point, because a restore that cuts the partition at the last point may need
    /// them. Removes their keys from <paramref name="keys"/>, and returns false if there are none.
    /// </summary>
    private bool TryPin(List<string> keys)
    {
        // Until a restored partition has copied its last records again, a second restore uses the plan of the first.
        bool usesPlan = _view.Config.IsCopied && _view.Remote.End.Value <= context.Ownership.Plan?.Find(input.Id).Cut;
        PublishedPoint point = context.Backups.Points.Published;
        bool mayBeCut = usesPlan || point.MayCut(input.Partition, _view) || point.MayCutRewrite(input.Partition, _view);
        PinnedObjects? released = _pinned is { IsReleased: true } ? _pinned : null;
        HashSet<string> pinned = mayBeCut ? [.. keys.Where(key => released is null || !released.Keys.Contains(key))] : [];
        if (pinned.Count == 0) _pinned = null;
        else if (_pinned == released) _pinned = new PinnedObjects(pinned);
        return keys.RemoveAll(pinned.Contains) > 0;
    }

    /// <summary>False while the objects must stay. The ownership is confirmed again, because a deletion cannot be undone.</summary>
    private bool TryDelete(List<string> keys)
    {
        if (delay.IsBeingRestored(input.Id.Topic, cancellation) || !context.Ownership.Confirm(cancellation)) return false;
        Record = Record with { DeletedAt = _time.GetTimestamp() };
        context.Store.Delete(keys, cancellation);
        return true;
    }

    /// <summary>
    /// Tells the erasure about objects that a recovery has left behind, because it cannot erase in them. True if there are any.
    /// </summary>
    private bool ReportLeftovers(RangeSequence unlisted)
    {
        // Leftovers matter only with key.erase.ms. Without it, -1 matches no range.
        int formerEpoch = _view.Config.EraseMs is null ? -1 : context.Ownership.FormerEpochOf(input.Id, _view);
        List<RemoteRange> leftovers = [.. unlisted.Where(range => range.WrittenIn <= formerEpoch && !MayDelete(range))];
        input.Partition.Erasure.Leftovers = [.. leftovers.Select(range => (range.First, StoreKeys.Range(input.Id, range)))];
        return leftovers.Count > 0;
    }

    /// <summary>False while a restore still needs the range, because the store has not learned of its deletion yet.</summary>
    private bool IsSettled(RemoteRange range)
    {
        if (!_state.HasPendingDeletion(_view) || range.Next <= _state.StoredStart) return true;
        return _state.Settled.Start == _state.StoredStart && _state.Settled.MayDelete(range);
    }

    /// <summary>True if the log does not need the object. Those of a later leader stay: it may yet list them.</summary>
    private bool MayDelete(RemoteRange range) => _view.Remote.MayDelete(range) && range.WrittenIn <= _view.Epoch.Value
        && (RangeCleaner.IsCopyTurnedOff(_view) || !_leftovers.Contains(range));
}
