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
        KafkaOffset from = view.CopyEnd();
        if (!view.Config.IsCopied || from >= view.LastStableOffset) return false;
        Backlog backlog = backup.Backlog;
        if (from < backlog.InheritedTo || from < backup.Requests.WantedTo || backup.Partition.Name.Topic == TopicNames.Schemas) return true;
        TimeSpan waited = context.Node.Time.GetElapsedTime(backlog.Since);
        // No replica erases in a segment that the store lacks, so records wait for at most an eighth of key.erase.ms.
        if (2 * waited >= PartitionErasure.QuarterOf(view.Config)) return true;
        return backlog.Bytes >= context.Options.RangeBytes || waited >= context.Options.UploadInterval;
    }

    /// <summary>
    /// True if an object is written, but not in the log. It is proposed until it is, so that a leader writes only one object for each start
    /// offset.
    /// </summary>
    public static bool AwaitsConfirmation(CopyState state, PartitionView view) =>
        view.Config.IsCopied && state.UnconfirmedRange is { } range && range.First >= view.Remote.End && range.Next > view.CopyEnd();

    /// <exception cref="ObjectStoreException">The store did not take the object.</exception>
    /// <exception cref="StorageException">The log is damaged.</exception>
    public StepResult Upload(StepInput input, CancellationToken cancellation)
    {
        using RangeWriter writer = new(context, buffers, input);
        if (writer.Read(input.View.CopyEnd(), input.View.LastStableOffset) is not { } range) return StepResult.Waits;
        if (CopyRewrite.LacksTombstones(input.View)) return StepResult.Waits; // Compaction has removed them during the read.
        writer.Write(range, cancellation);
        return StepResult.Done(state => state with { UnconfirmedRange = range });
    }

    public StepResult Confirm(StepInput input, CancellationToken cancellation)
    {
        RemoteRange range = input.State.UnconfirmedRange!.Value;
        KafkaOffset expected = input.View.Remote.End;
        RemoteLogChange change = new() { ExpectedEnd = expected, End = range.Next, Added = [range] };
        IReplicaCalls replicas = context.Replicas;
        bool isInLog = replicas.ChangeRemoteLog(input.Partition, change, cancellation)
            && replicas.Await(input.Partition, published => published.Remote.End != expected, CommitTimeout, cancellation);
        return isInLog ? StepResult.Done(state => state with { UnconfirmedRange = null }) : StepResult.Waits;
    }

    /// <summary>Writes a missing object under its old name, if the log needs it. False if compaction has changed its records.</summary>
    public bool TryRepair(StepInput input, RemoteRange range, CancellationToken cancellation)
    {
        PartitionView view = input.View;
        if (!view.Remote.Lists(range)) return true;
        using RangeWriter writer = new(context, buffers, input);
        if (range.IsRewritten || !view.IsLocal(range) || !writer.TryReadAgain(range)) return false;
        // Compaction may have changed the range. The planted fault ignores that, as a bug for the simulator to find.
        if (view.Log.Cleaning.ChangedTo > range.First && context.Options.PlantedFault != BackupFault.CopyCompactedAgain) return false;
        writer.Write(range, cancellation);
        return true;
    }
}
