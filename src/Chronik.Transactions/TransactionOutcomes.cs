using Chronik.Model;

namespace Chronik.Transactions;

/// <summary>
/// Searches the coordinator's log for the outcome of open transactions. A standby needs this when it takes its cluster over, because its
/// replica of a partition may lack the marker.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TransactionOutcomes
{
    private readonly Dictionary<long, List<Open>> _byProducer = [];

    /// <param name="lastMarkerMs">The timestamp of the producer's last marker in the partition; -1 if there is none.</param>
    public void Add(long producerId, short epoch, TopicPartition partition, long lastMarkerMs)
    {
        if (!_byProducer.TryGetValue(producerId, out List<Open>? open))
        {
            open = [];
            _byProducer.Add(producerId, open);
        }

        open.Add(new Open(epoch, partition, lastMarkerMs));
    }

    /// <exception cref="Protocol.ProtocolException">The record cannot be read.</exception>
    public void Read(byte[] key, byte[]? value)
    {
        if (value is null || TransactionRecords.ReadKey(key) is null) return;
        TransactionImage image = TransactionRecords.ReadValue(value);
        if (!image.IsEnding || !_byProducer.TryGetValue(image.ProducerId, out List<Open>? transactions)) return;
        foreach (Open open in transactions)
        {
            // Several transactions may share an epoch, or the decision has raised it. The first decision after the last marker is the right
            // one.
            bool matchesEpoch = image.Epoch == open.Epoch || image.Epoch == open.Epoch + 1;
            bool isItsEnd = matchesEpoch && image.UpdatedAtMs > open.LastMarkerMs && image.Partitions.Contains(open.Partition);
            if (isItsEnd) open.IsCommitted ??= image.Status == TransactionStatus.PrepareCommit;
        }
    }

    /// <summary>True if the log shows that the producer's open transaction in the partition was committed.</summary>
    public bool IsCommitted(long producerId, TopicPartition partition) =>
        _byProducer.TryGetValue(producerId, out List<Open>? open)
        && open.Exists(transaction => transaction.Partition == partition && transaction.IsCommitted == true);

    private sealed class Open(short epoch, TopicPartition partition, long lastMarkerMs)
    {
        public short Epoch => epoch;

        public TopicPartition Partition => partition;

        public long LastMarkerMs => lastMarkerMs;

        /// <summary>Null before a decision was found.</summary>
        public bool? IsCommitted { get; set; }
    }
}
