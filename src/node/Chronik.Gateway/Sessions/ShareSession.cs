using Chronik.Broker.Partitions;
using Chronik.Gateway.Memory;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Gateway.Sessions;

/// <summary>A share session (KIP-932): the partitions that a member reads on one connection, so that it sends only changes.</summary>
internal sealed class ShareSession(string groupId, ShareMember member, MemoryLease memory)
{
    private readonly Dictionary<PartitionId, LinkedListNode<PartitionId>> _nodes = [];
    private readonly LinkedList<PartitionId> _partitions = [];
    private readonly HashSet<Partition> _acquiredFrom = []; // Lock this set to use it or _ending.
    private ShareInput? _ending; // What each of these partitions is told; null until the session ends.

    public string GroupId => groupId;

    public ShareMember Member => member;

    /// <summary>The epoch that the next request must have.</summary>
    public int NextEpoch { get; private set; } = 1;

    /// <summary>Partitions that had records last are at the end, so that none starves.</summary>
    public IReadOnlyCollection<PartitionId> Partitions => _partitions;

    public bool Contains(PartitionId partition) => _nodes.ContainsKey(partition);

    /// <summary>The memory that the session has, for <see cref="ShareSessions"/>.</summary>
    public MemoryLease Memory => memory;

    public void Add(PartitionId partition)
    {
        if (!_nodes.ContainsKey(partition)) _nodes.Add(partition, _partitions.AddLast(partition));
    }

    public void Remove(PartitionId partition)
    {
        if (_nodes.Remove(partition, out LinkedListNode<PartitionId>? node)) _partitions.Remove(node);
    }

    public void MoveToEnd(PartitionId partition)
    {
        if (!_nodes.TryGetValue(partition, out LinkedListNode<PartitionId>? node)) return;
        _partitions.Remove(node);
        _partitions.AddLast(node);
    }

    public void Restart()
    {
        _nodes.Clear();
        _partitions.Clear();
        NextEpoch = 1;
    }

    /// <summary>Wraps to 1, because epoch 0 opens a session.</summary>
    public void AdvanceEpoch() => NextEpoch = NextEpoch == int.MaxValue ? 1 : NextEpoch + 1;

    /// <summary>The member has acquired records of a partition. They are released when the session ends. Thread-safe.</summary>
    public void TrackAcquired(Partition partition)
    {
        lock (_acquiredFrom)
        {
            _acquiredFrom.Add(partition);
            if (_ending is not null) partition.Share(_ending);
        }
    }

    /// <summary>Releases all records that the member has acquired. Call once, from any thread.</summary>
    /// <param name="isNodeStopping">True if the member has not left. It then keeps its locks for the next leader, if it can.</param>
    public void End(bool isNodeStopping)
    {
        memory.Dispose();
        lock (_acquiredFrom)
        {
            _ending = isNodeStopping && member.KeepsLocks ? new KeepLocks(groupId) : new ReleaseShares(groupId, member);
            foreach (Partition partition in _acquiredFrom) partition.Share(_ending);
        }
    }
}
