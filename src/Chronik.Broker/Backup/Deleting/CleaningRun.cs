using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>One job of the <see cref="RangeCleaner"/>: finds the objects that may go now, and deletes them. The calls block.</summary>
internal sealed class CleaningRun(BackupContext context, DeletionDelay delay, StepInput input, CancellationToken cancellation)
{
    private readonly TimeProvider _time = context.Node.Time;
    private readonly PartitionView _view = input.View;
    private readonly CopyState _state = input.State;
    private readonly Leftovers _leftovers = new(context, input, cancellation);
    private PinnedObjects? _pinned = input.State.Pinned;

    /// <summary>With the progress of a call that has failed.</summary>
    public CleaningRecord Record { get; private set; } = input.State.Cleaning;

    /// <summary>Keeps the state's pins unless this run has changed them, because the gate may have released them meanwhile.</summary>
    public CopyState Apply(CopyState state) => state with
    {
        Cleaning = Record with { LastEpochs = _leftovers.LastEpochs },
        Pinned = _pinned == _state.Pinned ? state.Pinned : _pinned,
    };

    public void SearchLeftovers()
    {
        List<RemoteRange> ranges = [.. StoreKeys.RangesAmong(context.Store.List(StoreKeys.Partition(input.Id), cancellation), input.Id)];
        Finish(ReportLeftovers(ranges) ? context.Options.PauseAfterFailure : null);
    }

    public void DeleteUnneeded()
    {
        PartitionErasure erasure = input.Partition.Erasure;
        erasure.ExpectDeletion(_time);
        Record = Record with { Last = null }; // The cleaning stays due if the store refuses a request.
        context.Store.DeleteUnfinished(StoreKeys.Partition(input.Id), cancellation);
        List<StoredObject> objects = [.. context.Store.List(StoreKeys.Partition(input.Id), cancellation)];
        List<RemoteRange> ranges = [.. StoreKeys.RangesAmong(objects, input.Id)];
        List<RemoteRange> unneeded = ranges.FindAll(MayDelete);
        bool awaitsGate = unneeded.RemoveAll(range => !IsSettled(range)) > 0;
        bool isCopyGone = RangeCleaner.IsCopyTurnedOff(_view) && unneeded.Count == 0; // Such a copy needs no more deletion notes.
        (List<string> keys, TimeSpan? wait) = delay.Applies && !isCopyGone
            ? new KeptRanges(context.Store, context.Ownership, delay).FindDeletable(input, objects, unneeded, cancellation)
            : (unneeded.ConvertAll(range => StoreKeys.Range(input.Id, range)), null);

        awaitsGate |= TryPin(keys);
        bool isPostponed = keys.Count > 0 && !TryDelete(keys);
        if (isPostponed) wait = context.Options.PauseAfterFailure;
        if (!isPostponed && !awaitsGate) erasure.OnObjectsDeleted(_time, wait);
        // Only a listing shows that the operator has deleted a leftover.
        bool hasLeftovers = ReportLeftovers(ranges);
        bool isDueSoon = wait is { } left && left < context.Options.PauseAfterFailure;
        Finish(hasLeftovers && !isDueSoon ? context.Options.PauseAfterFailure : wait);
    }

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
        bool mayBeCut = usesPlan || context.Backups.Points.Published.MayCut(input.Partition, _view);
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
    private bool ReportLeftovers(List<RemoteRange> ranges)
    {
        // Leftovers matter only with key.erase.ms. Without it, -1 matches no range.
        int formerEpoch = _view.Config.EraseMs is null ? -1 : context.Ownership.FormerEpochOf(input.Id, _view);
        List<RemoteRange> leftovers =
            ranges.FindAll(range => range.Epoch.Value <= formerEpoch && !_view.Remote.Lists(range) && !MayDelete(range));
        input.Partition.Erasure.Leftovers = [.. leftovers.Select(range => (range.First, StoreKeys.Range(input.Id, range)))];
        return leftovers.Count > 0;
    }

    /// <summary>False while a restore still needs the range, because the store has not learned of its deletion yet.</summary>
    private bool IsSettled(RemoteRange range)
    {
        if (!_state.HasPendingDeletion(_view) || range.Next <= _state.StoredStart) return true;
        return _state.Settled.Start == _state.StoredStart && _state.Settled.MayDelete(range);
    }

    /// <summary>True if the log does not need the object. Those of a later leader stay: it may yet list its rewritten objects.</summary>
    private bool MayDelete(RemoteRange range) => _view.Remote.MayDelete(range) && range.Epoch.Value <= _view.Epoch.Value
        && (RangeCleaner.IsCopyTurnedOff(_view) || !_leftovers.Contains(range));
}
