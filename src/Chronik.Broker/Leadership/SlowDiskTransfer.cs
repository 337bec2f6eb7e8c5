using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Leadership;

/// <summary>Measures this node's disk, and transfers the node's leaderships while the disk is slow.</summary>
internal sealed class SlowDiskTransfer(LeadershipsSetup setup, LeaderMoves moves, ILoggingAdapter logger)
{
    private const double Median = 0.5;

    private readonly SlowDiskDetector _detector = new(setup.SlowDisk, setup.Node.Time);
    private readonly NodeStorage _storage = setup.Node.Storage;
    private readonly PeerHub _peers = setup.Node.Peers;
    private readonly Queue<Partition> _toTransfer = [];
    private long[] _syncs = setup.Node.Storage.SyncTimes.Picture();

    /// <summary>Ends the transfers, because the node stops.</summary>
    public void Stop() => _toTransfer.Clear();

    /// <summary>Judges the disk, and finds the partitions that another node should lead; true if there are any.</summary>
    public bool Look()
    {
        _toTransfer.Clear();
        if (setup.Node.StandsAlone) return false;
        Judge();
        if (!_detector.Report.IsSlow) return false;
        _storage.Wal.Probe(); // Without clients, nothing else would show that the disk is well again.
        foreach (Partition partition in setup.Partitions.All.Where(WorksWithoutThisDisk)) _toTransfer.Enqueue(partition);
        return _toTransfer.Count > 0;
    }

    /// <summary>Starts the next transfers. The next <see cref="Look"/> repeats those that fail.</summary>
    public void GoOn()
    {
        while (moves.Count < setup.AtOnce && _toTransfer.TryDequeue(out Partition? partition))
        {
            if (moves.Contains(partition.Id)) continue;
            TopicPartition name = partition.Name;
            moves.Begin(new PendingMove(partition.Id, NodeId.None, (error, message) =>
            {
                if (error != KafkaError.None) logger.Debug("{0} could not leave the slow disk: {1}", name, message);
            }));
        }
    }

    private void Judge()
    {
        long[] before = _syncs;
        _syncs = _storage.SyncTimes.Picture();
        bool wasSlow = _detector.Report.IsSlow;
        _detector.Look(
            DurationCounts.Percentile(before, _syncs, Median), _storage.Wal.RunningWrite,
            [.. setup.Others.All.Where(peer => _peers.IsAlive(peer.Id)).Select(peer => setup.Node.Disks[peer.Id])]);
        DiskReport report = _detector.Report;
        setup.Node.Disks[setup.Node.Self] = report;
        if (report.IsSlow == wasSlow) return;
        if (report.IsSlow) logger.Warning("{0}; this node transfers its leaderships", report.Problem);
        else logger.Warning("the disk is no longer slow; this node gets its leaderships back");
    }

    /// <summary>
    /// True when this node leads the partition, and a majority of its replicas are in sync on other disks that are well. Otherwise a new
    /// leader would wait for this disk, too, and so would its election.
    /// </summary>
    private bool WorksWithoutThisDisk(Partition partition)
    {
        PartitionView view = partition.Published;
        return view is { IsLeader: true, Failure: null } && view.Isr.Count(IsWell) > view.Replicas.Count / 2;
    }

    private bool IsWell(NodeId node) => _peers.IsAlive(node) && !_peers.IsStopping(node) && !setup.Node.Disks.IsSlow(node);
}
