using System.Collections.Immutable;
using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Leadership;

/// <summary>
/// Leadership transfers from this node to others. A transfer ends when the new leader is known here, so that this node can send clients to
/// it.
/// </summary>
/// <param name="setup">The node and its replicas.</param>
/// <param name="self">Receives the replicas' answers.</param>
internal sealed class LeaderTransfers(LeadershipsSetup setup, IActorRef self)
{
    private readonly Dictionary<PartitionId, PendingTransfer> _inFlight = [];

    public int Count => _inFlight.Count;

    public bool Contains(PartitionId partitionId) => _inFlight.ContainsKey(partitionId);

    /// <summary>Starts a transfer, or ends it at once with the reason why it cannot start.</summary>
    public void Begin(PendingTransfer transfer)
    {
        if (setup.Partitions.Find(transfer.Group) is not { PublishedView: { IsLeader: true, Failure: null } view } partition)
        {
            transfer.Ended(KafkaError.NotLeaderOrFollower, $"node {setup.Node.Self} does not lead it");
            return;
        }

        if (transfer.To == setup.Node.Self)
        {
            transfer.Ended(KafkaError.ElectionNotNeeded, null);
            return;
        }

        transfer.Epoch = view.Epoch;
        transfer.Partition = partition;
        transfer.BeganAt = setup.Node.Time.GetTimestamp();
        _inFlight.Add(transfer.Group, transfer);
        partition.Replica.Tell(new TransferLeadership(transfer.To) { Avoid = NodesToAvoid(), NeedsFitNode = transfer.NeedsFitNode }, self);
    }

    /// <summary>Ends a transfer that the replica has refused. An answer without an error only says that the transfer has started.</summary>
    public void OnTransferAnswer(TransferAnswer answer)
    {
        if (answer.Error == KafkaError.None || !_inFlight.Remove(answer.Group, out PendingTransfer? transfer)) return;
        string reason = answer.Error switch
        {
            KafkaError.PreferredLeaderNotAvailable when transfer.To.IsSome => $"node {transfer.To} is not in sync, or about to stop",
            KafkaError.PreferredLeaderNotAvailable => "no other replica is in sync",
            _ => $"node {setup.Node.Self} is not ready to transfer the leadership",
        };
        transfer.Ended(answer.Error, reason);
    }

    /// <summary>Ends the transfers that have succeeded or timed out.</summary>
    public void EndFinishedTransfers()
    {
        foreach (PendingTransfer transfer in _inFlight.Values.ToArray()) EndFinishedTransfers(transfer);
    }

    /// <summary>The nodes that would soon pass a leadership on. The replica itself knows which are unfit.</summary>
    private ImmutableArray<NodeId> NodesToAvoid() =>
    [
        .. from broker in setup.Published.Image.Brokers.Values
           where broker.IsDraining
           select broker.Id,
    ];

    private void EndFinishedTransfers(PendingTransfer transfer)
    {
        PartitionView view = transfer.Partition!.PublishedView;
        if (!view.IsLeader || view.Epoch != transfer.Epoch)
        {
            NodeId leader = setup.Locator.LeaderOf(transfer.Group);
            bool isReplicaGone = !ReferenceEquals(setup.Partitions.Find(transfer.Group), transfer.Partition);
            bool hasOtherLeader = leader.IsSome && leader != setup.Node.Self;
            // This node's term is over. Wait for the name of the new leader, one election timeout longer than for the transfer below.
            if (!isReplicaGone && !hasOtherLeader && !HasWaited(setup.ElectionTimeout * 4)) return;
            _inFlight.Remove(transfer.Group);
            if (hasOtherLeader && (leader == transfer.To || !transfer.To.IsSome)) transfer.Ended(KafkaError.None, null);
            else transfer.Ended(KafkaError.NotLeaderOrFollower, $"node {setup.Node.Self} lost the leadership during the transfer");
            return;
        }

        // This node still leads in the same term.
        if (!HasWaited(setup.ElectionTimeout * 3)) return; // Raft's own time limit between distant nodes, plus a margin.
        _inFlight.Remove(transfer.Group);
        string who = transfer.To.IsSome ? $"node {transfer.To}" : "its successor";
        transfer.Ended(KafkaError.PreferredLeaderNotAvailable, $"{who} did not take over in time");

        bool HasWaited(TimeSpan time) => setup.Node.Time.GetElapsedTime(transfer.BeganAt) >= time;
    }
}

/// <summary>A transfer that has not ended yet. <c>ended</c> gets its result: an error code and a reason.</summary>
internal sealed class PendingTransfer(PartitionId partitionId, NodeId to, Action<KafkaError, string?> ended)
{
    public PartitionId Group => partitionId;

    public NodeId To => to;

    /// <inheritdoc cref="TransferLeadership.NeedsFitNode"/>
    public bool NeedsFitNode { get; init; }

    public Action<KafkaError, string?> Ended => ended;

    public Partition? Partition { get; set; }

    public LeaderEpoch Epoch { get; set; }

    public long BeganAt { get; set; }
}
