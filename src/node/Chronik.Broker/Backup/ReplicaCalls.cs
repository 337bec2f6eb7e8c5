using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>Calls from the backup's jobs to replicas. Each call blocks until it is answered.</summary>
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

    /// <summary>A node is missing if it does not answer.</summary>
    /// <param name="nodes">Null for all.</param>
    IReadOnlyList<PointAnswer> AskForPoint(PointRequest request, IReadOnlyCollection<NodeId>? nodes, CancellationToken cancellation);

    /// <summary>Lets time pass between two questions.</summary>
    void Pause(TimeSpan pause, CancellationToken cancellation);

    /// <summary>Does not wait.</summary>
    void ReportDamage(Partition partition, string reason);
}

internal sealed class ReplicaCalls(NodeContext node, PartitionBackups backups, NodeRpcClient peers) : IReplicaCalls
{
    private const int LongestPollMs = 16; // Dozens of jobs may wait at once.

    public bool ChangeRemoteLog(Partition partition, RemoteLogChange change, CancellationToken cancellation) =>
        partition.AskAsync<bool>(change, cancellation).GetAwaiter().GetResult();

    public KafkaOffset? RestoreBatches(Partition partition, BufferSlice batches, CancellationToken cancellation) =>
        partition.AskAsync<BatchesRestored>(new RestoreBatches(batches), cancellation).GetAwaiter().GetResult().End;

    public bool Await(Partition partition, Func<PartitionView, bool> condition, TimeSpan timeout, CancellationToken cancellation)
    {
        long began = node.Time.GetTimestamp();
        for (int pollMs = 1; !condition(partition.PublishedView); pollMs = Math.Min(LongestPollMs, pollMs + 1))
        {
            if (partition.HasStopped || node.Time.GetElapsedTime(began) >= timeout) return false;
            Pause(TimeSpan.FromMilliseconds(pollMs), cancellation);
        }

        return true;
    }

    public IReadOnlyList<CopyDescribed> DescribeCopies(DescribeCopies request, CancellationToken cancellation) =>
        [.. Ask(request, () => backups.Answer(request), nodes: null, cancellation).SelectMany(answer => answer.Copies)];

    public IReadOnlyList<PointAnswer> AskForPoint(
        PointRequest request, IReadOnlyCollection<NodeId>? nodes, CancellationToken cancellation) =>
        Ask(request, () => backups.Points.Answer(request), nodes, cancellation);

    public void Pause(TimeSpan pause, CancellationToken cancellation)
    {
        if (cancellation.WaitHandle.WaitOne(pause)) cancellation.ThrowIfCancellationRequested();
    }

    public void ReportDamage(Partition partition, string reason) => partition.ReportDamage(reason);

    /// <summary>Asks the peers, and computes this node's own answer meanwhile.</summary>
    private List<T> Ask<T>(IRpcMessage request, Func<T> answerHere, IEnumerable<NodeId>? nodes, CancellationToken cancellation)
    {
        nodes ??= node.Metadata.Image.Brokers.Keys;
        Task<object?[]> answers = Task.WhenAll(nodes.Where(id => id != node.Self).Select(id => peers.AskAsync(id, request)));
        T own = answerHere();
        return [.. answers.WaitAsync(cancellation).GetAwaiter().GetResult().OfType<T>(), own];
    }
}
