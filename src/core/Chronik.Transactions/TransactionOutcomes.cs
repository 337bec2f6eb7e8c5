using Chronik.Model;

namespace Chronik.Transactions;

/// <summary>
/// Searches the coordinator's log for the outcome of open transactions. A standby needs this when it takes its cluster over, because its
/// replica of a partition may lack the marker.
/// </summary>
/// <remarks>First add the open transactions, then read the records of the log in order, then ask for the outcomes.</remarks>
internal sealed class TransactionOutcomes
{
    private readonly Dictionary<long, List<OpenTransaction>> _byProducer = [];

    /// <param name="lastMarkerMs">The timestamp of the producer's last marker in the partition; -1 if there is none.</param>
    public void Add(long producerId, short epoch, TopicPartition partition, long lastMarkerMs)
    {
        if (!_byProducer.TryGetValue(producerId, out List<OpenTransaction>? open))
        {
            open = [];
            _byProducer.Add(producerId, open);
        }

        open.Add(new OpenTransaction(epoch, partition, lastMarkerMs));
    }

    /// <exception cref="Protocol.ProtocolException">The record cannot be read.</exception>
    public void Read(byte[] key, byte[]? value)
    {
        if (value is null || TransactionRecords.ReadKey(key) is null) return;
        TransactionImage image = TransactionRecords.ReadValue(value);
        if (!image.IsEnding || !_byProducer.TryGetValue(image.ProducerId, out List<OpenTransaction>? transactions)) return;
        foreach (OpenTransaction open in transactions)
        {
            // A decision has the epoch of its transaction, or the next epoch. Several transactions may share an epoch, so the time must
            // match too: the right decision is the first one after the producer's last marker in the partition.
            bool matchesEpoch = image.Epoch == open.Epoch || image.Epoch == open.Epoch + 1;
            bool endsThisOne = matchesEpoch && image.UpdatedAtMs > open.LastMarkerMs && image.Partitions.Contains(open.Partition);
            if (endsThisOne) open.IsCommitted ??= image.Status == TransactionStatus.PrepareCommit;
        }
    }

    /// <summary>True if the log shows that the producer's open transaction in the partition was committed.</summary>
    public bool IsCommitted(long producerId, TopicPartition partition) =>
        _byProducer.TryGetValue(producerId, out List<OpenTransaction>? open)
        && open.Exists(transaction => transaction.Partition == partition && transaction.IsCommitted == true);

    private sealed class OpenTransaction(short epoch, TopicPartition partition, long lastMarkerMs)
    {
        public short Epoch => epoch;

        public TopicPartition Partition => partition;

        public long LastMarkerMs => lastMarkerMs;

        /// <summary>Null before a decision was found.</summary>
        public bool? IsCommitted { get; set; }
    }
}
