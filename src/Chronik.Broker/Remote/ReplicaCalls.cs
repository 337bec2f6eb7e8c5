using Chronik.Broker.Coordinators;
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

    /// <summary>Waits for a condition; false after the timeout, or when the replica has stopped.</summary>
    bool Await(Partition partition, Func<PartitionView, bool> condition, TimeSpan timeout, CancellationToken cancellation);

    /// <summary>Asks all nodes. A partition is missing if no leader answers for it.</summary>
    IReadOnlyList<CopyDescribed> DescribeCopies(DescribeCopies request, CancellationToken cancellation);

    /// <summary>Does not wait.</summary>
    void ReportDamage(Partition partition, string reason);
}

internal sealed class ReplicaCalls(NodeContext node, PartitionBackups copies, NodeRpcClient others) : IReplicaCalls
{
    private const int PollMs = 1;

    public bool ChangeRemoteLog(Partition partition, RemoteLogChange change, CancellationToken cancellation) =>
        partition.AskAsync<bool>(change, cancellation).GetAwaiter().GetResult();

    public KafkaOffset? RestoreBatches(Partition partition, BufferSlice batches, CancellationToken cancellation) =>
        partition.AskAsync<BatchesRestored>(new RestoreBatches(batches), cancellation).GetAwaiter().GetResult().End;

    public bool Await(Partition partition, Func<PartitionView, bool> condition, TimeSpan timeout, CancellationToken cancellation)
    {
        long began = node.Time.GetTimestamp();
        while (!condition(partition.Published))
        {
            if (partition.HasStopped || node.Time.GetElapsedTime(began) >= timeout) return false;
            if (cancellation.WaitHandle.WaitOne(PollMs)) cancellation.ThrowIfCancellationRequested();
        }

        return true;
    }

    public IReadOnlyList<CopyDescribed> DescribeCopies(DescribeCopies request, CancellationToken cancellation)
    {
        Task<object?[]> answers =
            Task.WhenAll(node.Metadata.Image.Brokers.Keys.Where(id => id != node.Self).Select(id => others.AskAsync(id, request)));
        IEnumerable<CopiesDescribed> all = answers.WaitAsync(cancellation).GetAwaiter().GetResult().OfType<CopiesDescribed>();
        return [.. all.Append(copies.Answer(request)).SelectMany(answer => answer.Copies)];
    }

    public void ReportDamage(Partition partition, string reason) => partition.ReportDamage(reason);
}
