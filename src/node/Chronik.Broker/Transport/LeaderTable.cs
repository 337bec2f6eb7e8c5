using System.Collections.Concurrent;
using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Broker.Transport;

/// <summary>A partition's leader, as the leader itself announced it.</summary>
/// <param name="Isr">The in-sync replicas, the leader included.</param>
internal sealed record LeaderLocation(NodeId Leader, LeaderEpoch Epoch, ImmutableArray<NodeId> Isr);

/// <summary>
/// The leaders of partitions, as they announced themselves. This may be out of date: use it to send clients to a leader, never for
/// decisions. The highest epoch wins. When a node falls silent, its announcements are forgotten. Thread-safe.
/// </summary>
internal sealed class LeaderTable
{
    private readonly ConcurrentDictionary<PartitionId, LeaderLocation> _leaders = new();
    private long _removals;

    /// <summary>Raised on any thread when a partition's leader, epoch or in-sync replicas change.</summary>
    public event Action<PartitionId>? Changed;

    /// <summary>How often a partition has lost its leader. While this number stays the same, every known leader stays known.</summary>
    public long Removals => Volatile.Read(ref _removals);

    public LeaderLocation? Locate(PartitionId partitionId) => _leaders.GetValueOrDefault(partitionId);

    public void Set(PartitionId partitionId, LeaderLocation location)
    {
        while (true)
        {
            if (!_leaders.TryGetValue(partitionId, out LeaderLocation? known))
            {
                if (_leaders.TryAdd(partitionId, location)) break;
                continue;
            }

            if (known.Epoch.Value > location.Epoch.Value || Same(known, location)) return;
            if (_leaders.TryUpdate(partitionId, location, known)) break;
        }

        Changed?.Invoke(partitionId);
    }

    /// <summary>Does nothing when another node leads the group by now.</summary>
    public void Remove(PartitionId partitionId, NodeId leader)
    {
        while (_leaders.TryGetValue(partitionId, out LeaderLocation? known) && known.Leader == leader)
        {
            if (!_leaders.TryRemove(KeyValuePair.Create(partitionId, known))) continue;
            Interlocked.Increment(ref _removals);
            Changed?.Invoke(partitionId);
            return;
        }
    }

    public IEnumerable<PartitionId> LedBy(NodeId leader) =>
        _leaders.Where(known => known.Value.Leader == leader).Select(known => known.Key);

    public void RemoveAll(NodeId leader)
    {
        foreach (PartitionId partitionId in LedBy(leader)) Remove(partitionId, leader);
    }

    private static bool Same(LeaderLocation a, LeaderLocation b) =>
        a.Leader == b.Leader && a.Epoch == b.Epoch && a.Isr.AsSpan().SequenceEqual(b.Isr.AsSpan());
}
