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
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(10);

    // The attempt may be given up, and the store may be down.
    private static readonly TimeSpan LongestWithoutEnd = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(5);

    private readonly long _began = Stopwatch.GetTimestamp();

    /// <summary>The point needs the records before it. The highest value until the end is noted.</summary>
    public long End { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = long.MaxValue;

    /// <summary>Returns the offset to delete to. A request for all records does not include those that arrive meanwhile.</summary>
    public async ValueTask<KafkaOffset> WaitAsync(Partition partition, KafkaOffset before)
    {
        KafkaOffset? wanted = before == KafkaOffset.Unknown ? partition.Published.FindShownEnd() : before;
        if (wanted is not { } offset || !Delays(offset, partition.Published)) return before;
        long asked = Stopwatch.GetTimestamp();
        while (Delays(offset, partition.Published) && Stopwatch.GetElapsedTime(asked) < LongestWait)
            await Task.Delay(LookInterval).ConfigureAwait(false);
        return offset;
    }

    private bool Delays(KafkaOffset before, PartitionView view)
    {
        TimeSpan limit = End == long.MaxValue ? LongestWithoutEnd : Longest;
        if (!view.IsLeader || !view.Config.IsCopied || Stopwatch.GetElapsedTime(_began) >= limit) return false;
        KafkaOffset uncopied = view.Remote.End > view.LogStartOffset ? view.Remote.End : view.LogStartOffset;
        return uncopied.Value < End && uncopied < view.LastStableOffset && uncopied < before;
    }
}
