using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Backup;

/// <summary>
/// Copies the next range of a partition's committed records to the store, then records that in the partition's log. Committed records are
/// the same on all replicas, so an object that a failed leader left behind does no harm.
/// </summary>
internal sealed class RangeUpload(BackupContext context, ObjectBuffers buffers)
{
    public static readonly TimeSpan CommitTimeout = TimeSpan.FromSeconds(10);

    /// <summary>True when enough bytes wait, or for long enough. Schemas never wait, because records refer to them.</summary>
    public bool IsDue(PartitionBackup backup, PartitionView view)
    {
        KafkaOffset from = PartitionBackup.CopyEndOf(view);
        if (!view.Config.IsCopied || from >= view.LastStableOffset) return false;
        Backlog backlog = backup.Backlog;
        if (from < backlog.InheritedTo || from < backup.WantedTo || backup.Partition.Name.Topic == TopicNames.Schemas) return true;
        TimeSpan waited = context.Node.Time.GetElapsedTime(backlog.Since);
        // No replica erases in a segment that the store lacks, so records wait for at most an eighth of key.erase.ms.
        if (2 * waited >= PartitionErasure.QuarterOf(view.Config)) return true;
        return backlog.Bytes >= context.Options.RangeBytes || waited >= context.Options.UploadInterval;
    }

    /// <summary>False if the log does not name a new range yet.</summary>
    /// <exception cref="ObjectStoreException">The store did not take it.</exception>
    /// <exception cref="StorageException">The log is damaged.</exception>
    public bool Upload(PartitionBackup backup, PartitionView view, CancellationToken cancellation)
    {
        KafkaOffset expected = view.Remote.End;
        KafkaOffset from = PartitionBackup.CopyEndOf(view);
        // An object that is written but not in the log is proposed again, so that a leader writes only one object for each start offset.
        if (backup.UnconfirmedRange is not { } range || range.First < expected || range.Next <= from)
        {
            using RangeWriter writer = new(context, buffers, backup, view);
            if (writer.Read(from, view.LastStableOffset) is not { } read) return false;
            if (CopyRewrite.LacksTombstones(context.Node, view)) return false; // Compaction has removed them during the read.
            writer.Write(read, cancellation);
            range = read;
            backup.UnconfirmedRange = range;
        }

        RemoteLogChange change = new() { ExpectedEnd = expected, End = range.Next, Added = [range] };
        IReplicaCalls replicas = context.Replicas;
        bool isInLog = replicas.ChangeRemoteLog(backup.Partition, change, cancellation)
            && replicas.Await(backup.Partition, published => published.Remote.End != expected, CommitTimeout, cancellation);
        if (isInLog) backup.UnconfirmedRange = null;
        return isInLog;
    }

    /// <summary>Writes the next missing object under its old name. False if compaction has changed its records.</summary>
    public bool TryRepair(PartitionBackup backup, PartitionView view, CancellationToken cancellation)
    {
        RemoteRange range = backup.MissingRanges[0];
        if (view.Remote.Lists(range))
        {
            using RangeWriter writer = new(context, buffers, backup, view);
            if (range.IsRewritten || !PartitionBackup.IsLocal(range, view) || !writer.TryReadAgain(range)) return false;
            // Compaction may have changed the range. The planted fault ignores that, as a bug for the simulator to find.
            if (view.Log.Cleaning.ChangedTo > range.First && context.Options.PlantedFault != BackupFault.CopyCompactedAgain) return false;
            writer.Write(range, cancellation);
        }

        backup.CompleteRepair();
        return true;
    }
}
