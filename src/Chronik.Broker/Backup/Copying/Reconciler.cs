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
internal sealed class Reconciler(BackupContext context)
{
    private const int UnlistedMax = 20; // A listing may lack a few new objects. A new store lacks too many to ask for each.

    private readonly NodeContext _node = context.Node;
    private readonly IObjectStore _store = context.Store;
    private readonly StoreOwnership _ownership = context.Ownership;
    private long _lists;

    /// <summary>True if an earlier leader's object has records that this log never got. They may exist nowhere else.</summary>
    public static bool IsBeyondLog(RemoteRange range, PartitionView view) =>
        range.Next > view.LogStartOffset && range.Epoch.Value < view.Epoch.Value
        && range.Next > view.Epochs.EndOffsetFor(range.Epoch, view.Epoch, view.HighWatermark).End;

    /// <summary>Reads an object. Returns why it cannot be used; null if it is intact or gone.</summary>
    public static string? FindDamage(IObjectStore store, PartitionId id, RemoteRange range, CancellationToken cancellation)
    {
        try
        {
            if (store.Read(StoreKeys.Range(id, range), cancellation) is { } bytes) RangeObject.Open(bytes, id, range);
            return null;
        }
        catch (InvalidDataException damage)
        {
            return damage.Message;
        }
    }

    /// <summary>False if the check cannot end yet.</summary>
    public bool TryReconcile(PartitionBackup backup, PartitionView view, CancellationToken cancellation)
    {
        PartitionId id = backup.Partition.Id;
        long began = _node.Time.GetTimestamp();
        List<StoredObject> objects = [.. _store.List(StoreKeys.Partition(id), cancellation)];
        HashSet<RemoteRange> existing = [.. StoreKeys.RangesAmong(objects, id)];
        if (_node.Level >= FeatureLevel.Recoverable)
        {
            if (MayBeOutdated(backup, view, existing, cancellation)) return false;
            WriteList(id, view, objects, cancellation);
        }

        List<RemoteRange> missing = [.. view.Remote.Ranges.Where(range => !existing.Contains(range))];
        if (missing.Count <= UnlistedMax) missing.RemoveAll(range => _store.Exists(StoreKeys.Range(id, range), cancellation));
        List<RemoteRange> repairable = [];
        List<RemoteRange> irreparable = [];
        foreach (RemoteRange range in missing)
        {
            if (view.Config.IsCopied && PartitionBackup.IsLocal(range, view)) repairable.Add(range);
            else irreparable.Add(range);
        }

        LogMissing(backup.Partition, repairable, irreparable);
        IEnumerable<RemoteRange> damaged = backup.DamagedKeys.Select(key => StoreKeys.RangeOf(id, key)).OfType<RemoteRange>()
            .Where(range => FindDamage(_store, id, range, cancellation) is not null);
        ImmutableList<RemoteRange> lost = [.. irreparable, .. damaged];
        backup.HasFoundRanges = existing.Count > 0 || view.Remote.End > KafkaOffset.Zero; // A listing may lack the last objects.
        backup.Stored(StartIn(objects, id, view));
        backup.Checked(began, [.. repairable], lost);
        return true;
    }

    /// <summary>The start that counts for a restore already: earlier leaders have put it into notes and into the names of ranges.</summary>
    private KafkaOffset StartIn(List<StoredObject> objects, PartitionId id, PartitionView view)
    {
        int formerEpoch = _ownership.FormerEpochOf(id, view);
        IEnumerable<long> noted =
            DeletionNote.Among(objects, id).Where(note => note.Epoch.Value > formerEpoch).Select(note => note.LogStart?.Value ?? 0);
        IEnumerable<long> named = StoreKeys.RangesAmong(objects, id).Where(range => range.Epoch.Value > formerEpoch)
            .Concat(view.Remote.Ranges.TakeLast(1)).Select(range => range.LogStart.Value);
        long planned = _ownership.Plan is { IsTakeOver: false } plan ? plan.Find(id).Begin.Value : 0;
        return new KafkaOffset(Math.Min(noted.Concat(named).Append(planned).Max(), view.LogStartOffset.Value));
    }

    /// <summary>
    /// True if an object shows that this cluster has forgotten committed records. A recovery and relaxed durability may lose records, too,
    /// so they do not count.
    /// </summary>
    private static bool IsForgotten(RemoteRange range, PartitionBackup backup, PartitionView view)
    {
        if (range.Epoch == view.Epoch) return !backup.HasWritten;
        IEnumerable<int> epochs = view.Epochs.Starts.Select(start => start.Epoch.Value);
        int nextEpoch = epochs.FirstOrDefault(epoch => epoch > range.Epoch.Value, view.Epoch.Value);
        bool precedesRecovery = nextEpoch - range.Epoch.Value >= RecoveryGaps.Epochs / 2;
        return view.Config.Durability == Durability.Fsync && IsBeyondLog(range, view) && !precedesRecovery;
    }

    /// <summary>Closes the store if this cluster has written objects that it no longer knows of.</summary>
    private bool MayBeOutdated(PartitionBackup backup, PartitionView view, HashSet<RemoteRange> existing, CancellationToken cancellation)
    {
        if (RestoreJobs.IsTrial(_node, backup.Partition)) return false; // A repeated trial gives a topic the same id and epochs.
        int formerEpoch = _ownership.FormerEpochOf(backup.Partition.Id, view);
        List<RemoteRange> unknown = [.. existing.Where(range => range.Epoch.Value > formerEpoch && !view.Remote.Lists(range))];
        if (!unknown.Exists(range => IsForgotten(range, backup, view)))
        {
            if (!unknown.Exists(range => range.Epoch.Value > view.Epoch.Value)) return false;
            // Usually another replica has just become the leader. Then this one does not lead for long.
            backup.Invalidate();
            backup.SawLaterEpochAt ??= _node.Time.GetTimestamp();
            TimeSpan seenFor = _node.Time.GetElapsedTime(backup.SawLaterEpochAt.Value);
            bool isSure = view.Replicas.Count == 1 || seenFor > context.Options.LateRequests;
            if (!isSure) return true;
            bool stillLeads = backup.Partition.View is { IsLeader: true } now && now.Epoch == view.Epoch;
            if (!stillLeads) return true;
        }

        _ownership.Close($"it has newer records of {backup.Partition.Name} than the brokers", cancellation);
        return true;
    }

    private void WriteList(PartitionId id, PartitionView view, List<StoredObject> objects, CancellationToken cancellation)
    {
        int lastRewritten = view.Remote.Ranges.FindLastIndex(range => range.IsRewritten);
        List<RemoteRange> wanted = [.. view.Remote.Ranges.Take(lastRewritten + 1)];
        bool isCurrent = RangeList.Among(objects, id).LastOrDefault(list => list.Epoch <= view.Epoch.Value) is { } newest
            ? newest.Epoch > _ownership.FormerEpochOf(id, view) && IsWanted(RangeList.TryRead(_store, newest.Object.Key, cancellation))
            : wanted.Count == 0;
        if (!isCurrent) RangeList.Write(_store, id, view.Epoch, Interlocked.Increment(ref _lists), wanted, cancellation);

        bool IsWanted(List<RemoteRange>? listed) => listed?.Where(range => range.Next > view.LogStartOffset).SequenceEqual(wanted) == true;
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
