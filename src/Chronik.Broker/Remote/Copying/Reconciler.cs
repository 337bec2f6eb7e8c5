using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Remote;

/// <summary>
/// Compares a partition's objects with its log: when a leader begins, after a rewrite, and at intervals. It finds missing objects, writes
/// the <see cref="RangeList"/>, and notices a cluster that was started from an old copy of its folders.
/// </summary>
internal sealed class Reconciler(
    NodeContext node, IObjectStore store, StoreOwnership ownership, ObjectStoreOptions options, ILoggingAdapter logger)
{
    private const int UnlistedMax = 20; // A listing may lack a few new objects. A new store lacks too many to ask for each.

    private long _lists;

    /// <summary>True if an earlier leader's object has records that this log never got. It may be their only copy.</summary>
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
    public bool TryCheck(PartitionBackup copy, PartitionView view, CancellationToken cancellation)
    {
        PartitionId id = copy.Partition.Id;
        long began = node.Time.GetTimestamp();
        List<StoredObject> objects = [.. store.List(StoreKeys.Partition(id), cancellation)];
        HashSet<RemoteRange> there = [.. StoreKeys.RangesAmong(objects, id)];
        if (node.Level >= FeatureLevel.Recoverable)
        {
            if (MayBeOutdated(copy, view, there, cancellation)) return false;
            WriteList(id, view, objects, cancellation);
        }

        List<RemoteRange> missing = [.. view.Remote.Ranges.Where(range => !there.Contains(range))];
        if (missing.Count <= UnlistedMax) missing.RemoveAll(range => store.Exists(StoreKeys.Range(id, range), cancellation));
        Note(copy, view, missing);
        IEnumerable<RemoteRange> suspects = copy.Suspects.Select(key => StoreKeys.RangeOf(id, key)).OfType<RemoteRange>();
        copy.Lost.AddRange(suspects.Where(range => FindDamage(store, id, range, cancellation) is not null));
        copy.CheckedAt = began;
        return true;
    }

    /// <summary>A recovery also loses records, but it skips many epochs. Relaxed durability allows such a loss.</summary>
    private static bool IsForgotten(RemoteRange range, PartitionBackup copy, PartitionView view)
    {
        if (range.Epoch == view.Epoch) return !copy.HasWritten;
        int next = view.Epochs.Starts.Select(start => start.Epoch.Value).FirstOrDefault(one => one > range.Epoch.Value, view.Epoch.Value);
        return view.Config.Durability == Durability.Fsync && IsBeyondLog(range, view)
            && next - range.Epoch.Value < RecoveryGaps.Epochs / 2;
    }

    /// <summary>Closes the store if this cluster has written objects that it no longer knows of.</summary>
    private bool MayBeOutdated(PartitionBackup copy, PartitionView view, HashSet<RemoteRange> there, CancellationToken cancellation)
    {
        if (TrialScheduler.Restores(node, copy.Partition)) return false; // A repeated trial gives a topic the same id and epochs.
        int formerEpoch = ownership.FormerEpochOf(copy.Partition.Id, view);
        List<RemoteRange> unknown = [.. there.Where(range => range.Epoch.Value > formerEpoch && !view.Remote.Lists(range))];
        if (!unknown.Exists(range => IsForgotten(range, copy, view)))
        {
            if (!unknown.Exists(range => range.Epoch.Value > view.Epoch.Value)) return false;
            // Usually another replica has just become the leader. Then this one does not lead for long.
            copy.Invalidate();
            copy.SawLaterEpochAt ??= node.Time.GetTimestamp();
            bool isSure = view.Replicas.Count == 1 || node.Time.GetElapsedTime(copy.SawLaterEpochAt.Value) > options.LateRequests;
            if (!isSure || copy.Partition.View is not { IsLeader: true } now || now.Epoch != view.Epoch) return true;
        }

        ownership.Close($"it has newer records of {copy.Partition.Name} than the brokers", cancellation);
        return true;
    }

    private void WriteList(PartitionId id, PartitionView view, List<StoredObject> objects, CancellationToken cancellation)
    {
        List<RemoteRange> wanted = [.. view.Remote.Ranges.Take(view.Remote.Ranges.FindLastIndex(range => range.IsRewritten) + 1)];
        bool isCurrent = RangeList.Among(objects, id).LastOrDefault(list => list.Epoch <= view.Epoch.Value) is { } newest
            ? newest.Epoch > ownership.FormerEpochOf(id, view) && IsWanted(RangeList.TryRead(store, newest.Object.Key, cancellation))
            : wanted.Count == 0;
        if (!isCurrent) RangeList.Write(store, id, view.Epoch, ++_lists, wanted, cancellation);

        bool IsWanted(List<RemoteRange>? listed) => listed?.Where(range => range.Next > view.LogStartOffset).SequenceEqual(wanted) == true;
    }

    private void Note(PartitionBackup copy, PartitionView view, List<RemoteRange> missing)
    {
        copy.Missing.Clear();
        copy.Lost.Clear();
        foreach (RemoteRange range in missing)
        {
            if (view.Config.IsCopied && PartitionBackup.IsLocal(range, view)) copy.Missing.Enqueue(range);
            else copy.Lost.Add(range);
        }

        TopicPartition name = copy.Partition.Name;
        if (copy.Missing.Count > 0)
            logger.Warning("{0} lacks {1} objects of {2}, copying them again", store.Name, copy.Missing.Count, name);
        if (copy.Lost is not [var first, ..]) return;
        logger.Error(
            "{0} lacks {1} objects of {2} that the brokers cannot copy again, such as {3}. Put them back.",
            store.Name, copy.Lost.Count, name, StoreKeys.Range(copy.Partition.Id, first));
    }
}
