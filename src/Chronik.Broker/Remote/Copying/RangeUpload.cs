using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Remote;

/// <summary>
/// Copies the next range of a partition's committed records to the store, then records that in the partition's log. Committed records are
/// the same on all replicas, so an object that a failed leader left behind does no harm.
/// </summary>
internal sealed class RangeUpload(NodeContext node, IReplicaCalls replicas, ObjectStoreOptions options, RangeWriter writer)
{
    public static readonly TimeSpan CommitTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The size of the records that are not copied yet. Call it regularly, to measure how long they have waited.</summary>
    public long MeasureWaiting(PartitionBackup copy, PartitionView view)
    {
        KafkaOffset from = view.Remote.IsForgotten(view.LogStartOffset) ? view.LocalStartOffset : PartitionBackup.EndOf(view);
        if (!view.Config.IsCopied || from >= view.HighWatermark)
        {
            copy.Waiting = null;
            return 0;
        }

        if (copy.Waiting is not { } waiting || from >= waiting.Before) copy.Waiting = (view.HighWatermark, node.Time.GetTimestamp());
        return view.Log.RangesFrom(from).Sum(range => range.Bytes);
    }

    /// <summary>True when enough bytes wait, or for long enough. Schemas never wait, because records refer to them.</summary>
    public bool IsDue(PartitionBackup copy, PartitionView view, long bytes)
    {
        KafkaOffset from = PartitionBackup.EndOf(view);
        if (copy.Waiting is not { } waiting || from >= view.LastStableOffset) return false;
        if (from < copy.WantedTo || copy.Partition.Name.Topic == TopicNames.Schemas) return true;
        TimeSpan waited = node.Time.GetElapsedTime(waiting.Since);
        if (2 * waited >= PartitionErasure.QuarterOf(view.Config)) return true; // No replica erases in a segment that the store lacks.
        return bytes >= options.RangeBytes || waited >= options.UploadInterval;
    }

    /// <exception cref="ObjectStoreException">The store did not take it.</exception>
    /// <exception cref="StorageException">The log is damaged.</exception>
    public void Upload(PartitionBackup copy, PartitionView view, CancellationToken cancellation)
    {
        (KafkaOffset expected, KafkaOffset from) = (view.Remote.End, PartitionBackup.EndOf(view));
        // An object that is written but not in the log is proposed again, so that a leader writes only one object for each start offset.
        if (copy.Unconfirmed is not { } range || range.First < expected || range.Next <= from)
        {
            if (writer.Read(copy.Partition, view, from, view.LastStableOffset) is not { } read) return;
            if (CopyRewrite.LacksTombstones(node, view)) return; // Compaction has removed them during the read.
            writer.Write(copy, view, read, cancellation);
            copy.Unconfirmed = range = read;
        }

        RemoteLogChange change = new() { ExpectedEnd = expected, End = range.Next, Added = [range] };
        if (replicas.ChangeRemoteLog(copy.Partition, change, cancellation)
            && replicas.Await(copy.Partition, published => published.Remote.End != expected, CommitTimeout, cancellation))
            copy.Unconfirmed = null;
    }

    /// <summary>Writes the next missing object under its old name. False if compaction has changed its records.</summary>
    public bool TryCopyAgain(PartitionBackup copy, PartitionView view, CancellationToken cancellation)
    {
        RemoteRange range = copy.Missing.Peek();
        if (view.Remote.Lists(range))
        {
            if (range.IsRewritten || !PartitionBackup.IsLocal(range, view) || !writer.TryReadAgain(copy.Partition, view, range)) return false;
            if (view.Log.Cleaning.ChangedTo > range.First && options.PlantedFault != CopyFault.CopyCompactedAgain) return false;
            writer.Write(copy, view, range, cancellation);
        }

        copy.Missing.Dequeue();
        return true;
    }
}
