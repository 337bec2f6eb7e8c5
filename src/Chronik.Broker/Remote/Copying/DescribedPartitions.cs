using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Remote;

/// <summary>The partitions that the store's description names. A restore finds no others, so their leaders wait before they copy.</summary>
internal sealed class DescribedPartitions(IObjectStore store, StoreOwnership ownership, CopyFault fault)
{
    private Dictionary<Guid, int> _counts = [];
    private bool _isFresh;

    /// <summary>Allows one more read of the description.</summary>
    public void NextRound() => _isFresh = false;

    public void Forget() => _counts = [];

    public bool Contains(PartitionId id, CancellationToken cancellation)
    {
        if (fault == CopyFault.CopyUndescribed) return true;
        if (!IsKnown(id) && !_isFresh)
        {
            IReadOnlyList<StoredTopic> topics = StoredCluster.ReadLatest(store, ownership.Number, cancellation)?.Topics ?? [];
            (_counts, _isFresh) = (topics.ToDictionary(topic => topic.Id, topic => topic.Partitions), true);
        }

        return IsKnown(id);
    }

    private bool IsKnown(PartitionId id) => id.Partition < _counts.GetValueOrDefault(id.Topic.Value);
}
