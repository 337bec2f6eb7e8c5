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
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(1);

    private Shutdown? _shutdown;

    public bool HasBegun => _shutdown is not null;

    public bool IsInProgress => _shutdown is { IsOver: false };

    public void Begin(TransferAll request, IActorRef asker)
    {
        if (_shutdown is null)
        {
            long now = setup.Node.Time.GetTimestamp();
            _shutdown = new Shutdown(request.Progress, now) { ProgressAt = now };
            AnnounceStop();
        }

        if (_shutdown.Report is { } report) asker.Tell(report);
        else _shutdown.Askers.Add(asker);
    }

    /// <summary>Starts the next transfers, and reports when all have ended.</summary>
    public void Continue()
    {
        if (_shutdown is not { IsOver: false } shutdown) return;
        long now = setup.Node.Time.GetTimestamp();
        TimeSpan elapsed = setup.Node.Time.GetElapsedTime(shutdown.BeganAt, now);
        if (setup.Node.Time.GetElapsedTime(shutdown.AnnouncedAt, now) >= AnnounceInterval) AnnounceStop();
        int stillLed = 0;
        bool leadsMetadata = false;
        foreach (Partition partition in setup.Partitions.All)
        {
            if (!CanBeLedElsewhere(partition)) continue;
            if (partition.Id == PartitionId.Metadata)
            {
                leadsMetadata = true;
                continue;
            }

            stillLed++;
            TransferUnlessBusy(shutdown, partition, elapsed);
        }

        // The metadata's leadership goes last, so that the other nodes find a controller that records their changes.
        if (stillLed == 0 && leadsMetadata)
        {
            stillLed++;
            TransferUnlessBusy(shutdown, setup.Partitions.Find(PartitionId.Metadata)!, elapsed);
        }

        bool isTimeUp = elapsed >= setup.TransferTime && (transfers.Count == 0 || elapsed >= setup.TransferTime + setup.TransferGrace);
        if ((stillLed == 0 && transfers.Count == 0) || isTimeUp)
        {
            End(shutdown, elapsed);
            return;
        }

        if (setup.Node.Time.GetElapsedTime(shutdown.ProgressAt, now) < ProgressInterval) return;
        shutdown.ProgressAt = now;
        shutdown.Progress(stillLed, stillLed + shutdown.Transferred);
    }

    private void AnnounceStop()
    {
        _shutdown!.AnnouncedAt = setup.Node.Time.GetTimestamp();
        foreach (PeerEntry other in setup.Others.All) setup.Rpc.Tell(other.Id, new NodeStopping(setup.Node.Self), ActorRefs.NoSender);
    }

    private void TransferUnlessBusy(Shutdown shutdown, Partition partition, TimeSpan elapsed)
    {
        if (elapsed >= setup.TransferTime || transfers.Count >= setup.AtOnce || transfers.Contains(partition.Id)) return;
        if (shutdown.RetryAt.TryGetValue(partition.Id, out TimeSpan at) && elapsed < at) return;
        transfers.Begin(new PendingTransfer(partition.Id, NodeId.None, (error, message) =>
        {
            if (error == KafkaError.None)
            {
                shutdown.Transferred++;
                return;
            }

            shutdown.Failures[partition.Id] = message ?? error.ToString();
            shutdown.RetryAt[partition.Id] = setup.Node.Time.GetElapsedTime(shutdown.BeganAt) + RetryPause;
        }));
    }

    /// <summary>True when this node leads the partition and a running node has another replica, which may still have to catch up.</summary>
    private bool CanBeLedElsewhere(Partition partition)
    {
        PartitionView view = partition.PublishedView;
        if (!view.IsLeader || view.Failure is not null || setup.IsLedByAnother(partition.Id)) return false;
        foreach (NodeId replica in view.Replicas)
            if (replica != setup.Node.Self && setup.Node.Peers.IsAlive(replica) && !setup.Node.Peers.IsStopping(replica)) return true;
        return false;
    }

    private void End(Shutdown shutdown, TimeSpan took)
    {
        List<string> kept = [];
        foreach (Partition partition in setup.Partitions.All)
        {
            PartitionView view = partition.PublishedView;
            if (!view.IsLeader || view.Replicas.Count < 2 || setup.IsLedByAnother(partition.Id)) continue;
            string why = CanBeLedElsewhere(partition)
                ? shutdown.Failures.GetValueOrDefault(partition.Id, "there was no time left")
                : "no other running node has a replica";
            kept.Add($"{partition.Name.Topic}-{partition.Name.Partition}: {why}");
        }

        shutdown.Report = new TransferReport(shutdown.Transferred, kept, took);
        foreach (IActorRef asker in shutdown.Askers) asker.Tell(shutdown.Report);
    }

    private sealed class Shutdown(Action<int, int> progress, long beganAt)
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
