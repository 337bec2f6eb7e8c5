using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

internal sealed record BalancerInput
{
    /// <summary>The unreachable brokers, and for how long each was unreachable.</summary>
    public IReadOnlyDictionary<NodeId, TimeSpan> Down { get; init; } = ImmutableDictionary<NodeId, TimeSpan>.Empty;

    public IReadOnlySet<NodeId> Stopping { get; init; } = ImmutableHashSet<NodeId>.Empty;

    /// <summary>The data centre where a topic's leaders should be; empty for any.</summary>
    public Func<TopicImage, string> LeaderDataCenter { get; init; } =
        topic => topic.Configs.GetValueOrDefault(TopicConfigs.LeaderDataCenter, "");

    public int MaxReplicasPerBroker { get; init; } = int.MaxValue;

    /// <summary>Brokers that would follow badly, such as with a full disk. They get only replicas that no other broker can take.</summary>
    internal IReadOnlySet<NodeId> Unfit { get; init; } = ImmutableHashSet<NodeId>.Empty;

    /// <summary>The controller's settings, which may keep internal topics at fewer replicas.</summary>
    internal BrokerSettings Settings { get; init; } = new();

    internal MoveWeights Weights { get; init; } = MoveWeights.Unknown;
}

/// <summary>A change of a partition's replicas, or only of their order, which selects another preferred leader.</summary>
/// <param name="From">The current replicas, the preferred leader first.</param>
/// <param name="To">The new replicas, the preferred leader first.</param>
internal sealed record BalancerMove(
    string Topic, int Partition, ImmutableArray<NodeId> From, ImmutableArray<NodeId> To, string Reason)
{
    /// <summary>True if data must move; false if only the preferred leader changes.</summary>
    public bool MovesReplica => !From.ToHashSet().SetEquals(To);
}

/// <summary>A replica on a draining broker for which no other broker has room.</summary>
internal sealed record StuckReplica(string Topic, int Partition, NodeId Broker, int Factor);

internal enum BalancerScope
{
    /// <summary>Only replicas of dead, draining brokers. This repairs under-replicated partitions.</summary>
    Dead,

    /// <summary>Also replicas of other draining brokers, and those that a topic lacks for its replication factor.</summary>
    Draining,

    All,
}

/// <param name="Moves">At most one per partition. Leaves out partitions that are already moving.</param>
/// <param name="Stuck">Replicas that cannot leave their draining broker.</param>
internal sealed record BalancerPlan(IReadOnlyList<BalancerMove> Moves, IReadOnlyList<StuckReplica> Stuck);

/// <summary>
/// Plans moves so that all brokers hold about as many replicas, and lead about as many partitions. Pure: the same image and input give the
/// same plan.
/// </summary>
/// <remarks>
/// The goals, most important first. No step may harm an earlier goal.
/// 1. Draining brokers hold no replicas, and topics have the replicas that <see cref="ReplicationFactors.Wanted"/> names.
/// 2. A partition's replicas are in as many data centres as possible, and in as many racks. If they do not divide evenly,
///    the topic's leader data centre gets an extra replica first.
/// 3. Brokers hold the same number of replicas, in total and of each topic.
/// 4. Preferred leaders are in the topic's leader data centre.
/// 5. Brokers are preferred leaders of the same number of partitions, in total and of each topic.
///
/// A broker without a rack or data centre counts as being alone in one.
/// Each step that evens out counts reduces the sum of their squares, so repeated steps always end.
/// The balancer ignores differences of 1, or of less than 5 % of the average. It neither empties nor fills unreachable brokers. If a
/// broker is lost for good, an operator removes it, which drains it. Only goal 1 may give a replica to an unfit broker.
/// </remarks>
internal static class Balancer
{
    /// <summary>A broker may be down for this long before the balancer works without it, so that a restart moves nothing.</summary>
    public static readonly TimeSpan DownGrace = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Returns the reason, as a text for operators, why only replicas of dead, draining brokers may move at the moment. Null if all may
    /// move.
    /// </summary>
    public static string? WhyPaused(MetadataImage image, BalancerInput input)
    {
        foreach ((NodeId node, TimeSpan time) in input.Down.OrderBy(down => down.Key.Value))
        {
            if (time >= DownGrace || !image.Brokers.TryGetValue(node, out BrokerImage? broker) || broker.IsDraining) continue;
            return $"broker {node} has been down for {(long)time.TotalSeconds} s: " +
                   $"others are balanced without it after {(long)DownGrace.TotalMinutes} minutes, or when it is removed";
        }

        foreach (NodeId node in input.Stopping.OrderBy(node => node.Value))
            if (image.Brokers.ContainsKey(node)) return $"broker {node} is stopping";
        int count = 0;
        string? first = null;
        foreach (TopicImage topic in image.Topics.Values)
        {
            for (int i = 0; i < topic.Partitions.Length; i++)
            {
                if (OutOfSync(image, input, topic.Partitions[i]) is not { } missing) continue;
                count++;
                string name = $"{topic.Name}-{i} without broker {missing}";
                if (first is null || string.CompareOrdinal(name, first) < 0) first = name;
            }
        }

        return count == 0 ? null : $"{count} partition(s) are under-replicated, such as {first}";
    }

    /// <summary>
    /// Returns the current moves that can never finish, because a target broker is lost: it is dead and drains, or has been down for longer
    /// than <see cref="DownGrace"/>. The caller should cancel them to make room for others.
    /// </summary>
    public static IReadOnlyList<(string Topic, int Partition)> Hopeless(MetadataImage image, BalancerInput input)
    {
        List<(string Topic, int Partition)> moves = [];
        foreach (TopicImage topic in image.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            for (int i = 0; i < topic.Partitions.Length; i++)
            {
                PartitionImage partition = topic.Partitions[i];
                if (partition.Adding.Any(node => partition.Target.Contains(node) && IsGone(node))) moves.Add((topic.Name, i));
            }
        }

        return moves;

        bool IsGone(NodeId node)
        {
            bool isDown = input.Down.TryGetValue(node, out TimeSpan time);
            if (!image.Brokers.TryGetValue(node, out BrokerImage? broker)) return true;
            if (isDown && time >= DownGrace) return true;
            return broker.IsDraining && (isDown || !broker.IsLive);
        }
    }

    public static BalancerPlan Plan(MetadataImage image, BalancerInput input)
    {
        BalancerModel model = new(image, input);
        BalancerSteps steps = new(model);
        bool more = true;
        while (more) more = steps.Evacuate(onlyDead: false) || steps.AddMissingReplicas() || steps.SpreadRacks() || steps.SpreadReplicas();

        steps.MoveLeadersOffDraining();
        more = true;
        while (more) more = steps.PreferLeaderInDataCenter() || steps.SpreadLeaders();

        return new BalancerPlan(model.Moves(), model.FindStuckReplicas());
    }

    /// <summary>
    /// Returns the first moves of the plan. Leaders are balanced only after all replicas have moved, because a move may change the
    /// preferred leader.
    /// </summary>
    /// <param name="moves">Maximum number of partitions whose replicas move. Several that are known to be small count as one.</param>
    /// <param name="leaders">Maximum number of partitions that get another preferred leader.</param>
    public static IReadOnlyList<BalancerMove> Next(
        MetadataImage image, BalancerInput input, BalancerScope scope, int moves, int leaders)
    {
        BalancerModel model = new(image, input) { MovesEachOnce = true };
        BalancerSteps steps = new(model);
        bool more = true;
        while (more && model.ChangedWeight < moves)
        {
            more = steps.Evacuate(onlyDead: true)
                || (scope >= BalancerScope.Draining && (steps.Evacuate(onlyDead: false) || steps.AddMissingReplicas()))
                || (scope == BalancerScope.All && (steps.SpreadRacks() || steps.SpreadReplicas()));
        }

        // With a limit of 0 moves, the loop has not run, so replicas may still need to move.
        bool areReplicasSettled = model.ChangedCount == 0 && moves != 0 && !model.IsMoving;
        if (!areReplicasSettled || scope == BalancerScope.Dead) return model.Moves();
        steps.MoveLeadersOffDraining();
        model.MovesEachOnce = false;
        more = scope == BalancerScope.All;
        while (more && model.ChangedCount < leaders) more = steps.PreferLeaderInDataCenter() || steps.SpreadLeaders();

        return model.Moves();
    }

    /// <summary>
    /// Returns a replica that is out of sync and worth waiting for: the partition is not moving to it, and its broker neither drains nor
    /// has been down for long. Null if there is none.
    /// </summary>
    private static NodeId? OutOfSync(MetadataImage image, BalancerInput input, PartitionImage partition)
    {
        foreach (NodeId replica in partition.Replicas)
        {
            if (partition.Isr.Contains(replica) || partition.Adding.Contains(replica)) continue;
            bool isLeaving = image.Brokers.TryGetValue(replica, out BrokerImage? broker) && broker.IsDraining;
            bool isLongDown = input.Down.TryGetValue(replica, out TimeSpan time) && time >= DownGrace;
            if (!isLeaving && !isLongDown) return replica;
        }

        return null;
    }
}
