using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Broker;

/// <summary>Decides when a node is ready: it knows the metadata, and its replicas have leaders. Thread-safe.</summary>
internal sealed class NodeReadiness(
    NodeStorage storage, LocalPartitions partitions, PeerHub peers, PublishedMetadata published, TimeProvider time, bool isCluster)
{
    private static readonly TimeSpan LeadersTimeout = TimeSpan.FromSeconds(10);

    private readonly NodeId _self = storage.Identity.NodeId;
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _readyLock = new();
    private HashSet<PartitionId>? _awaitedReplicas; // Replicas that readiness waits for; null until the metadata is known.
    private bool _awaitsFounders = !storage.Identity.IsFormed; // True in a new cluster, until its first nodes have registered.
    private bool _isFounderTimerStarted;
    private long _changesWhenAllLed = -1; // See Progress; -1 until the leader table has listed all replicas.

    public Task Ready => _ready.Task;

    public string? Failure { get; private set; }

    /// <summary>How many of this node's replicas have a leader, and how many replicas there are.</summary>
    public (int Led, int All) Progress
    {
        get
        {
            // Other nodes ask every few seconds, so an idle node must not look at thousands of replicas each time.
            // Only an added replica or a removed leader can leave a replica without a leader. Both counters only grow, so an unchanged sum
            // means that neither has happened.
            long changes = partitions.Additions + peers.Leaders.Removals;
            if (changes == Volatile.Read(ref _changesWhenAllLed))
            {
                int count = partitions.Count;
                return (count, count);
            }

            ICollection<Partition> all = partitions.All;
            List<Partition> unlisted = [.. all.Where(partition => peers.Leaders.Locate(partition.Id) is null)];
            if (unlisted.Count == 0) Volatile.Write(ref _changesWhenAllLed, changes);
            return (all.Count - unlisted.Count(partition => !IsLed(partition.Id)), all.Count);
        }
    }

    /// <summary>Call when the metadata has changed.</summary>
    public void OnMetadataChanged(MetadataImage image)
    {
        lock (_readyLock)
        {
            if (_awaitedReplicas is not null || !image.Brokers.ContainsKey(_self) || AwaitsFounders(image)) return;
            _awaitedReplicas = [.. image.TopicsById.Values.SelectMany(HostedHere).Where(partitionId => !IsSettled(partitionId))];
            if (_awaitedReplicas.Count == 0) _ready.TrySetResult();
            else if (isCluster)
                _ = Task.Delay(LeadersTimeout, time).ContinueWith(_ => _ready.TrySetResult(), TaskScheduler.Default);
        }
    }

    /// <summary>Call when a replica has a leader, or has failed.</summary>
    public void OnReplicaSettled(PartitionId partitionId)
    {
        if (partitionId == PartitionId.Metadata && partitions.HasFailed(partitionId))
        {
            string reason = partitions.Find(partitionId)?.View.Failure ?? "its log cannot be opened";
            Fail(new InvalidOperationException($"the metadata is not available: {reason}"));
        }

        lock (_readyLock)
        {
            if (_awaitedReplicas is null || !IsSettled(partitionId)) return;
            bool wasAwaited = _awaitedReplicas.Remove(partitionId);
            if (wasAwaited && _awaitedReplicas.Count == 0) _ready.TrySetResult();
        }
    }

    public void Fail(Exception failure)
    {
        Failure ??= failure.Message;
        _ready.TrySetException(failure);
    }

    /// <summary>True while a node that created the cluster has not registered, for 10 s at most. Starts that timer.</summary>
    private bool AwaitsFounders(MetadataImage image)
    {
        _awaitsFounders = _awaitsFounders && storage.Identity.MetadataVoters.Any(
            founder => !image.Brokers.ContainsKey(founder.Id) && !image.Unregistered.Contains(founder.Id));
        if (!_awaitsFounders || _isFounderTimerStarted) return _awaitsFounders;
        _isFounderTimerStarted = true;
        _ = Task.Delay(LeadersTimeout, time).ContinueWith(
            _ =>
            {
                lock (_readyLock) _awaitsFounders = false;
                OnMetadataChanged(published.Image);
            },
            TaskScheduler.Default);
        return true;
    }

    private IEnumerable<PartitionId> HostedHere(TopicImage topic)
    {
        for (int i = 0; i < topic.Partitions.Length; i++)
            if (topic.Partitions[i].Replicas.Contains(_self))
                yield return new PartitionId(topic.Id, i);
    }

    private bool IsSettled(PartitionId partitionId) => partitions.HasFailed(partitionId) || IsLed(partitionId);

    private bool IsLed(PartitionId partitionId) =>
        peers.Leaders.Locate(partitionId) is not null || partitions.Find(partitionId) is { View: { Leader.IsSome: true, Failure: null } };
}
