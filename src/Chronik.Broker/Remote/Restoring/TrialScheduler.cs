using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Model;

namespace Chronik.Broker.Remote;

/// <summary>Restores the partitions that this node leads from the store of another cluster, which it only reads.</summary>
internal sealed class TrialScheduler(NodeContext node, LocalPartitions partitions, IReplicaCalls replicas, ILoggingAdapter logger)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(10);

    private readonly RestoreJobs _jobs = new(node, replicas, node.ObjectStore?.Status, logger);
    private readonly Dictionary<PartitionId, long> _failedAt = [];

    /// <summary>True if the partition's topic comes from the store of another cluster.</summary>
    public static bool Restores(NodeContext node, Partition partition) =>
        node.Metadata.Image.TopicsById.GetValueOrDefault(partition.Id.Topic)?.RestoreSource?.Store is not null;

    /// <summary>Restores the next part of each partition. Returns the pause before the next round.</summary>
    public TimeSpan Run(CancellationToken cancellation)
    {
        List<Partition> restoring = [.. partitions.All.Where(partition => partition.View.IsRestoring && Restores(node, partition))];
        if (restoring.Count == 0) _jobs.Forget();
        bool didSomething = false;
        foreach (Partition partition in restoring) didSomething |= TryContinue(partition, cancellation);
        return didSomething ? TimeSpan.Zero : Pause;
    }

    private bool TryContinue(Partition partition, CancellationToken cancellation)
    {
        if (_failedAt.TryGetValue(partition.Id, out long at) && node.Time.GetElapsedTime(at) < PauseAfterFailure) return false;
        try
        {
            _failedAt.Remove(partition.Id);
            return _jobs.TryContinue(partition, plan: null, cancellation);
        }
        catch (Exception failure)
        {
            _failedAt[partition.Id] = node.Time.GetTimestamp();
            if (!cancellation.IsCancellationRequested && !partition.HasStopped)
                logger.Warning("{0} is not restored yet: {1}", partition.Name, failure.Message);
            return false;
        }
    }
}
