using System.Diagnostics;
using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>Copies the records that a client is about to delete, so that 'topic restore' can bring them back. Thread-safe.</summary>
/// <remarks>The wait uses the machine's clock, because the client's timeout does, too.</remarks>
internal sealed class CopyBeforeDeletion(PartitionBackups backups, ILoggingAdapter logger)
{
    // Kafka Streams deletes the processed records of these topics every 30 s. Each deletion would add a small object that no undo needs.
    private const string StreamsSuffix = "-repartition";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>Returns the offset to delete to. A request for all records does not include those that arrive meanwhile.</summary>
    /// <param name="most">The wait ends after this time, or after chronik.remote.flush-timeout.</param>
    public async Task<KafkaOffset> WaitAsync(Partition partition, KafkaOffset before, TimeSpan most)
    {
        if (backups.Node.ObjectStore is not { Status.IsOwner: true } store) return before;
        TimeSpan limit = most < store.Options.FlushTimeout ? most : store.Options.FlushTimeout;
        if (limit <= TimeSpan.Zero || partition.Name.Topic.EndsWith(StreamsSuffix, StringComparison.Ordinal)) return before;
        KafkaOffset? wanted = before == KafkaOffset.Unknown ? partition.PublishedView.FindShownEnd() : before;
        if (wanted is not { } end || !LacksRecords(partition, end)) return before;
        long began = Stopwatch.GetTimestamp();
        while (LacksRecords(partition, end) && Stopwatch.GetElapsedTime(began) < limit)
        {
            backups.HurryUploadTo(partition, end);
            await Task.Delay(PollInterval).ConfigureAwait(false);
        }

        if (LacksRecords(partition, end))
            logger.Warning("deleting records of {0} that the backup lacks: the time for copying has run out", partition.Name);
        return end;
    }

    /// <summary>Records after the beginning of an open transaction cannot be copied, so they do not count.</summary>
    private static bool LacksRecords(Partition partition, KafkaOffset end)
    {
        PartitionView view = partition.PublishedView;
        if (partition.HasStopped || !PartitionBackups.IsLed(view) || !view.Config.IsCopied) return false;
        KafkaOffset from = view.UncopiedFrom();
        return from < end && from < view.LastStableOffset;
    }
}
