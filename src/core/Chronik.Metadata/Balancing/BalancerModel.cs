using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>
/// The cluster's placement while the balancer plans. Brokers, racks and topics are array positions, and totals stay up to date.
/// </summary>
/// <remarks>Partitions that are already moving count at their target, and do not move again.</remarks>
internal sealed class BalancerModel
{
    private const int ToleranceDivisor = 20; // Ignore differences below 1/20 of the average.

    private readonly string[] _topics;

    public BalancerModel(MetadataImage image, BalancerInput input)
    {
        NodeId[] ids =
        [
            .. image.Brokers.Keys.Concat(image.ReplicaCounts.Keys).Distinct().OrderBy(id => id.Value),
        ];
        string[] racks = [.. ids.Select(RackOf).Distinct()];
        string[] centers = [.. ids.Select(CenterOf).Distinct()];
        Brokers = [.. ids.Select((id, index) => new BalancerBroker(
            index, id, Array.IndexOf(racks, RackOf(id)), Array.IndexOf(centers, CenterOf(id)))
        {
            IsDraining = image.Brokers.GetValueOrDefault(id) is { IsDraining: true },
            IsDemoted = image.Brokers.GetValueOrDefault(id) is { IsDemoted: true },
            IsUnfit = input.Unfit.Contains(id),
            IsDead = image.Brokers.GetValueOrDefault(id) is not { IsLive: true } || input.Down.ContainsKey(id),
        })];
        ReplicasMax = input.MaxReplicasPerBroker;
        Dictionary<NodeId, int> indexOf = Brokers.ToDictionary(broker => broker.Id, broker => broker.Index);
        TopicImage[] topics = [.. image.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal)];
        _topics = [.. topics.Select(topic => topic.Name)];
        TopicReplicas = [.. topics.Select(_ => new int[ids.Length])];
        TopicTotals = [.. topics.Select(topic => topic.Partitions.Sum(partition => partition.Target.Length))];
        TopicLeaders = [.. topics.Select(_ => new int[ids.Length])];
        TransferableLeaders = [.. ids.Select(_ => new int[ids.Length])];
        for (int topic = 0; topic < topics.Length; topic++)
        {
            int leaderCenter = Array.IndexOf(centers, input.LeaderDataCenter(topics[topic]));
            int wantedFactor = ReplicationFactors.Wanted(image, topics[topic], input.Settings);
            for (int i = 0; i < topics[topic].Partitions.Length; i++)
            {
                PartitionImage current = topics[topic].Partitions[i];
                int[] replicas = [.. current.Target.Select(replica => indexOf[replica])];
                bool hasMajority = 2 * replicas.Count(replica => !Brokers[replica].IsDead) > replicas.Length;
                BalancerPartition partition = new(topic, i, replicas, current.IsMoving, hasMajority)
                {
                    LeaderCenter = leaderCenter,
                    WantedFactor = wantedFactor,
                    Weight = input.Weights.Of(new PartitionId(topics[topic].Id, i)),
                };
                IsMoving |= partition.IsMoving;
                Partitions.Add(partition);
                foreach (int broker in replicas) AddReplica(partition, broker);
                CountLeader(partition, +1);
            }
        }

        string RackOf(NodeId id) => Placement.RackOf(id, image.Brokers.GetValueOrDefault(id));
        string CenterOf(NodeId id) => Placement.DataCenterOf(id, image.Brokers.GetValueOrDefault(id));
    }

    public BalancerBroker[] Brokers { get; }

    public List<BalancerPartition> Partitions { get; } = [];

    /// <summary>Number of replicas by topic and broker.</summary>
    public int[][] TopicReplicas { get; }

    /// <summary>Number of preferred leaders by topic and broker.</summary>
    public int[][] TopicLeaders { get; }

    /// <summary>At [a][b]: the number of partitions whose preferred leader is broker a, and could be broker b instead.</summary>
    public int[][] TransferableLeaders { get; }

    /// <summary>Number of replicas by topic.</summary>
    public int[] TopicTotals { get; }

    public int ReplicasMax { get; }

    /// <summary>True if each partition may move only once, because the moves start at once.</summary>
    public bool MovesEachOnce { get; set; }

    /// <summary>True if any partition was already moving.</summary>
    public bool IsMoving { get; }

    /// <summary>Number of partitions with a change.</summary>
    public int ChangedCount { get; private set; }

    /// <summary>The sum of their <see cref="MoveWeights"/>.</summary>
    public double ChangedWeight { get; private set; }

    /// <summary>Returns the changed placements in the order of topics and partitions.</summary>
    public IReadOnlyList<BalancerMove> Moves() =>
    [
        .. Partitions
            .Where(partition => partition.Reason is not null && !partition.Replicas.AsSpan().SequenceEqual(partition.OriginalReplicas))
            .Select(partition => new BalancerMove(
                _topics[partition.Topic], partition.Index, Ids(partition.OriginalReplicas), Ids(LeaderCenterFirst(partition)),
                partition.Reason!)),
    ];

    /// <summary>Returns the replicas that are still on draining brokers.</summary>
    public IReadOnlyList<StuckReplica> FindStuckReplicas() =>
    [
        .. Partitions.Where(partition => !partition.IsMoving).SelectMany(partition => partition.Replicas
            .Where(broker => Brokers[broker].IsDraining)
            .Select(broker => new StuckReplica(_topics[partition.Topic], partition.Index, Brokers[broker].Id, partition.Replicas.Length))),
    ];

    public bool MayMove(BalancerPartition partition) => !partition.IsFixed && !(MovesEachOnce && partition.Reason is not null);

    public void Replace(BalancerPartition partition, int from, int to, string reason)
    {
        CountLeader(partition, -1);
        partition.Replicas[Array.IndexOf(partition.Replicas, from)] = to;
        Brokers[from].Partitions.Remove(partition);
        TopicReplicas[partition.Topic][from]--;
        AddReplica(partition, to);
        CountLeader(partition, +1);
        MarkChanged(partition, reason);
    }

    public void Add(BalancerPartition partition, int broker, string reason)
    {
        CountLeader(partition, -1);
        partition.Replicas = [.. partition.Replicas, broker];
        TopicTotals[partition.Topic]++;
        AddReplica(partition, broker);
        CountLeader(partition, +1);
        MarkChanged(partition, reason);
    }

    /// <summary>Makes a broker the preferred leader, by moving its replica to the front.</summary>
    public void SetPreferredLeader(BalancerPartition partition, int broker, string reason)
    {
        CountLeader(partition, -1);
        int index = Array.IndexOf(partition.Replicas, broker);
        Array.Copy(partition.Replicas, 0, partition.Replicas, 1, index);
        partition.Replicas[0] = broker;
        CountLeader(partition, +1);
        MarkChanged(partition, reason);
    }

    /// <summary>False if making this broker the preferred leader would take the leadership out of the topic's leader data centre.</summary>
    public bool MayPrefer(BalancerPartition partition, int broker) =>
        Brokers[partition.Replicas[0]].Center != partition.LeaderCenter || Brokers[broker].Center == partition.LeaderCenter;

    /// <summary>
    /// How badly a partition's replicas are spread. In order of weight: pairs in the same data centre, replicas outside the topic's leader
    /// data centre, and pairs in the same rack. With two brokers given, it is the penalty after a move between them.
    /// </summary>
    public long SpreadPenalty(BalancerPartition partition, int from = -1, int to = -1)
    {
        // The three counts are packed into one number, with the most important count in the highest bits.
        const int bitsPerCount = 20; // Enough for all pairs of 1,000 replicas.
        long penalty = 0;
        for (int i = 0; i < partition.Replicas.Length; i++)
        {
            BalancerBroker broker = BrokerOf(i);
            if (partition.LeaderCenter >= 0 && broker.Center != partition.LeaderCenter) penalty += 1L << bitsPerCount;
            for (int j = i + 1; j < partition.Replicas.Length; j++)
            {
                BalancerBroker other = BrokerOf(j);
                if (broker.Center == other.Center) penalty += 1L << (2 * bitsPerCount);
                if (broker.Rack == other.Rack) penalty++;
            }
        }

        return penalty;

        BalancerBroker BrokerOf(int i) => Brokers[partition.Replicas[i] == from ? to : partition.Replicas[i]];
    }

    /// <summary>The largest difference between two brokers' counts that the balancer ignores.</summary>
    public static int Tolerance(int total, int brokers) => Math.Max(1, total / Math.Max(1, brokers) / ToleranceDivisor);

    /// <summary>After the preferred leader, lists replicas in the topic's leader data centre first: they should lead next.</summary>
    private int[] LeaderCenterFirst(BalancerPartition partition) =>
        [partition.Replicas[0], .. partition.Replicas.Skip(1).OrderBy(replica => Brokers[replica].Center != partition.LeaderCenter)];

    private ImmutableArray<NodeId> Ids(int[] brokers) => [.. brokers.Select(broker => Brokers[broker].Id)];

    private void MarkChanged(BalancerPartition partition, string reason)
    {
        if (partition.Reason is not null) return;
        partition.Reason = reason;
        ChangedCount++;
        ChangedWeight += partition.Weight;
    }

    private void AddReplica(BalancerPartition partition, int broker)
    {
        Brokers[broker].Partitions.Add(partition);
        TopicReplicas[partition.Topic][broker]++;
    }

    /// <summary>Adds a partition to the counts of leaders (+1), or takes it out before its replicas change (-1).</summary>
    private void CountLeader(BalancerPartition partition, int delta)
    {
        int leader = partition.Replicas[0];
        Brokers[leader].Leaders += delta;
        TopicLeaders[partition.Topic][leader] += delta;
        if (partition.IsFixed) return;
        foreach (int broker in partition.Replicas)
            if (broker != leader && MayPrefer(partition, broker)) TransferableLeaders[leader][broker] += delta;
    }
}
