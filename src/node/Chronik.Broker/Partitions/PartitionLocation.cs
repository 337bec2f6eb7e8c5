using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>
/// The location and the leader of a partition, as far as this node knows. Clients are sent there; they retry when the answer is outdated.
/// </summary>
/// <param name="Leader">The leader; none when no leader is known.</param>
/// <param name="Epoch">The leader's epoch, or the latest known one.</param>
/// <param name="Replicas">The nodes that hold the partition, the preferred leader first.</param>
/// <param name="Isr">The in-sync replicas that the leader reported; without a known leader, those recorded in the metadata.</param>
/// <param name="Offline">The replicas on brokers that are not live.</param>
internal sealed record PartitionLocation(
    NodeId Leader, LeaderEpoch Epoch, IReadOnlyList<NodeId> Replicas, IReadOnlyList<NodeId> Isr, IReadOnlyList<NodeId> Offline);

/// <summary>
/// Locates partitions from the replicas on this node and from the announcements of other leaders. The higher epoch wins; at the same epoch
/// the replica on this node wins.
/// </summary>
internal sealed class PartitionLocator(NodeId self, LocalPartitions partitions, LeaderTable leaders)
{
    public NodeId LeaderOf(PartitionId partitionId) => FindLeader(partitionId).Leader;

    /// <summary>The in-sync replicas by the leader: none before its announcement arrives, and null without a leader.</summary>
    public IReadOnlyList<NodeId>? InSyncOf(PartitionId partitionId)
    {
        KnownLeader known = FindLeader(partitionId);
        if (!known.Leader.IsSome) return null;
        return known.Isr ?? [];
    }

    /// <summary>Returns the location of a partition; null when the metadata do not contain it.</summary>
    public PartitionLocation? Locate(MetadataImage image, TopicId topic, int partition)
    {
        PartitionId partitionId = new(topic, partition);
        if (image.Find(partitionId) is not { } known) return null;
        IReadOnlyList<NodeId> replicas = known.Replicas;
        (NodeId leader, LeaderEpoch epoch, IReadOnlyList<NodeId>? isr) = FindLeader(partitionId);
        IReadOnlyList<NodeId> offline = replicas.All(IsLive) ? [] : [.. replicas.Where(replica => !IsLive(replica))];
        return new PartitionLocation(leader, epoch, replicas, isr ?? known.Isr, offline);

        bool IsLive(NodeId node) => image.Brokers.TryGetValue(node, out BrokerImage? broker) && broker.IsLive;
    }

    private KnownLeader FindLeader(PartitionId partitionId)
    {
        PartitionView? view = partitions.Find(partitionId)?.View;
        LeaderLocation? announced = leaders.Locate(partitionId);
        if (view is { IsLeader: true, Failure: null } && view.Epoch.Value >= (announced?.Epoch.Value ?? -1))
            return new KnownLeader(self, view.Epoch, view.Isr);

        // An announcement that names this node is older than what its own replica knows.
        if (announced is not null && announced.Leader != self && announced.Epoch.Value >= (view?.Epoch.Value ?? -1))
            return new KnownLeader(announced.Leader, announced.Epoch, announced.Isr);
        NodeId leader = view is { Failure: null } && view.Leader != self ? view.Leader : NodeId.None;
        return new KnownLeader(leader, view?.Epoch ?? LeaderEpoch.Unknown, Isr: null);
    }

    private readonly record struct KnownLeader(NodeId Leader, LeaderEpoch Epoch, IReadOnlyList<NodeId>? Isr);
}
