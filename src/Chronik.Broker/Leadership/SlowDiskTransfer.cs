using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Leadership;

/// <summary>Measures this node's disk, and transfers the node's leaderships while the disk is slow.</summary>
internal sealed class SlowDiskTransfer(LeadershipsSetup setup, LeaderTransfers transfers, ILoggingAdapter logger)
{
    private const double Median = 0.5;

    private static readonly TimeSpan LongestBackoff = TimeSpan.FromMinutes(1);

    private readonly SlowDiskDetector _detector = new(setup.SlowDisk, setup.Node.Time);
    private readonly NodeStorage _storage = setup.Node.Storage;
    private readonly PeerHub _peers = setup.Node.Peers;
    private readonly TransferQueue _toTransfer = new(setup.Node.Time, setup.CheckInterval, LongestBackoff);
    private long[] _syncHistogram = setup.Node.Storage.SyncTimes.Picture(); // A copy of the counts at the last measurement.

    /// <summary>Ends the transfers, because the node stops.</summary>
    public void Stop() => _toTransfer.Clear();

    /// <summary>Judges the disk, and finds the partitions that another node should lead; true if there are any.</summary>
    public bool TryQueueTransfers()
    {
        if (setup.Node.StandsAlone) return false;
        MeasureDisk();
        if (_detector.NeedsProbe) _storage.Wal.Probe();
        if (_detector.Report.IsSlow) _toTransfer.Refill(setup.Partitions.All.Where(WorksWithoutThisDisk).Select(partition => partition.Id));
        else _toTransfer.Clear();
        return !_toTransfer.IsEmpty;
    }

    /// <summary>Starts the next transfers. A later <see cref="TryQueueTransfers"/> repeats those that fail.</summary>
    public void StartNextTransfers()
    {
        while (transfers.Count < setup.AtOnce && _toTransfer.TryTake(out PartitionId id))
        {
            if (transfers.Contains(id) || setup.Partitions.Find(id) is not { } partition) continue;
            if (!WorksWithoutThisDisk(partition)) continue; // This may have changed since the partition was queued.
            NodeId anySuccessor = NodeId.None;
            transfers.Begin(new PendingTransfer(id, anySuccessor, (error, message) => Ended(partition, error, message)));
        }
    }

    private void Ended(Partition partition, KafkaError error, string? message)
    {
        if (error == KafkaError.None)
        {
            _toTransfer.Succeeded(partition.Id);
            return;
        }

        _toTransfer.Failed(partition.Id);
        logger.Debug("{0} could not leave the slow disk: {1}", partition.Name, message);
    }

    private void MeasureDisk()
    {
        long[] previousHistogram = _syncHistogram;
        _syncHistogram = _storage.SyncTimes.Picture();
        bool wasSlow = _detector.Report.IsSlow;
        _detector.Check(
            DurationCounts.Percentile(previousHistogram, _syncHistogram, Median), _storage.Wal.RunningWrite,
            [.. setup.Others.All.Where(peer => _peers.IsAlive(peer.Id)).Select(peer => setup.Node.Disks[peer.Id])]);
        DiskReport report = _detector.Report;
        setup.Node.Disks[setup.Node.Self] = report;
        if (report.IsSlow == wasSlow) return;
        if (report.IsSlow) logger.Warning("{0}; this node transfers its leaderships", report.Problem);
        else logger.Warning("the disk is no longer slow; this node gets its leaderships back");
    }

    /// <summary>
    /// True when this node leads the partition, and a majority of its replicas are in sync on other disks that are healthy. Otherwise a new
    /// leader would wait for this disk, too, and so would its election.
    /// </summary>
    public static bool WorksWithoutThisDisk(PartitionView view, Func<NodeId, bool> isHealthy) =>
        view is { IsLeader: true, Failure: null } && view.Isr.Count(isHealthy) > view.Replicas.Count / 2;

    private bool WorksWithoutThisDisk(Partition partition) => WorksWithoutThisDisk(partition.PublishedView, IsHealthy);

    private bool IsHealthy(NodeId node) => _peers.IsAlive(node) && !_peers.IsStopping(node) && !setup.Node.Disks.IsSlow(node);
}
