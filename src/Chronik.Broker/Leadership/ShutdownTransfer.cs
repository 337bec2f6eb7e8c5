using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Leadership;

/// <summary>Transfers all leaderships that other nodes can take over when this node stops. The metadata goes last.</summary>
internal sealed class ShutdownTransfer(LeadershipsSetup setup, LeaderTransfers transfers)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan AnnounceInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ProgressPause = TimeSpan.FromSeconds(1);

    private Stop? _stop;

    public bool HasBegun => _stop is not null;

    public bool IsInProgress => _stop is { IsOver: false };

    public void Begin(TransferAll request, IActorRef asker)
    {
        if (_stop is null)
        {
            long now = setup.Node.Time.GetTimestamp();
            _stop = new Stop(request.Progress, now) { ProgressAt = now };
            AnnounceStop();
        }

        if (_stop.Report is { } report) asker.Tell(report);
        else _stop.Askers.Add(asker);
    }

    /// <summary>Starts the next transfers, and reports when all have ended.</summary>
    public void Continue()
    {
        if (_stop is not { IsOver: false } stop) return;
        long now = setup.Node.Time.GetTimestamp();
        TimeSpan elapsed = setup.Node.Time.GetElapsedTime(stop.BeganAt, now);
        if (setup.Node.Time.GetElapsedTime(stop.AnnouncedAt, now) >= AnnounceInterval) AnnounceStop();
        int left = 0;
        bool metadataLed = false;
        foreach (Partition partition in setup.Partitions.All)
        {
            if (!CanBeLedElsewhere(partition)) continue;
            if (partition.Id == PartitionId.Metadata)
            {
                metadataLed = true;
                continue;
            }

            left++;
            TransferUnlessBusy(stop, partition, elapsed);
        }

        // Last, so that the other nodes find a controller that records their changes.
        if (left == 0 && metadataLed)
        {
            left++;
            TransferUnlessBusy(stop, setup.Partitions.Find(PartitionId.Metadata)!, elapsed);
        }

        bool isOver = elapsed >= setup.TransferTime && (transfers.Count == 0 || elapsed >= setup.TransferTime + setup.TransferGrace);
        if ((left == 0 && transfers.Count == 0) || isOver)
        {
            End(stop, elapsed);
            return;
        }

        if (setup.Node.Time.GetElapsedTime(stop.ProgressAt, now) < ProgressPause) return;
        stop.ProgressAt = now;
        stop.Progress(left, left + stop.Transferred);
    }

    private void AnnounceStop()
    {
        _stop!.AnnouncedAt = setup.Node.Time.GetTimestamp();
        foreach (PeerEntry other in setup.Others.All)
        {
            if (!setup.Rpc.Supports(other.Id, LeadershipsActor.Level)) continue;
            setup.Rpc.Tell(other.Id, new NodeStopping(setup.Node.Self), ActorRefs.NoSender);
        }
    }

    private void TransferUnlessBusy(Stop stop, Partition partition, TimeSpan elapsed)
    {
        if (elapsed >= setup.TransferTime || transfers.Count >= setup.AtOnce || transfers.Contains(partition.Id)) return;
        if (stop.RetryAt.TryGetValue(partition.Id, out TimeSpan at) && elapsed < at) return;
        transfers.Begin(new PendingTransfer(partition.Id, NodeId.None, (error, message) =>
        {
            if (error == KafkaError.None)
            {
                stop.Transferred++;
                return;
            }

            stop.Failures[partition.Id] = message ?? error.ToString();
            stop.RetryAt[partition.Id] = setup.Node.Time.GetElapsedTime(stop.BeganAt) + RetryPause;
        }));
    }

    /// <summary>True when this node leads the partition and a running node has another replica, which may still have to catch up.</summary>
    private bool CanBeLedElsewhere(Partition partition)
    {
        PartitionView view = partition.Published;
        if (!view.IsLeader || view.Failure is not null) return false;
        foreach (NodeId replica in view.Replicas)
            if (replica != setup.Node.Self && setup.Node.Peers.IsAlive(replica) && !setup.Node.Peers.IsStopping(replica)) return true;
        return false;
    }

    private void End(Stop stop, TimeSpan took)
    {
        List<string> kept = [];
        foreach (Partition partition in setup.Partitions.All)
        {
            PartitionView view = partition.Published;
            if (!view.IsLeader || view.Replicas.Count < 2) continue;
            string why = CanBeLedElsewhere(partition)
                ? stop.Failures.GetValueOrDefault(partition.Id, "there was no time left")
                : "no other running node has a replica";
            kept.Add($"{partition.Name.Topic}-{partition.Name.Partition}: {why}");
        }

        stop.Report = new TransferReport(stop.Transferred, kept, took);
        foreach (IActorRef asker in stop.Askers) asker.Tell(stop.Report);
    }

    private sealed class Stop(Action<int, int> progress, long beganAt)
    {
        public Action<int, int> Progress => progress;

        public long BeganAt => beganAt;

        public long AnnouncedAt { get; set; }

        public long ProgressAt { get; set; }

        public List<IActorRef> Askers { get; } = [];

        public int Transferred { get; set; }

        public Dictionary<PartitionId, string> Failures { get; } = [];

        public Dictionary<PartitionId, TimeSpan> RetryAt { get; } = [];

        public TransferReport? Report { get; set; }

        public bool IsOver => Report is not null;
    }
}
