using Chronik.Model;

namespace Chronik.Groups;

/// <summary>
/// A group's offsets in open transactions: the latest offset for each partition and producer. A later commit without a transaction removes
/// the partition's offsets here, because the order in the log decides, not the order in which transactions end.
/// </summary>
internal sealed class PendingOffsets
{
    private readonly Dictionary<long, PendingTransaction> _byProducer = [];

    /// <summary>Offsets of all transactions.</summary>
    public int Count { get; private set; }

    public IReadOnlyDictionary<long, PendingTransaction> ByProducer => _byProducer;

    public bool Holds(TopicPartition partition)
    {
        foreach (PendingTransaction transaction in _byProducer.Values)
            if (transaction.Offsets.ContainsKey(partition))
                return true;
        return false;
    }

    /// <summary>The partitions of a topic with pending offsets.</summary>
    public IEnumerable<TopicPartition> PartitionsOf(string topic) =>
        _byProducer.Values.SelectMany(transaction => transaction.Offsets.Keys).Where(partition => partition.Topic == topic).Distinct();

    public void Put(long producerId, short epoch, TopicPartition partition, CommittedOffset offset)
    {
        if (!_byProducer.TryGetValue(producerId, out PendingTransaction? transaction) || transaction.Epoch != epoch)
        {
            RemoveTransaction(producerId); // Drops the offsets of the producer's other epoch, if there are any.
            transaction = new PendingTransaction(epoch);
            _byProducer.Add(producerId, transaction);
        }

        if (transaction.Offsets.TryAdd(partition, offset)) Count++;
        else transaction.Offsets[partition] = offset;
    }

    /// <summary>Removes a partition's pending offsets of all transactions.</summary>
    public void Remove(TopicPartition partition)
    {
        if (Count == 0) return;
        foreach (PendingTransaction transaction in _byProducer.Values)
        {
            if (transaction.Offsets.Remove(partition)) Count--;
        }
    }

    /// <summary>Removes and returns a producer's transaction; null when there is none.</summary>
    public PendingTransaction? RemoveTransaction(long producerId)
    {
        if (!_byProducer.Remove(producerId, out PendingTransaction? transaction)) return null;
        Count -= transaction.Offsets.Count;
        return transaction;
    }
}

/// <summary>A group's offsets in one transaction.</summary>
internal sealed class PendingTransaction(short epoch)
{
    public short Epoch { get; } = epoch;

    public Dictionary<TopicPartition, CommittedOffset> Offsets { get; } = [];
}
