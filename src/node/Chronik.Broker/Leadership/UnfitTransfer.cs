using Akka.Event;
using Chronik.Broker.Fitness;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Leadership;

/// <summary>While this node is unfit, transfers the leaderships that other nodes can fill better.</summary>
internal sealed class UnfitTransfer(LeadershipsSetup setup, LeaderTransfers transfers, ILoggingAdapter logger)
{
    private static readonly TimeSpan LongestBackoff = TimeSpan.FromMinutes(1);

    private readonly TransferQueue _toTransfer = new(setup.Node.Time, setup.CheckInterval, LongestBackoff);

    /// <summary>True if this node leads the partition, is unfit, and another replica would serve the clients better.</summary>
    /// <param name="reportOf">A node's report; null if it is lost or about to stop.</param>
    public static bool IsBetterLedElsewhere(PartitionView view, NodeId self, Func<NodeId, FitnessReport?> reportOf) =>
        view is { IsLeader: true, Failure: null } && IsBetterLedElsewhere(self, view.Isr, view.Replicas.Count, reportOf);

    /// <summary>The same for a leader on any node.</summary>
    public static bool IsBetterLedElsewhere(
        NodeId leader, IReadOnlyList<NodeId> inSync, int replicas, Func<NodeId, FitnessReport?> reportOf)
    {
        // If a node that is cut off still reaches a majority of this partition, it leads as well as any other.
        if (reportOf(leader) is not { IsFit: false, Reason: not UnfitReason.CutOff }) return false;
        bool hasSuccessor = inSync.Any(node => reportOf(node) is { IsFit: true });

        // Otherwise each commit of the new leader would wait for an ill node, too, and so would its election.
        bool hasHealthyMajority = inSync.Count(node => reportOf(node) is { FollowsWell: true }) > replicas / 2;
        return hasSuccessor && hasHealthyMajority;
    }

    /// <summary>Ends the transfers, because the node stops.</summary>
    public void Stop() => _toTransfer.Clear();

    /// <summary>Finds the partitions that another node should lead; true if there are any.</summary>
    public bool TryQueueTransfers()
    {
        if (setup.Node.Fitness.Of(setup.Node.Self).IsFit) _toTransfer.Clear();
        else _toTransfer.Refill(setup.Partitions.All.Where(IsBetterLedElsewhere).Select(partition => partition.Id));
        return !_toTransfer.IsEmpty;
    }

    /// <summary>Starts the next transfers. A later <see cref="TryQueueTransfers"/> repeats those that fail.</summary>
    public void StartNextTransfers()
    {
        while (transfers.Count < setup.AtOnce && _toTransfer.TryTake(out PartitionId id))
        {
            if (transfers.Contains(id) || setup.Partitions.Find(id) is not { } partition) continue;
            if (!IsBetterLedElsewhere(partition)) continue; // This may have changed since the partition was queued.
            NodeId anySuccessor = NodeId.None;
            transfers.Begin(
                new PendingTransfer(id, anySuccessor, (error, message) => Ended(partition, error, message)) { NeedsFitNode = true });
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
        logger.Debug("{0} could not leave this unfit node: {1}", partition.Name, message);
    }

    private bool IsBetterLedElsewhere(Partition partition) =>
        IsBetterLedElsewhere(partition.PublishedView, setup.Node.Self, ReportOf) && !setup.IsLedByAnother(partition.Id);

    private FitnessReport? ReportOf(NodeId node) =>
        setup.Node.Peers.IsAlive(node) && !setup.Node.Peers.IsStopping(node) ? setup.Node.Fitness.Of(node) : null;
}
