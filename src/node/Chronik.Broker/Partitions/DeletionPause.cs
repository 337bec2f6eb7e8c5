using System.Diagnostics;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>
/// Lets a deletion wait while a restore point copies its records. Otherwise a client that deletes the records that it has just processed,
/// as Kafka Streams does, would spoil most points. Thread-safe.
/// </summary>
/// <remarks>The wait uses the machine's clock, because the client's timeout does, too.</remarks>
internal sealed class DeletionPause
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    // The pause ends by itself, because the restore point may be given up, and the store may be down.
    private static readonly TimeSpan MaxPauseWithoutEnd = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxPause = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxWaitOfRequest = TimeSpan.FromSeconds(5);

    private readonly long _began = Stopwatch.GetTimestamp();

    /// <summary>The restore point needs the records before this offset; <see cref="long.MaxValue"/> until it is known.</summary>
    public long End { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = long.MaxValue;

    /// <summary>Returns the offset to delete to. A request for all records does not include those that arrive meanwhile.</summary>
    public async ValueTask<KafkaOffset> WaitAsync(Partition partition, KafkaOffset before)
    {
        KafkaOffset? wanted = before == KafkaOffset.Unknown ? partition.PublishedView.FindShownEnd() : before;
        if (wanted is not { } offset || !MustWait(offset, partition.PublishedView)) return before;
        long waitBegan = Stopwatch.GetTimestamp();
        while (MustWait(offset, partition.PublishedView) && Stopwatch.GetElapsedTime(waitBegan) < MaxWaitOfRequest)
            await Task.Delay(PollInterval).ConfigureAwait(false);
        return offset;
    }

    private bool MustWait(KafkaOffset before, PartitionView view)
    {
        TimeSpan limit = End == long.MaxValue ? MaxPauseWithoutEnd : MaxPause;
        if (!view.IsLeader || !view.Config.IsCopied || Stopwatch.GetElapsedTime(_began) >= limit) return false;
        KafkaOffset firstUncopied = view.Remote.End > view.LogStartOffset ? view.Remote.End : view.LogStartOffset;
        return firstUncopied.Value < End && firstUncopied < view.LastStableOffset && firstUncopied < before;
    }
}
