using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>
/// Moves partitions to other brokers: first adds the new replicas, and removes the old ones when the new ones have caught up.
/// </summary>
/// <remarks>
/// During a move, a partition's Replicas are the old and the new ones together. Origin is Replicas without Adding, and Target is Replicas
/// without Removing. A move from [1, 2] to [2, 3] has Replicas [2, 3, 1], Adding [3] and Removing [1].
/// </remarks>
internal static class ReassignmentCommands
{
    public static IEnumerable<ItemResult> Alter(Draft draft, AlterReassignments alter)
    {
        HashSet<(string, int)> duplicates = Duplicates.Of(alter.Items.Select(item => (item.Topic, item.Partition)));
        foreach (Reassignment item in alter.Items)
        {
            if (duplicates.Contains((item.Topic, item.Partition)))
                yield return new ItemResult(KafkaError.InvalidRequest, $"{item.Topic}-{item.Partition} appears more than once.");
            else yield return AlterOne(draft, item, alter);
        }
    }

    public static ItemResult Complete(Draft draft, CompleteReassignment complete)
    {
        if (!draft.Image.TopicsById.TryGetValue(complete.Topic, out TopicImage? topic)
            || (uint)complete.Partition >= (uint)topic.Partitions.Length)
            return new ItemResult(KafkaError.UnknownTopicOrPartition, $"There is no partition {complete.Topic}-{complete.Partition}.");
        PartitionImage current = topic.Partitions[complete.Partition];
        if (!current.IsMoving) return new ItemResult(KafkaError.None, null); // The leader has repeated its report.
        if (complete.Epoch.Value < current.IsrEpoch.Value)
        {
            string message = $"{topic.Name}-{complete.Partition}: epoch {complete.Epoch} is old, the current one is {current.IsrEpoch}.";
            return new ItemResult(KafkaError.FencedLeaderEpoch, message);
        }

        // The report may belong to an earlier move to the same brokers, which are not all voters yet.
        if (complete.Move is { } move && move != current.Move)
        {
            string message = $"{topic.Name}-{complete.Partition}: move {move} was replaced by move {current.Move}.";
            return new ItemResult(KafkaError.InvalidRequest, message);
        }

        ImmutableArray<NodeId> target = current.Target;
        if (target.Length != complete.Voters.Count || !target.All(complete.Voters.Contains))
        {
            string message = $"{topic.Name}-{complete.Partition} is to be on {string.Join(", ", target)}, " +
                             $"not on {string.Join(", ", complete.Voters)}.";
            return new ItemResult(KafkaError.InvalidRequest, message);
        }

        PartitionImage completed = current with
        {
            Replicas = target,
            Directories = [.. target.Select(node => current.Directories[current.Replicas.IndexOf(node)])],
            Adding = [],
            Removing = [],
        };
        draft.Add(completed.ToRecord(topic.Id, complete.Partition));
        return new ItemResult(KafkaError.None, null);
    }

    private static ItemResult AlterOne(Draft draft, Reassignment item, AlterReassignments alter)
    {
        if (item.Topic == TopicNames.ClusterMetadata)
        {
            string message = $"The replicas of {item.Topic} cannot be assigned: the controller chooses them among the brokers.";
            return new ItemResult(KafkaError.InvalidRequest, message);
        }

        if (!draft.Image.Topics.TryGetValue(item.Topic, out TopicImage? topic))
            return new ItemResult(KafkaError.UnknownTopicOrPartition, $"Topic '{item.Topic}' does not exist.");
        if ((uint)item.Partition >= (uint)topic.Partitions.Length)
        {
            string message = $"Topic '{item.Topic}' has the partitions 0 to {topic.Partitions.Length - 1}, not {item.Partition}.";
            return new ItemResult(KafkaError.UnknownTopicOrPartition, message);
        }

        int factor = topic.Partitions[item.Partition].Target.Length;
        int wanted = ReplicationFactors.Wanted(draft.Image, topic, draft.Context.Settings);
        int maxFactor = Math.Max(factor, Math.Min(wanted, ReplicationFactors.UsableBrokers(draft.Image)));
        // The balancer may have planned this move before an operator lowered the replication factor, or drained a broker.
        if (alter.IsFromBalancer && item.Target?.Count > maxFactor)
            return new ItemResult(KafkaError.InvalidReplicationFactor, $"The replication factor of {item.Topic} has just been lowered.");
        ItemResult result = Move(draft, topic, item, alter.AllowFactorChange);
        // The balancer must not add back a replica that this move removes on purpose.
        if (result.Error == KafkaError.None && item.Target?.Count < factor) ReplicationFactors.StopGrowth(draft, topic.Id);
        if (result.Error == KafkaError.None && item.Target?.Count > factor)
            ReplicationFactors.NoteAddedReplica(draft, topic.Id, item.Target.Count, alter.IsFromBalancer);
        return result;
    }

    /// <summary>Starts, replaces or cancels the move of a partition that exists.</summary>
    public static ItemResult Move(Draft draft, TopicImage topic, Reassignment item, bool allowFactorChange)
    {
        PartitionImage current = topic.Partitions[item.Partition];
        if (item.Target is null && !current.IsMoving)
            return new ItemResult(KafkaError.NoReassignmentInProgress, $"{item.Topic}-{item.Partition} is not being moved.");
        ImmutableArray<NodeId> target = item.Target is null ? current.Origin : [.. item.Target];
        Refusal? refusal = null;
        if (item.Target is not null) // A cancelled move needs no check: it only returns to the old replicas.
        {
            refusal = RefuseTarget(draft, current, target, allowFactorChange) ?? RefuseWithoutMajority(draft, target);
            if (!current.IsMoving) refusal ??= RefuseWithoutMajority(draft, current.Replicas); // The old replicas commit the move.
        }

        if (refusal is not null) return refusal.ToResult();

        PartitionImage next = Towards(draft.Image, current, target);
        if (current.IsMoving && !next.IsMoving)
        {
            // This would cancel a move that only removes replicas. The leader would then see no move, and would not bring back replicas
            // that have already left the Raft group.
            string removing = string.Join(", ", current.Removing);
            string message = $"{item.Topic}-{item.Partition} is moving away from {removing}, and some of these replicas may be gone: " +
                             "wait until the move is complete, or move the partition to other brokers.";
            return new ItemResult(KafkaError.InvalidRequest, message);
        }

        if (!IsSame(current, next)) draft.Add(next.ToRecord(topic.Id, item.Partition));
        return new ItemResult(KafkaError.None, null);
    }

    /// <summary>
    /// Moves a partition towards other brokers. <see cref="PartitionImage.Origin"/> stays the placement before the first move until a move
    /// is complete, so a move that replaces another can still be cancelled as a whole. Replicas that the earlier move was adding may be in
    /// use, so they are removed in the normal way.
    /// </summary>
    private static PartitionImage Towards(MetadataImage image, PartitionImage current, ImmutableArray<NodeId> target)
    {
        ImmutableArray<NodeId> replicas = [.. target.Union(current.Replicas)];
        return current with
        {
            Replicas = replicas,
            Directories = [.. replicas.Select(DirectoryOf)],
            Adding = replicas.RemoveRange(current.Origin),
            Removing = replicas.RemoveRange(target),
        };

        Guid DirectoryOf(NodeId replica)
        {
            int at = current.Replicas.IndexOf(replica);
            return at >= 0 ? current.Directories[at] : image.Brokers[replica].Directory;
        }
    }

    private static bool IsSame(PartitionImage a, PartitionImage b) =>
        a.Replicas.SequenceEqual(b.Replicas) && a.Adding.SequenceEqual(b.Adding) && a.Removing.SequenceEqual(b.Removing);

    /// <summary>Checks the brokers that the command names.</summary>
    private static Refusal? RefuseTarget(Draft draft, PartitionImage current, ImmutableArray<NodeId> target, bool allowFactorChange)
    {
        if (target.IsEmpty) return Invalid("The list of replicas is empty.");
        foreach (NodeId node in target)
        {
            if (!node.IsSome) return Invalid($"{node} is not a broker id.");
            if (!draft.Image.Brokers.ContainsKey(node)) return Invalid($"Broker {node} is not registered.");
        }

        HashSet<NodeId> duplicates = Duplicates.Of(target);
        if (duplicates.Count > 0) return Invalid($"Broker {duplicates.First()} is named more than once.");
        if (!allowFactorChange && target.Length != current.Target.Length)
        {
            string message = $"The partition has {current.Target.Length} replica(s); {target.Length} would change its replication " +
                             "factor, which this request does not allow.";
            return new(KafkaError.InvalidReplicationFactor, message);
        }

        int limit = draft.Context.Settings.MaxPartitionsPerBroker;
        foreach (NodeId node in target)
        {
            int load = draft.Image.ReplicaCounts.GetValueOrDefault(node) + 1;
            if (current.Replicas.Contains(node) || load <= limit) continue;
            string message = $"Broker {node} would hold {load} partitions; the limit is {limit} " +
                             $"({BrokerSettings.MaxPartitionsPerBrokerKey}).";
            return new(KafkaError.PolicyViolation, message);
        }

        return null;
    }

    /// <summary>
    /// Refuses a move that would cost the partition its majority. New replicas catch up before old ones are removed, so nothing else can be
    /// lost.
    /// </summary>
    private static Refusal? RefuseWithoutMajority(Draft draft, ImmutableArray<NodeId> target)
    {
        int live = target.Count(node => draft.Image.Brokers.TryGetValue(node, out BrokerImage? broker) && broker.IsLive);
        int needed = (target.Length / 2) + 1;
        if (live >= needed) return null;
        return Invalid(
            $"Of the brokers {string.Join(", ", target)} only {live} are live; "
            + $"the partition needs a majority, {needed} of them.");
    }

    private static Refusal Invalid(string message) => new(KafkaError.InvalidReplicaAssignment, message);
}
