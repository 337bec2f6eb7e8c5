using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>
/// Chooses the brokers of new partitions. Draining brokers get none, and unreachable ones only if the replication factor needs them. Each
/// replica goes to another data centre if possible, then to another rack, then to the broker with the fewest replicas. The preferred leader
/// is the broker that leads the fewest partitions. At each of these choices, brokers in the topic's leader data centre come first.
/// </summary>
/// <remarks>
/// A broker without a rack or data centre counts as being alone in one. A demoted broker is the preferred leader only if all others are
/// unreachable.
/// </remarks>
internal static class Placement
{
    /// <summary>Places partitions. The caller makes sure that enough brokers do not drain. The same image gives the same result.</summary>
    /// <param name="leaderCenter">The topic's leader data centre; empty for any.</param>
    public static ImmutableArray<PartitionImage> Choose(
        MetadataImage image, int count, int factor, string leaderCenter, Func<BrokerImage, bool> isAway)
    {
        Candidate[] nodes =
        [
            .. image.Brokers.Values
                .Where(broker => !broker.IsDraining)
                .OrderBy(broker => broker.Id.Value)
                .Select(broker => new Candidate(
                    broker,
                    isAway(broker),
                    isOutsideLeaderCenter: broker.DataCenter != leaderCenter,
                    replicas: image.ReplicaCounts.GetValueOrDefault(broker.Id),
                    leaderCount: image.PreferredCounts.GetValueOrDefault(broker.Id))),
        ];
        Invariant.Require(factor >= 1 && factor <= nodes.Length);
        ImmutableArray<PartitionImage>.Builder partitions = ImmutableArray.CreateBuilder<PartitionImage>(count);
        List<Candidate> chosen = new(factor);
        Dictionary<string, int> centers = new(StringComparer.Ordinal);
        Dictionary<string, int> racks = new(StringComparer.Ordinal);
        for (int i = 0; i < count; i++)
        {
            chosen.Clear();
            centers.Clear();
            racks.Clear();
            for (int j = 0; j < factor; j++)
            {
                // Tuples compare item by item, and false comes before true.
                Candidate best = nodes.Where(node => !chosen.Contains(node)).MinBy(node => (
                    node.IsAway,
                    WouldLeadDemoted: j == 0 && node.IsDemoted, // The other replicas may be on demoted brokers.
                    ChosenInSameCenter: centers.GetValueOrDefault(node.DataCenter),
                    node.IsOutsideLeaderCenter,
                    ChosenInSameRack: racks.GetValueOrDefault(node.Rack),
                    node.Replicas,
                    node.Id.Value))!;
                chosen.Add(best);
                centers[best.DataCenter] = centers.GetValueOrDefault(best.DataCenter) + 1;
                racks[best.Rack] = racks.GetValueOrDefault(best.Rack) + 1;
            }

            foreach (Candidate node in chosen) node.Replicas++;
            chosen.Sort((a, b) => a.Id.Value.CompareTo(b.Id.Value));
            Candidate leader = chosen.MinBy(
                node => (node.IsAway, node.IsDemoted, node.IsOutsideLeaderCenter, node.LeaderCount, node.Id.Value))!;
            leader.LeaderCount++;
            IEnumerable<NodeId> followers = RotatedFollowers(chosen, chosen.IndexOf(leader), i)
                .OrderBy(node => node.IsOutsideLeaderCenter)
                .Select(node => node.Id);
            partitions.Add(PartitionOn(image, [leader.Id, .. followers]));
        }

        return partitions.MoveToImmutable();
    }

    /// <summary>
    /// Chooses which replicas stay when a partition gets fewer: first those that are reachable and in sync, then those on brokers that do
    /// not drain, then those in other data centres and racks. They keep their order.
    /// </summary>
    public static ImmutableArray<NodeId> ChooseKeptReplicas(
        MetadataImage image, PartitionImage partition, int factor, Func<BrokerImage, bool> isAway)
    {
        List<NodeId> kept = [];
        while (kept.Count < factor) kept.Add(partition.Target.Except(kept).MinBy(Rank));
        return [.. partition.Target.Where(kept.Contains)];

        (bool IsBehind, bool IsDraining, int KeptInSameCenter, int KeptInSameRack) Rank(NodeId node)
        {
            BrokerImage? broker = image.Brokers.GetValueOrDefault(node);
            bool isBehind = broker is null || isAway(broker) || !partition.Isr.Contains(node) || partition.Adding.Contains(node);
            return (isBehind, broker is { IsDraining: true }, KeptInSamePlace(node, DataCenterOf), KeptInSamePlace(node, RackOf));
        }

        int KeptInSamePlace(NodeId node, Func<NodeId, BrokerImage?, string> placeOf) => kept.Count(
            other => placeOf(other, image.Brokers.GetValueOrDefault(other)) == placeOf(node, image.Brokers.GetValueOrDefault(node)));
    }

    /// <summary>A partition on these brokers, with their current data directories.</summary>
    public static PartitionImage PartitionOn(MetadataImage image, ImmutableArray<NodeId> replicas) =>
        new(replicas, [.. replicas.Select(replica => image.Brokers.GetValueOrDefault(replica)?.Directory ?? Guid.Empty)]);

    /// <summary>The broker's data centre, or a unique name if it has none.</summary>
    public static string DataCenterOf(NodeId id, BrokerImage? broker) => broker?.DataCenter ?? $"\0{id}";

    /// <summary>The broker's rack with its data centre, or a unique name if it has none.</summary>
    public static string RackOf(NodeId id, BrokerImage? broker) => broker?.Rack is { } rack ? $"{broker.DataCenter}\0{rack}" : $"\0\0{id}";

    /// <summary>
    /// All replicas but the leader. The first one changes from partition to partition, so that other brokers share the leaderships of a
    /// broker that fails.
    /// </summary>
    private static IEnumerable<Candidate> RotatedFollowers(List<Candidate> chosen, int leader, int partition)
    {
        int followers = chosen.Count - 1;
        // The brokers lead in turn, so the same one leads again after chosen.Count partitions. Its followers then rotate by one.
        int rotation = partition / chosen.Count;
        for (int i = 0; i < followers; i++)
        {
            int stepsAfterLeader = 1 + ((rotation + i) % followers);
            yield return chosen[(leader + stepsAfterLeader) % chosen.Count];
        }
    }

    private sealed class Candidate(BrokerImage broker, bool isAway, bool isOutsideLeaderCenter, int replicas, int leaderCount)
    {
        public NodeId Id { get; } = broker.Id;

        public string DataCenter { get; } = DataCenterOf(broker.Id, broker);

        public string Rack { get; } = RackOf(broker.Id, broker);

        public bool IsAway { get; } = isAway;

        public bool IsDemoted { get; } = broker.IsDemoted;

        /// <summary>True if the broker is not in the topic's leader data centre; true for all if the topic has none.</summary>
        public bool IsOutsideLeaderCenter { get; } = isOutsideLeaderCenter;

        public int Replicas { get; set; } = replicas;

        public int LeaderCount { get; set; } = leaderCount;
    }
}
