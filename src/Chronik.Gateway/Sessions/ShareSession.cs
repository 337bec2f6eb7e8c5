using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Gateway.Sessions;

/// <summary>What a member of a share group reads from this node, so that the client sends only changes. Belongs to a connection.</summary>
internal sealed class ShareSession(string groupId, ShareMember member)
{
    private readonly Dictionary<PartitionId, LinkedListNode<PartitionId>> _places = [];
    private readonly LinkedList<PartitionId> _partitions = [];
    private readonly HashSet<Partition> _holding = []; // Also its lock.
    private bool _hasEnded;

    public string GroupId => groupId;

    public ShareMember Member => member;

    /// <summary>The epoch that the next request must have.</summary>
    public int NextEpoch { get; private set; } = 1;

    /// <summary>Partitions that had records last are at the end, so that none starves.</summary>
    public IReadOnlyCollection<PartitionId> Partitions => _partitions;

    public void Add(PartitionId partition)
    {
        if (!_places.ContainsKey(partition)) _places.Add(partition, _partitions.AddLast(partition));
    }

    public void Remove(PartitionId partition)
    {
        if (_places.Remove(partition, out LinkedListNode<PartitionId>? place)) _partitions.Remove(place);
    }

    public void MoveToEnd(PartitionId partition)
    {
        if (!_places.TryGetValue(partition, out LinkedListNode<PartitionId>? place)) return;
        _partitions.Remove(place);
        _partitions.AddLast(place);
    }

    public void Restart()
    {
        _places.Clear();
        _partitions.Clear();
        NextEpoch = 1;
    }

    /// <summary>Wraps to 1, because epoch 0 opens a session.</summary>
    public void Advance() => NextEpoch = NextEpoch == int.MaxValue ? 1 : NextEpoch + 1;

    /// <summary>The member may hold records of a partition, which it loses with the session. Thread-safe.</summary>
    public void Holds(Partition partition)
    {
        lock (_holding)
        {
            _holding.Add(partition);
            if (_hasEnded) Release(partition);
        }
    }

    /// <summary>Gives all records of the member back. Call once, from any thread.</summary>
    public void End()
    {
        lock (_holding)
        {
            _hasEnded = true;
            foreach (Partition partition in _holding) Release(partition);
        }
    }

    private void Release(Partition partition) => partition.Share(new ReleaseShares(groupId, member));
}
