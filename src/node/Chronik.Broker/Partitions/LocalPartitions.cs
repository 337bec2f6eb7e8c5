using System.Collections.Concurrent;
using Chronik.Model;

namespace Chronik.Broker.Partitions;

/// <summary>The replicas on this node, by partition. Thread-safe.</summary>
internal sealed class LocalPartitions
{
    private static readonly TimeSpan LeaseCheckInterval = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentDictionary<PartitionId, Partition> _partitions = new();
    private readonly ConcurrentDictionary<PartitionId, bool> _failed = new();
    private long _additions;

    /// <summary>A copy of the list. With thousands of replicas it costs too much for work that an idle node repeats.</summary>
    public ICollection<Partition> All => _partitions.Values;

    public int Count => _partitions.Count;

    /// <summary>How often a replica has started here.</summary>
    public long Additions => Volatile.Read(ref _additions);

    public Partition? Find(PartitionId partitionId) => _partitions.GetValueOrDefault(partitionId);

    /// <summary>
    /// Waits while a leader here lacks its lease. A short pause of the process ends all leases until the next pings are confirmed.
    /// </summary>
    public async Task WaitForLeasesAsync(TimeSpan timeout)
    {
        long began = TimeProvider.System.GetTimestamp();
        while (All.Any(LacksLease) && TimeProvider.System.GetElapsedTime(began) < timeout)
            await Task.Delay(LeaseCheckInterval).ConfigureAwait(false);

        static bool LacksLease(Partition partition) => partition.PublishedView.IsLeader && !partition.View.IsLeader;
    }

    /// <summary>Raised on the replica's thread when a replica has started here.</summary>
    public event Action<Partition>? Added;

    public void Add(Partition partition)
    {
        _partitions[partition.Id] = partition;
        Interlocked.Increment(ref _additions);
        Added?.Invoke(partition);
    }

    /// <summary>
    /// Returns whether a replica that belongs here has stopped with a failure. A replica that failed early has no <see cref="Partition"/>.
    /// </summary>
    public bool HasFailed(PartitionId partitionId) => _failed.ContainsKey(partitionId);

    public int FailedCount => _failed.Count;

    public void AddFailed(PartitionId partitionId) => _failed[partitionId] = true;

    public void Remove(PartitionId partitionId)
    {
        _partitions.TryRemove(partitionId, out _);
        _failed.TryRemove(partitionId, out _);
    }
}
