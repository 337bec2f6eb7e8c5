using System.Collections.Concurrent;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Deletes a partition's objects that its log does not need: objects before the log's start, objects of leaders that were replaced before
/// they could record them, those that a rewrite has replaced, and all objects when the copy is turned off. <see cref="KeptRanges"/> says
/// when. Thread-safe for different partitions.
/// </summary>
/// <remarks>
/// <para>When a copy is turned off, the log first forgets its ranges. Then the objects are deleted, and last the copy's end is reset to
/// 0.</para>
/// <para>A recovery is a restore, or a take-over by a surviving node. "Leftovers" are objects of the replaced cluster whose records the
/// recovery did not bring into the log. They may be the only copy of those records, so the cleaner keeps them while the topic has a
/// copy.</para>
/// </remarks>
internal sealed class RangeCleaner(BackupContext context, StoreDeletions deletions, DeletionDelay delay)
{
    private readonly TimeProvider _time = context.Node.Time;
    private readonly KeptRanges _kept = new(context.Store, context.Ownership, delay);
    private readonly ConcurrentDictionary<PartitionId, long> _deletedAt = [];
    private readonly ConcurrentDictionary<PartitionId, LastCleaning> _cleaned = [];
    private readonly ConcurrentDictionary<string, LeaderEpoch> _lastEpochs = new(); // By key: the epoch of an object's last batch.

    /// <summary>
    /// True when objects may have to be deleted, because the leader or the log has changed, or their time has come. Also true when
    /// copying must start again.
    /// </summary>
    public bool IsDue(PartitionBackup backup, PartitionView view)
    {
        Partition partition = backup.Partition;
        if (view.Remote.End == KafkaOffset.Zero) return IsSearchDue(backup, view);
        bool mayRestart = !view.Remote.Ranges.IsEmpty || !AwaitsLateRequests(partition);
        if (IsWantedAgain(view)) return mayRestart;
        if (MustForget(view)) return true; // The log can forget its ranges without the store.
        if (!deletions.MayTry) return false;
        if (backup.Pinned is { IsReleased: true }) return true;
        if (!_cleaned.TryGetValue(partition.Id, out LastCleaning last) || last.State != StateOf(backup, view)) return true;
        if (view.Config.EraseMs is not null && MayHaveLateObjects(partition, last)) return true;
        return last.Wait is { } wait ? _time.GetElapsedTime(last.At) >= wait : IsCopyTurnedOff(view) && mayRestart;
    }

    /// <summary>Makes the cleaning due, because the store may have changed.</summary>
    public void Invalidate(PartitionId partition) => _cleaned.TryRemove(partition, out _);

    /// <summary>False if the next step has to wait, for the store or for a commit.</summary>
    public bool Clean(PartitionBackup backup, PartitionView view, CancellationToken cancellation)
    {
        Partition partition = backup.Partition;
        KafkaOffset end = view.Remote.End;
        if (end == KafkaOffset.Zero) return deletions.TryDelete(() => SearchLeftovers(backup, view, cancellation));
        if (MustForget(view))
        {
            // First the log forgets its ranges. After that commit, the next call deletes the objects.
            RemoteLogChange forget = new() { ExpectedEnd = end, End = end, Forgets = true };
            context.Replicas.ChangeRemoteLog(partition, forget, cancellation);
            return false;
        }

        if (!IsWantedAgain(view))
        {
            if (!deletions.TryDelete(() => DeleteUnreferenced(backup, view, cancellation))) return false;
            if (!IsCopyTurnedOff(view) || _cleaned[partition.Id].Wait is not null) return true;
        }

        if (AwaitsLateRequests(partition)) return false;
        // If the topic is copied again later, copying starts with its first record.
        RemoteLogChange restart = new() { ExpectedEnd = end, End = KafkaOffset.Zero, Forgets = true };
        context.Replicas.ChangeRemoteLog(partition, restart, cancellation);
        return false;
    }

    /// <summary>
    /// True if the store must be searched for leftovers although the log names no objects. The node that took over may not have known of
    /// the copy.
    /// </summary>
    private bool IsSearchDue(PartitionBackup backup, PartitionView view)
    {
        PartitionId id = backup.Partition.Id;
        if (view.Config.EraseMs is null || context.Ownership.FormerEpochOf(id, view) == 0 || !deletions.MayTry) return false;
        return !_cleaned.TryGetValue(id, out LastCleaning last) || _time.GetElapsedTime(last.At) >= last.Wait;
    }

    private void SearchLeftovers(PartitionBackup backup, PartitionView view, CancellationToken cancellation)
    {
        PartitionId id = backup.Partition.Id;
        List<RemoteRange> ranges = [.. StoreKeys.RangesAmong(context.Store.List(StoreKeys.Partition(id), cancellation), id)];
        TimeSpan? wait = ReportLeftovers(backup.Partition, view, ranges, cancellation) ? context.Options.PauseAfterFailure : null;
        _cleaned[id] = new LastCleaning(StateOf(backup, view), _time.GetTimestamp(), wait);
    }

    private void DeleteUnreferenced(PartitionBackup backup, PartitionView view, CancellationToken cancellation)
    {
        Partition partition = backup.Partition;
        IObjectStore store = context.Store;
        partition.Erasure.ExpectDeletion(_time);
        store.DeleteUnfinished(StoreKeys.Partition(partition.Id), cancellation);
        List<StoredObject> objects = [.. store.List(StoreKeys.Partition(partition.Id), cancellation)];
        List<RemoteRange> ranges = [.. StoreKeys.RangesAmong(objects, partition.Id)];
        List<RemoteRange> unneeded = ranges.FindAll(range => MayDelete(partition.Id, range, view, cancellation));
        bool awaitsGate = unneeded.RemoveAll(range => !IsSettled(range, backup, view)) > 0;
        bool isCopyGone = IsCopyTurnedOff(view) && unneeded.Count == 0; // Such a copy needs no more deletion notes.
        List<string> keys;
        TimeSpan? wait = null;
        if (delay.Applies && !isCopyGone) (keys, wait) = _kept.FindDeletable(backup, view, objects, unneeded, cancellation);
        else keys = unneeded.ConvertAll(range => StoreKeys.Range(partition.Id, range));

        awaitsGate |= TryPin(backup, view, keys);
        bool isPostponed = keys.Count > 0 && !TryDelete(partition.Id, keys, cancellation);
        if (isPostponed) wait = context.Options.PauseAfterFailure;
        if (!isPostponed && !awaitsGate) partition.Erasure.OnObjectsDeleted(_time, wait);
        // Only a listing shows that the operator has deleted a leftover.
        bool hasLeftovers = ReportLeftovers(partition, view, ranges, cancellation);
        bool isDueSoon = wait is { } left && left < context.Options.PauseAfterFailure;
        if (hasLeftovers && !isDueSoon) wait = context.Options.PauseAfterFailure;
        _cleaned[partition.Id] = new LastCleaning(StateOf(backup, view), _time.GetTimestamp(), wait);
    }

    /// <summary>
    /// Pins the objects that must wait for the next restore point, because a restore that cuts the partition at the last point may need
    /// them. Removes their keys from <paramref name="keys"/>, and returns false if there are none.
    /// </summary>
    private bool TryPin(PartitionBackup backup, PartitionView view, List<string> keys)
    {
        // Until a restored partition has copied its last records again, a second restore uses the plan of the first.
        bool usesPlan = view.Config.IsCopied && view.Remote.End.Value <= context.Ownership.Plan?.Find(backup.Partition.Id).Cut;
        bool mayBeCut = usesPlan || context.Backups.Points.Published.MayCut(backup.Partition, view);
        PinnedObjects? released = backup.Pinned is { IsReleased: true } oldPins ? oldPins : null;
        HashSet<string> pinned = mayBeCut ? [.. keys.Where(key => released is null || !released.Contains(key))] : [];
        if (pinned.Count == 0) backup.Pinned = null;
        else if (backup.Pinned == released) backup.Pinned = new PinnedObjects(pinned);
        Invalidate(backup.Partition.Id); // The cleaning stays due if the store refuses the other keys.
        return keys.RemoveAll(pinned.Contains) > 0;
    }

    /// <summary>False while the objects must stay. The ownership is confirmed again, because a deletion cannot be undone.</summary>
    private bool TryDelete(PartitionId id, List<string> keys, CancellationToken cancellation)
    {
        if (delay.IsBeingRestored(id.Topic, cancellation) || !context.Ownership.Confirm(cancellation)) return false;
        _deletedAt[id] = _time.GetTimestamp();
        context.Store.Delete(keys, cancellation);
        return true;
    }

    /// <summary>
    /// Tells the erasure about objects that a recovery has left behind, because it cannot erase in them. True if there are any.
    /// </summary>
    private bool ReportLeftovers(Partition partition, PartitionView view, List<RemoteRange> ranges, CancellationToken cancellation)
    {
        // Leftovers matter only with key.erase.ms. Without it, -1 matches no range.
        int formerEpoch = view.Config.EraseMs is null ? -1 : context.Ownership.FormerEpochOf(partition.Id, view);
        List<RemoteRange> leftovers = ranges.FindAll(
            range => range.Epoch.Value <= formerEpoch && !view.Remote.Lists(range) && !MayDelete(partition.Id, range, view, cancellation));
        partition.Erasure.Leftovers = [.. leftovers.Select(range => (range.First, StoreKeys.Range(partition.Id, range)))];
        return leftovers.Count > 0;
    }

    /// <summary>False while a restore still needs the range, because the store has not learned of its deletion yet.</summary>
    private static bool IsSettled(RemoteRange range, PartitionBackup backup, PartitionView view)
    {
        if (!backup.HasPendingDeletion(view) || range.Next <= backup.StoredStart) return true;
        SettledLog settled = backup.Settled;
        return settled.Start == backup.StoredStart && settled.MayDelete(range);
    }

    /// <summary>True if the log does not need the object. Those of a later leader stay: it may yet list its rewritten objects.</summary>
    private bool MayDelete(PartitionId id, RemoteRange range, PartitionView view, CancellationToken cancellation) =>
        view.Remote.MayDelete(range) && range.Epoch.Value <= view.Epoch.Value
        && (IsCopyTurnedOff(view) || !IsLeftBehind(id, range, view, cancellation));

    /// <summary>
    /// True for records that a recovery did not bring into the log. If the surviving node lacked the whole partition, the log begins after
    /// them although no client has deleted them.
    /// </summary>
    private bool IsLeftBehind(PartitionId id, RemoteRange range, PartitionView view, CancellationToken cancellation)
    {
        // For a log that the survivor lacked, epochs and offsets jump much further than usual. Half of that jump tells the cases apart.
        bool survivorLackedLog = view.Epoch.Value - range.Epoch.Value > RecoveryGaps.EpochsOfLostLog / 2
            && view.LogStartOffset - range.Next > RecoveryGaps.OffsetsOfLostLog / 2;
        if (range.Epoch.Value > context.Ownership.FormerEpochOf(id, view)) return false;
        if (range.Next > view.LogStartOffset && context.Ownership.Plan?.Find(id).HasCutOff(range) == true) return true;
        if (survivorLackedLog || Reconciler.IsBeyondLog(range, view) || MayEndInGap(range, view)) return true;
        return HasOtherRecords(id, range, view, cancellation);
    }

    /// <summary>
    /// A surviving node may have had uncommitted records that a later leader of the old cluster has replaced. The object's name does not
    /// show that, but the epoch of its last batch does.
    /// </summary>
    private bool HasOtherRecords(PartitionId id, RemoteRange range, PartitionView view, CancellationToken cancellation)
    {
        bool knowsWriter = view.Epochs.Starts.Any(start => start.Epoch == range.Epoch);
        if (knowsWriter || range.Next <= view.LocalStartOffset) return false;
        string key = StoreKeys.Range(id, range);
        KafkaOffset last = new(range.Next.Value - 1);
        if (_lastEpochs.TryGetValue(key, out LeaderEpoch epoch)) return epoch != view.Epochs.EpochAt(last);
        if (context.Store.Read(key, cancellation) is not { } bytes) return false;
        try
        {
            RangeContent content = RangeObject.Open(bytes, id, range);
            epoch = new RecordBatchView(content.Batches.Span[content.PositionOf(last)..]).LeaderEpoch;
        }
        catch (InvalidDataException)
        {
            return true; // An operator may put an intact copy in its place.
        }

        _lastEpochs[key] = epoch;
        return epoch != view.Epochs.EpochAt(last);
    }

    /// <summary>
    /// True if a recovery's jump may have skipped the range's last records. The log may not know the epochs of records that are only in the
    /// store. So this is assumed if the listed object for the range's last offset is only in the store, and is from a later cluster: its
    /// epoch is higher by more than half a jump.
    /// </summary>
    private static bool MayEndInGap(RemoteRange range, PartitionView view)
    {
        if (range.Next <= view.LogStartOffset) return false;
        if (view.Remote.FindFrom(new KafkaOffset(range.Next.Value - 1)) is not { IsRewritten: false } listed) return false;
        return !PartitionBackup.IsLocal(listed, view) && listed.Epoch.Value - range.Epoch.Value > RecoveryGaps.Epochs / 2;
    }

    private static bool MustForget(PartitionView view) => view.Config.IsCopyDeleted && !view.Remote.Ranges.IsEmpty;

    private static bool IsCopyTurnedOff(PartitionView view) => !view.Config.IsRemote && view.Remote.Ranges.IsEmpty;

    /// <summary>True when the topic must be copied again after its log has forgotten the store's objects.</summary>
    private static bool IsWantedAgain(PartitionView view) => view.Config.IsRemote && view.Remote.IsForgotten(view.LogStartOffset);

    /// <summary>
    /// True while a delayed deletion may still reach the store. The same leader would reuse the names of the deleted objects for the same
    /// records.
    /// </summary>
    private bool AwaitsLateRequests(Partition partition) =>
        _deletedAt.TryGetValue(partition.Id, out long at) && _time.GetElapsedTime(at) < context.Options.LateRequests;

    /// <summary>A delayed upload may bring erased records back after their deletion. So the cleaner looks once more, later.</summary>
    private bool MayHaveLateObjects(Partition partition, LastCleaning last) => _deletedAt.TryGetValue(partition.Id, out long at)
        && _time.GetElapsedTime(at, last.At) < context.Options.LateRequests && !AwaitsLateRequests(partition);

    /// <summary>
    /// The values whose change makes a cleaning due. A log start that the store does not have yet frees no object. It is included only with
    /// key.erase.ms, because it may make an erasure overdue.
    /// </summary>
    private static LogState StateOf(PartitionBackup backup, PartitionView view) => new(
        view.Epoch, backup.StoredStart, view.Config.EraseMs is null ? backup.StoredStart : view.LogStartOffset, view.Remote.Ranges.IsEmpty,
        view.Config.EraseMs);

    private readonly record struct LogState(LeaderEpoch Epoch, KafkaOffset StoredStart, KafkaOffset Start, bool IsEmpty, long? EraseMs);

    /// <param name="Wait">From the timestamp <paramref name="At"/> until more objects may go; null if none waits.</param>
    private readonly record struct LastCleaning(LogState State, long At, TimeSpan? Wait);
}
