using Chronik.Model;

namespace Chronik.Replication;

/// <summary>The progress of a snapshot, with which a leader fills a replica that is too far behind for single entries.</summary>
/// <param name="IsSending">False if this node receives.</param>
/// <param name="IsWaiting">True while others must finish first, because a node sends only a few at once.</param>
/// <param name="BytesDone">Bytes of batches that the receiver has got, without those that it had before.</param>
/// <param name="BytesTotal">Bytes that it lacked when that was last measured; 0 while unknown.</param>
/// <param name="Elapsed">Without the wait.</param>
/// <param name="Remaining">An estimate from the pace so far; null while unknown.</param>
internal sealed record SnapshotTransferStatus(
    TopicPartition Partition, NodeId Peer, bool IsSending, bool IsWaiting, long BytesDone, long BytesTotal, TimeSpan Elapsed,
    TimeSpan? Remaining);
