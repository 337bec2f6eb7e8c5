namespace Chronik.Metadata;

/// <summary>The steps of the balancer. Each makes the best change of its kind, and returns false if there is none.</summary>
/// <remarks>
/// Steps change only the model. A leader here is the preferred leader, <c>Replicas[0]</c>. An open broker is live and does not drain. A
/// fixed partition is already moving, or lacks a live majority. The spread penalty grows when replicas share a data centre or a rack.
/// Evening out leaders needs a difference of at least 2, because with 1 the two brokers would only swap their counts.
/// </remarks>
internal sealed class BalancerSteps(BalancerModel model)
{
    // For each kind of step, the index of the partition at which its search continues. Earlier partitions need no such step.
    private int _nextOfDead;
    private int _nextOfDraining;
    private int _nextOfFactors;
    private int _nextOfRacks;
    private int _nextOfDataCenters;

    /// <summary>Moves one replica off a draining broker.</summary>
    /// <param name="onlyDead">True to use only dead brokers. This repairs under-replicated partitions.</param>
    public bool Evacuate(bool onlyDead)
    {
        ref int next = ref onlyDead ? ref _nextOfDead : ref _nextOfDraining;
        for (; next < model.Partitions.Count; next++)
        {
            BalancerPartition partition = model.Partitions[next];
            if (!model.MayMove(partition)) continue;
            foreach (int from in partition.Replicas)
            {
                BalancerBroker broker = model.Brokers[from];
                if (!broker.IsDraining || (onlyDead && !broker.IsDead) || BestTarget(partition, from) is not { } to) continue;
                model.Replace(partition, from, to.Index, broker.IsDead ? $"broker {broker.Id} is gone" : $"broker {broker.Id} drains");
                return true;
            }
        }

        return false;
    }

    /// <summary>Adds the replicas that a partition lacks for its wanted factor, as far as there are brokers.</summary>
    public bool AddMissingReplicas()
    {
        const string Reason = "replication factor";
        for (; _nextOfFactors < model.Partitions.Count; _nextOfFactors++)
        {
            BalancerPartition partition = model.Partitions[_nextOfFactors];
            if (partition.Replicas.Length >= partition.WantedFactor || !model.MayMove(partition)) continue;
            int factor = Math.Min(partition.WantedFactor, partition.Replicas.Length + PossibleTargets(partition).Count());
            if (factor <= partition.Replicas.Length) continue;
            while (partition.Replicas.Length < factor)
            {
                // Add the replica to the emptiest broker. Then move it if another broker spreads the partition better.
                BalancerBroker emptiest = PossibleTargets(partition).MinBy(broker => (broker.IsUnfit, broker.Partitions.Count))!;
                model.Add(partition, emptiest.Index, Reason);
                if (BestTarget(partition, emptiest.Index) is not { IsUnfit: false } other) continue;
                if (model.SpreadPenalty(partition, emptiest.Index, other.Index) < model.SpreadPenalty(partition))
                    model.Replace(partition, emptiest.Index, other.Index, Reason);
            }

            return true;
        }

        return false;
    }

    /// <summary>Moves a replica to a data centre or rack that spreads its partition better.</summary>
    public bool SpreadRacks()
    {
        for (; _nextOfRacks < model.Partitions.Count; _nextOfRacks++)
        {
            BalancerPartition partition = model.Partitions[_nextOfRacks];
            long penalty = model.MayMove(partition) ? model.SpreadPenalty(partition) : 0;
            if (penalty == 0) continue;
            (int From, BalancerBroker To, long SpreadPenalty)? best = null;
            // Try the last replicas first, so that the leader stays if possible.
            foreach (int from in partition.Replicas.Where(replica => model.Brokers[replica].AcceptsReplicas).Reverse())
            {
                if (BestTarget(partition, from) is not { IsUnfit: false } to) continue;
                long after = model.SpreadPenalty(partition, from, to.Index);
                if (after < (best?.SpreadPenalty ?? penalty)) best = (from, to, after);
            }

            if (best is not { } found) continue;
            model.Replace(partition, found.From, found.To.Index, "racks");
            return true;
        }

        return false;
    }

    /// <summary>
    /// Moves a replica from a broker with more replicas to one with fewer. Takes the pair of brokers with the largest difference that a
    /// move can reduce. If the totals are even but a topic is not, it moves replicas of that topic as long as the totals stay even.
    /// </summary>
    public bool SpreadReplicas()
    {
        BalancerBroker[] open = [.. model.Brokers.Where(broker => broker.AcceptsReplicas)];
        int tolerance = BalancerModel.Tolerance(model.Partitions.Sum(partition => partition.Replicas.Length), open.Length);
        IEnumerable<(BalancerBroker, BalancerBroker)> pairs =
            from source in open
            from target in open
            where !target.IsUnfit
            where source.Partitions.Count > target.Partitions.Count && target.Partitions.Count < model.ReplicasMax
            orderby source.Partitions.Count - target.Partitions.Count descending, source.Index, target.Index
            select (source, target);
        foreach ((BalancerBroker source, BalancerBroker target) in pairs)
        {
            bool isUneven = source.Partitions.Count - target.Partitions.Count > tolerance;
            BalancerPartition? best = null;
            MoveRank bestRank = default;
            foreach (BalancerPartition partition in source.Partitions)
            {
                int[] topicReplicas = model.TopicReplicas[partition.Topic];
                int difference = topicReplicas[source.Index] - topicReplicas[target.Index];
                if (!isUneven && difference <= BalancerModel.Tolerance(model.TopicTotals[partition.Topic], open.Length)) continue;
                if (!model.MayMove(partition) || partition.Holds(target.Index)) continue;
                if (model.SpreadPenalty(partition, source.Index, target.Index) > model.SpreadPenalty(partition)) continue;

                bool leads = partition.Replicas[0] == source.Index;
                if (leads && target.IsDemoted) continue;
                bool helpsLeaders = leads && source.Leaders - target.Leaders >= 2;
                double topicImbalance = (double)difference / model.TopicTotals[partition.Topic];
                bool harmsLeaders = leads && !helpsLeaders;
                MoveRank rank = new(harmsLeaders, topicImbalance, helpsLeaders, partition.Topic, partition.Index);
                if (best is not null && !rank.IsBetterThan(bestRank)) continue;
                best = partition;
                bestRank = rank;
            }

            if (best is null) continue;
            model.Replace(best, source.Index, target.Index, "replicas");
            return true;
        }

        return false;
    }

    /// <summary>Selects other preferred leaders for partitions on draining brokers, also if their replicas cannot move.</summary>
    public void MoveLeadersOffDraining()
    {
        foreach (BalancerPartition partition in model.Partitions)
        {
            BalancerBroker leader = model.Brokers[partition.Replicas[0]];
            if (partition.IsFixed || !leader.IsDraining) continue;
            BalancerBroker? other = partition.Replicas.Select(replica => model.Brokers[replica]).Where(broker => broker.AcceptsReplicas)
                .OrderBy(broker => broker.IsDemoted).ThenBy(broker => broker.Center != partition.LeaderCenter)
                .ThenBy(broker => broker.Leaders).ThenBy(broker => broker.Index).FirstOrDefault();
            if (other is not null) model.SetPreferredLeader(partition, other.Index, $"broker {leader.Id} drains");
        }
    }

    /// <summary>Selects a preferred leader in the topic's leader data centre.</summary>
    public bool PreferLeaderInDataCenter()
    {
        for (; _nextOfDataCenters < model.Partitions.Count; _nextOfDataCenters++)
        {
            BalancerPartition partition = model.Partitions[_nextOfDataCenters];
            if (partition.IsFixed || partition.LeaderCenter < 0) continue;
            if (model.Brokers[partition.Replicas[0]].Center == partition.LeaderCenter) continue;
            BalancerBroker? other = partition.Replicas.Select(replica => model.Brokers[replica])
                .Where(broker => broker.AcceptsReplicas && !broker.IsDemoted && broker.Center == partition.LeaderCenter)
                .OrderBy(broker => broker.Leaders).ThenBy(broker => broker.Index).FirstOrDefault();
            if (other is null) continue;
            model.SetPreferredLeader(partition, other.Index, "data centre");
            return true;
        }

        return false;
    }

    /// <summary>
    /// Evens out preferred leaders along a path from a broker with too many to one with too few. On the path A, B, C, broker A gives a
    /// leadership to B, and B gives another to C. So A and C need not share a partition.
    /// </summary>
    public bool SpreadLeaders()
    {
        BalancerBroker[] open = [.. model.Brokers.Where(broker => broker.AcceptsReplicas)];
        foreach (BalancerBroker source in open.OrderByDescending(broker => broker.Leaders).ThenBy(broker => broker.Index))
        {
            if (PathFrom(source) is not { } path) continue;

            // Start at the end of the path, so that no broker on it has one more leader for a while.
            for (int i = path.Count - 2; i >= 0; i--)
                model.SetPreferredLeader(PartitionToTransfer(path[i], path[i + 1]), path[i + 1], "leaders");
            return true;
        }

        return SpreadLeadersOfTopics();
    }

    private bool SpreadLeadersOfTopics()
    {
        foreach (BalancerPartition partition in model.Partitions)
        {
            if (partition.IsFixed || !model.Brokers[partition.Replicas[0]].AcceptsReplicas) continue;
            int from = partition.Replicas[0];
            int[] leaders = model.TopicLeaders[partition.Topic];
            foreach (int to in partition.Replicas)
            {
                if (!model.Brokers[to].AcceptsReplicas || model.Brokers[to].IsDemoted || !model.MayPrefer(partition, to)) continue;
                if (model.Brokers[from].Leaders <= model.Brokers[to].Leaders || leaders[from] - leaders[to] < 2) continue;
                model.SetPreferredLeader(partition, to, "leaders");
                return true;
            }
        }

        return false;
    }

    /// <summary>The path from a broker to one that is preferred leader of at least 2 partitions fewer; null if there is none.</summary>
    private List<int>? PathFrom(BalancerBroker source)
    {
        // A breadth-first search. For each broker, this holds the broker from which it was reached; -1 until then.
        int[] previous = new int[model.Brokers.Length];
        Array.Fill(previous, -1);
        previous[source.Index] = source.Index;
        Queue<int> queue = new([source.Index]);
        BalancerBroker? best = null;
        while (queue.TryDequeue(out int index))
        {
            foreach (BalancerBroker next in model.Brokers)
            {
                if (previous[next.Index] >= 0 || !next.AcceptsReplicas || model.TransferableLeaders[index][next.Index] == 0) continue;
                if (next.IsDemoted) continue;
                previous[next.Index] = index;
                queue.Enqueue(next.Index);
                if (source.Leaders - next.Leaders >= 2 && next.Leaders < (best?.Leaders ?? int.MaxValue)) best = next;
            }
        }

        if (best is null) return null;
        List<int> path = [best.Index];
        while (path[^1] != source.Index) path.Add(previous[path[^1]]);
        path.Reverse();
        return path;
    }

    /// <summary>A partition whose preference can pass from one broker to the other. Chooses the topic where it evens out most.</summary>
    private BalancerPartition PartitionToTransfer(int from, int to) => model.Brokers[from].Partitions
        .Where(partition => !partition.IsFixed && partition.Replicas[0] == from && partition.Holds(to) && model.MayPrefer(partition, to))
        .OrderByDescending(partition => model.TopicLeaders[partition.Topic][from] - model.TopicLeaders[partition.Topic][to])
        .ThenBy(partition => partition.Topic).ThenBy(partition => partition.Index)
        .First();

    private IEnumerable<BalancerBroker> PossibleTargets(BalancerPartition partition) =>
        model.Brokers.Where(
            broker => broker.AcceptsReplicas && broker.Partitions.Count < model.ReplicasMax && !partition.Holds(broker.Index));

    /// <summary>The best broker to take a partition's replica from another broker; null if there is none.</summary>
    private BalancerBroker? BestTarget(BalancerPartition partition, int from) => PossibleTargets(partition)
        .OrderBy(broker => broker.IsUnfit)
        .ThenBy(broker => model.SpreadPenalty(partition, from, broker.Index))
        .ThenBy(broker => broker.IsDemoted && partition.Replicas[0] == from)
        .ThenBy(broker => broker.Partitions.Count)
        .ThenBy(broker => model.TopicReplicas[partition.Topic][broker.Index])
        .ThenBy(broker => broker.Index)
        .FirstOrDefault();

    /// <summary>How good it is to move a partition's replica. The criteria are in order of weight; the last two only break ties.</summary>
    /// <param name="TopicImbalance">How many more replicas of the topic the source has than the target, as a fraction of all.</param>
    private readonly record struct MoveRank(bool HarmsLeaders, double TopicImbalance, bool HelpsLeaders, int Topic, int Partition)
    {
        public bool IsBetterThan(MoveRank other)
        {
            if (HarmsLeaders != other.HarmsLeaders) return !HarmsLeaders;
            if (TopicImbalance != other.TopicImbalance) return TopicImbalance > other.TopicImbalance;
            if (HelpsLeaders != other.HelpsLeaders) return HelpsLeaders;
            return Topic != other.Topic ? Topic < other.Topic : Partition < other.Partition;
        }
    }
}
