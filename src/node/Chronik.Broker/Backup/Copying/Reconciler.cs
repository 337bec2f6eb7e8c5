using System.Collections.Immutable;
using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Compares a partition's objects with its log: when a leader begins, after a rewrite, and at intervals. It finds missing objects, writes
/// the <see cref="RangeList"/>, and notices a cluster that was started from outdated data directories.
/// </summary>
/// <remarks>
/// A recovery (a restore or a take-over) leaves the objects of the replaced cluster in the store. Their epochs are at most the "former
/// epoch". All objects with a higher epoch were written by this cluster.
/// </remarks>
internal sealed class Reconciler(BackupContext context, StoreDeletions deletions)
{
    // A listing may lack a few new objects, so up to this many are looked up one by one. A new store lacks too many for that.
    private const int UnlistedMax = 20;

    private readonly NodeContext _node = context.Node;
    private readonly IObjectStore _store = context.Store;
    private readonly StoreOwnership _ownership = context.Ownership;
    private long _rangeListCount;

    /// <summary>True if an earlier leader's object has records that this log never got. They may exist nowhere else.</summary>
    public static bool IsBeyondLog(RemoteRange range, PartitionView view) =>
        range.Next > view.LogStartOffset && range.Epoch.Value < view.Epoch.Value
        && range.Next > view.Epochs.EndOffsetFor(range.Epoch, view.Epoch, view.HighWatermark).End;

    /// <summary>Reads an object. Returns why it cannot be used; null if it is intact or gone.</summary>
    public static string? FindDamage(IObjectStore store, PartitionId id, RemoteRange range, CancellationToken cancellation)
    {
        try
        {
            RangeObject.Read(store, id, range, cancellation);
            return null;
        }
        catch (InvalidDataException damage)
        {
            return damage.Message;
        }
    }

    /// <summary>Compares. The result has not advanced if the store is, or may be, ahead of this log.</summary>
    /// <param name="damagedKeys">The keys of any partition's objects in which a verification has found damage.</param>
    public StepResult Reconcile(StepInput input, IReadOnlyList<string> damagedKeys, CancellationToken cancellation)
    {
        PartitionId id = input.Id;
        PartitionView view = input.View;
        long began = _node.Time.GetTimestamp();
        PartitionObjects objects = PartitionObjects.List(_store, id, cancellation);
        (CopyListing listing, List<RemoteRange> missing) = CopyListing.Compare(objects, view.Remote);
        if (HaltIfStoreIsAhead(input, listing.Unlisted, cancellation) is { } halt) return halt;
        bool hasNewList = UpdateRangeList(id, view, objects.Notes, cancellation);
        if (missing.Count <= UnlistedMax) missing.RemoveAll(range => _store.Exists(StoreKeys.Range(id, range), cancellation));
        JoinRepair joins = new(view, listing);
        ILookup<bool, RemoteRange> isRepairable =
            missing.ToLookup(range => view.Config.IsCopied && (view.IsLocal(range) || joins.FindSources(range) is not null));
        LogMissing(input.Partition, [.. isRepairable[true]], [.. isRepairable[false]]);
        List<RemoteRange> archived = [.. objects.Archived.Where(view.Remote.Lists)];
        LogArchived(input.Partition, archived);
        ImmutableList<RemoteRange> lost =
            [.. isRepairable[false].Union(archived).Union(RecheckDamaged(id, objects.Notes, damagedKeys, cancellation))];
        KafkaOffset storedStart = FindStoredStart(objects, view);
        return StepResult.Done(state => state.WithStoredStart(storedStart) with
        {
            Phase = BackupPhase.Checked,
            CheckedAt = began,
            FirstCheckedAt = state.FirstCheckedAt ?? began,
            HasFoundRanges = !objects.Ranges.IsEmpty || view.Remote.End > KafkaOffset.Zero, // A listing may lack the last objects.
            MissingRanges = [.. isRepairable[true]],
            LostRanges = lost,
            Listing = hasNewList ? null : listing,
            Cleaning = state.Cleaning with { Last = null }, // The store may have changed.
            JoinsPlannedTo = null,
        });
    }

    /// <summary>Returns the ranges that a verification has found damaged, and that still are. Deletes the notes of the others.</summary>
    private List<RemoteRange> RecheckDamaged(
        PartitionId id, IEnumerable<StoredObject> objects, IReadOnlyList<string> damagedKeys, CancellationToken cancellation)
    {
        List<DamageNote> notes = [.. DamageNote.Among(objects, id)];
        IEnumerable<RemoteRange> suspects =
            damagedKeys.Select(key => StoreKeys.RangeOf(id, key)).OfType<RemoteRange>().Union(notes.Select(note => note.Range));
        List<RemoteRange> damaged = [.. suspects.Where(range => FindDamage(_store, id, range, cancellation) is not null)];
        List<string> outdated = [.. notes.Where(note => !damaged.Contains(note.Range)).Select(note => note.Key)];
        if (outdated.Count > 0) deletions.TryDelete(id, () => _store.Delete(outdated, cancellation));
        return damaged;
    }

    /// <summary>
    /// The log start at which a restore would begin now: the highest start in the deletion notes, in the names of ranges, and in the plan
    /// that has restored this cluster. It is never beyond the local log's start.
    /// </summary>
    private KafkaOffset FindStoredStart(PartitionObjects objects, PartitionView view)
    {
        PartitionId id = objects.Id;
        int formerEpoch = _ownership.FormerEpochOf(id, view);
        IEnumerable<long> inNotes =
            DeletionNote.Among(objects.Notes, id).Where(note => note.Epoch.Value > formerEpoch).Select(note => note.LogStart?.Value ?? 0);
        IEnumerable<long> inNames = objects.Ranges.Where(range => range.Epoch.Value > formerEpoch)
            .Concat(view.Remote.Listed.TakeLast(1)).Select(range => range.LogStart.Value);
        long planned = _ownership.Plan is { IsTakeOver: false } plan ? plan.Find(id).Begin.Value : 0;
        return new KafkaOffset(Math.Min(inNotes.Concat(inNames).Append(planned).Max(), view.LogStartOffset.Value));
    }

    /// <summary>
    /// True if an object that the log does not list shows that this cluster has forgotten committed records. Records that a recovery or
    /// relaxed durability may have lost do not count.
    /// </summary>
    private static bool IsForgotten(RemoteRange range, CopyState state, PartitionView view)
    {
        // If this leader has written nothing yet, an object of its epoch shows that the epoch was used before.
        if (range.WrittenIn == view.Epoch.Value) return !state.HasWritten;
        IEnumerable<int> epochs = view.Epochs.Starts.Select(start => start.Epoch.Value);
        int nextEpoch = epochs.FirstOrDefault(epoch => epoch > range.Epoch.Value, view.Epoch.Value);
        return view.Config.Durability == Durability.Fsync && IsBeyondLog(range, view) && !range.IsOfClusterBefore(nextEpoch);
    }

    /// <summary>
    /// Returns a result if the comparison must stop. If this cluster has written objects that it has forgotten, closes the store for all
    /// nodes. If a new leader may have written the objects, only invalidates the backup, so that the comparison is repeated.
    /// </summary>
    private StepResult? HaltIfStoreIsAhead(StepInput input, RangeSequence unlisted, CancellationToken cancellation)
    {
        (Partition partition, PartitionView view, CopyState state) = input;
        // A repeated trial restore gives a topic the same id and epochs, so unknown objects may be from the earlier trial.
        if (RestoreJobs.IsTrial(_node, partition)) return null;
        int formerEpoch = _ownership.FormerEpochOf(input.Id, view);
        IEnumerable<RemoteRange> unknown = unlisted.Where(range => range.WrittenIn > formerEpoch);
        if (unknown.Any(range => range.Epoch.Value > formerEpoch && IsForgotten(range, state, view)))
        {
            CloseStore();
            return StepResult.Waits;
        }

        if (!unknown.Any(range => range.WrittenIn > view.Epoch.Value)) return null;
        // An object has a later epoch. Usually another replica has just become the leader, and this replica will soon step down.
        long seenAt = state.SawLaterEpochAt ?? _node.Time.GetTimestamp();
        bool rulesOutNewLeader = view.Replicas.Count == 1 || _node.Time.GetElapsedTime(seenAt) > context.Options.LateRequests;
        bool stillLeads = partition.View is { IsLeader: true } now && now.Epoch == view.Epoch;
        if (rulesOutNewLeader && stillLeads) CloseStore();
        return new StepResult(HasAdvanced: false, present => present.Invalidated() with { SawLaterEpochAt = seenAt });

        void CloseStore() => _ownership.CloseStore($"it has newer records of {partition.Name} than the brokers", cancellation);
    }

    /// <summary>Writes the list of the ranges up to the last rewritten one. False if the store's newest list has exactly these.</summary>
    private bool UpdateRangeList(PartitionId id, PartitionView view, IEnumerable<StoredObject> objects, CancellationToken cancellation)
    {
        KafkaOffset rewrittenTo = view.RewrittenTo();
        List<RemoteRange> wanted = [.. view.Remote.Listed.TakeWhile(range => range.Next <= rewrittenTo)];
        bool isCurrent = RangeList.Among(objects, id).LastOrDefault(list => list.Epoch <= view.Epoch.Value) is { } newest
            ? newest.Epoch > _ownership.FormerEpochOf(id, view) && IsWanted(RangeList.TryRead(_store, newest.Object.Key, cancellation))
            : wanted.Count == 0;
        if (!isCurrent) RangeList.Write(_store, id, view.Epoch, Interlocked.Increment(ref _rangeListCount), wanted, cancellation);
        return !isCurrent;

        bool IsWanted(List<RemoteRange>? listed) => listed?.Where(range => range.Next > view.LogStartOffset).SequenceEqual(wanted) == true;
    }

    private void LogArchived(Partition partition, List<RemoteRange> archived)
    {
        if (archived.Count == 0) return;
        context.Logger.Error(
            "{0} objects of {1} cannot be read, such as {2}: {3}.",
            archived.Count, partition.Name, StoreKeys.Range(partition.Id, archived[0]), ObjectStoreException.InArchive);
    }

    private void LogMissing(Partition partition, List<RemoteRange> repairable, List<RemoteRange> lost)
    {
        if (repairable.Count > 0)
            context.Logger.Warning("{0} lacks {1} objects of {2}, copying them again", _store.Name, repairable.Count, partition.Name);
        if (lost.Count == 0) return;
        context.Logger.Error(
            "{0} lacks {1} objects of {2} that the brokers cannot copy again, such as {3}. Put them back.",
            _store.Name, lost.Count, partition.Name, StoreKeys.Range(partition.Id, lost[0]));
    }
}
