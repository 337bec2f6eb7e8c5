using Akka.Event;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;

namespace Chronik.Broker.Backup;

/// <summary>
/// Restores the partitions that this node leads from the store of another cluster, which it only reads. The node needs no store of its own.
/// </summary>
internal sealed class TrialScheduler
{
    private static readonly TimeSpan ScanInterval = TimeSpan.FromSeconds(1);

    private readonly NodeContext _node;
    private readonly LocalPartitions _partitions;
    private readonly RestoreJobs _restores;
    private readonly JobQueue _jobs;
    private long? _scannedAt;

    public TrialScheduler(NodeContext node, LocalPartitions partitions, IReplicaCalls replicas, IJobThreads threads, ILoggingAdapter logger)
    {
        _node = node;
        _partitions = partitions;
        _restores = new RestoreJobs(node, replicas, node.ObjectStore?.Status, logger) { RequestsOfJob = ObjectStoreOptions.UsualRequests };
        _jobs = new JobQueue(threads, node.ObjectStore?.Options.Limits ?? new TransferLimits(), node.Time, Random.Shared, (lane, failure) =>
        {
            if (!lane.Partition!.HasStopped) logger.Warning("{0} is not restored yet: {1}", lane.Partition.Name, failure.Message);
        });
    }

    /// <inheritdoc cref="BackupScheduler.Run"/>
    public TimeSpan Run()
    {
        _jobs.CollectResults();
        if (_scannedAt is not { } at || _node.Time.GetElapsedTime(at) >= ScanInterval)
        {
            _scannedAt = _node.Time.GetTimestamp();
            List<Partition> restoring =
                [.. _partitions.All.Where(partition => partition.View.IsRestoring && RestoreJobs.IsTrial(_node, partition))];
            _restores.LanesOf(restoring).ForEach(_jobs.Offer);
        }

        _jobs.Dispatch();
        return ScanInterval;
    }
}
