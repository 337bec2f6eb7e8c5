using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Remote;

/// <summary>
/// Deletes a partition's objects that its log does not need: objects before the log's start, objects of leaders that were replaced before
/// they could record them, and all objects when the topic is no longer copied.
/// </summary>
internal sealed class RangeCleaner(
    IReplicaCalls replicas, IObjectStore store, StoreDeletions deletions, TimeProvider time, TimeSpan lateRequests)
{
    private readonly Dictionary<PartitionId, long> _deletedAt = [];
    private readonly Dictionary<PartitionId, (LeaderEpoch Epoch, RemoteRange? First)> _cleaned = [];

    /// <summary>
    /// True when objects may have to be deleted, because the leader or the log's ranges have changed, or when copying must start again.
    /// </summary>
    public bool IsDue(Partition partition, PartitionView view)
    {
        if (view.Remote.End == KafkaOffset.Zero) return false;
        bool mayRestart = !view.Remote.Ranges.IsEmpty || !AwaitsLateRequests(partition);
        if (IsWantedAgain(view)) return mayRestart;
        // The log can forget its ranges without the store.
        if (!deletions.MayTry) return !view.Config.IsRemote && !view.Remote.Ranges.IsEmpty;
        bool isClean = _cleaned.TryGetValue(partition.Id, out (LeaderEpoch Epoch, RemoteRange? First) last) && last == StateOf(view);
        return !isClean || (!view.Config.IsRemote && mayRestart);
    }

    public void Clean(Partition partition, PartitionView view, CancellationToken cancellation)
    {
        KafkaOffset end = view.Remote.End;
        if (!view.Config.IsRemote && !view.Remote.Ranges.IsEmpty)
        {
            // First the log forgets its ranges. After that commit, the next call deletes the objects.
            RemoteLogChange forget = new() { ExpectedEnd = end, End = end, Forgets = true };
            replicas.ChangeRemoteLog(partition, forget, cancellation);
            return;
        }

        if (!IsWantedAgain(view) && !deletions.Try(() => DeleteUnnamed(partition, view, cancellation))) return;
        if ((view.Config.IsRemote && !IsWantedAgain(view)) || AwaitsLateRequests(partition)) return;
        // If the topic is copied again later, copying starts with its first record.
        RemoteLogChange restart = new() { ExpectedEnd = end, End = KafkaOffset.Zero, Forgets = true };
        replicas.ChangeRemoteLog(partition, restart, cancellation);
    }

    private void DeleteUnnamed(Partition partition, PartitionView view, CancellationToken cancellation)
    {
        List<string> unnamed =
        [
            .. store.List(StoreKeys.Partition(partition.Id), cancellation).Select(found => found.Key)
                .Where(key => StoreKeys.RangeOf(partition.Id, key) is { } range && view.Remote.MayDelete(range)),
        ];
        if (unnamed.Count > 0)
        {
            _deletedAt[partition.Id] = time.GetTimestamp();
            store.Delete(unnamed, cancellation);
        }

        _cleaned[partition.Id] = StateOf(view);
    }

    /// <summary>True when the topic must be copied again after its log has forgotten the store's objects.</summary>
    private static bool IsWantedAgain(PartitionView view) => view.Config.IsRemote && view.Remote.IsForgotten(view.LogStartOffset);

    /// <summary>
    /// True while a delayed deletion may still reach the store. The same leader would reuse the names of the deleted objects for the same
    /// records.
    /// </summary>
    private bool AwaitsLateRequests(Partition partition) =>
        _deletedAt.TryGetValue(partition.Id, out long at) && time.GetElapsedTime(at) < lateRequests;

    private static (LeaderEpoch Epoch, RemoteRange? First) StateOf(PartitionView view) =>
        (view.Epoch, view.Remote.Ranges.IsEmpty ? null : view.Remote.Ranges[0]);
}
