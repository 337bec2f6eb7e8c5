using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Remote;

/// <summary>Calls from the object store's thread to replicas. Each call blocks until it is answered.</summary>
internal interface IReplicaCalls
{
    /// <summary>Makes the leader propose a change; false when it refused.</summary>
    bool ChangeRemoteLog(Partition partition, RemoteLogChange change, CancellationToken cancellation);

    /// <summary>
    /// Appends batches on the leader of a partition that is being restored, and releases them. Returns the new end of the log, or null when
    /// the leader refused.
    /// </summary>
    KafkaOffset? RestoreBatches(Partition partition, BufferSlice batches, CancellationToken cancellation);

    /// <summary>Waits for a condition; false after the timeout.</summary>
    bool Await(Partition partition, Func<PartitionView, bool> condition, TimeSpan timeout, CancellationToken cancellation);

    /// <summary>Does not wait.</summary>
    void ReportDamage(Partition partition, string reason);
}

internal sealed class ReplicaCalls(TimeProvider time) : IReplicaCalls
{
    private const int PollMs = 5;

    public bool ChangeRemoteLog(Partition partition, RemoteLogChange change, CancellationToken cancellation) =>
        partition.Replica.Ask<bool>(change, LocalAsk.Timeout, cancellation).GetAwaiter().GetResult();

    public KafkaOffset? RestoreBatches(Partition partition, BufferSlice batches, CancellationToken cancellation) => partition.Replica
        .Ask<BatchesRestored>(new RestoreBatches(batches), LocalAsk.Timeout, cancellation).GetAwaiter().GetResult().End;

    public bool Await(Partition partition, Func<PartitionView, bool> condition, TimeSpan timeout, CancellationToken cancellation)
    {
        long began = time.GetTimestamp();
        while (!condition(partition.Published))
        {
            if (time.GetElapsedTime(began) >= timeout) return false;
            if (cancellation.WaitHandle.WaitOne(PollMs)) cancellation.ThrowIfCancellationRequested();
        }

        return true;
    }

    public void ReportDamage(Partition partition, string reason) => partition.ReportDamage(reason);
}
