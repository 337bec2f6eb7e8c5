using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Chooses the brokers of new partitions, or checks those that the client has chosen.</summary>
internal static class NewPartitions
{
    public static Refusal? Choose(
        Draft draft, NewTopic topic, ImmutableSortedDictionary<string, string> configs, out ImmutableArray<PartitionImage> partitions)
    {
        partitions = [];
        if (topic.PartitionCount is 0 or < -1)
        {
            string message = $"Number of partitions must be larger than 0, or -1 for num.partitions; it is {topic.PartitionCount}.";
            return new(KafkaError.InvalidPartitions, message);
        }

        if (topic.ReplicationFactor is 0 or < -1)
        {
            string message = "Replication factor must be larger than 0, or -1 for default.replication.factor; " +
                             $"it is {topic.ReplicationFactor}.";
            return new(KafkaError.InvalidReplicationFactor, message);
        }

        int count = topic.PartitionCount > 0 ? topic.PartitionCount : BrokerDefault(draft, "num.partitions");
        int factor = topic.ReplicationFactor > 0 ? topic.ReplicationFactor : BrokerDefault(draft, "default.replication.factor");
        return Choose(draft, count, factor, configs, out partitions);
    }

    public static Refusal? FromAssignments(Draft draft, NewTopic topic, out ImmutableArray<PartitionImage> partitions)
    {
        partitions = [];
        if (topic.PartitionCount != -1 || topic.ReplicationFactor != -1)
        {
            string message = "Number of partitions and replication factor must be -1 when partitions are assigned; " +
                             $"they are {topic.PartitionCount} and {topic.ReplicationFactor}.";
            return new(KafkaError.InvalidRequest, message);
        }

        PartitionAssignment[] assignments = [.. topic.Assignments.OrderBy(assignment => assignment.Partition)];
        for (int i = 0; i < assignments.Length; i++)
        {
            if (assignments[i].Partition == i) continue;
            return new(KafkaError.InvalidReplicaAssignment, $"Assigned partitions must be 0 to {assignments.Length - 1}, each once.");
        }

        int factor = assignments[0].Replicas.Count;
        foreach (PartitionAssignment assignment in assignments)
        {
            if (RefuseReplicas(draft, assignment.Replicas, factor) is { } reason)
                return new(KafkaError.InvalidReplicaAssignment, $"Partition {assignment.Partition}: {reason}");
        }

        partitions = [.. assignments.Select(assignment => Placement.PartitionOn(draft.Image, [.. assignment.Replicas]))];
        return null;
    }

    /// <summary>
    /// Places new partitions on registered brokers. Each replica needs its own broker, and a majority must be live.
    /// </summary>
    public static Refusal? Choose(
        Draft draft, int count, int factor, ImmutableSortedDictionary<string, string> configs,
        out ImmutableArray<PartitionImage> partitions)
    {
        partitions = [];
        int registered = draft.Image.Brokers.Count;
        int notDraining = ReplicationFactors.UsableBrokers(draft.Image);
        int live = draft.Image.Brokers.Values.Count(broker => broker.IsOpen); // Open means live and not draining.
        int majority = (factor / 2) + 1;
        string? reason = null;
        if (factor > notDraining)
        {
            reason = $"only {notDraining} broker(s) are registered";
            if (notDraining < registered) reason += $" that do not drain, of {registered} (draining: {registered - notDraining})";
        }
        else if (live < majority)
        {
            reason = $"only {live} broker(s) are live of {registered} that are registered, and a leader needs {majority} live replicas";
        }

        if (reason is not null)
        {
            string message = $"Unable to replicate the partition {factor} time(s): the replication factor of {factor} cannot be reached " +
                             $"because {reason}.";
            return new(KafkaError.InvalidReplicationFactor, message);
        }

        Refusal? refusal = RefuseCount(draft, count, factor);
        if (refusal is not null) return refusal;
        DecisionContext context = draft.Context;
        string leaderCenter = configs.GetValueOrDefault(TopicConfigs.LeaderDataCenter)
            ?? BrokerConfigs.Value(draft.Image, context.Self, context.Settings, TopicConfigs.LeaderDataCenter);
        partitions = Placement.Choose(draft.Image, count, factor, leaderCenter, draft.IsAway);
        return null;
    }

    public static Refusal? FromAssignments(
        Draft draft,
        TopicImage topic,
        int count,
        IReadOnlyList<IReadOnlyList<NodeId>> assignments,
        out ImmutableArray<PartitionImage> partitions)
    {
        partitions = [];
        if (assignments.Count != count)
            return new(KafkaError.InvalidReplicaAssignment, $"{count} partition(s) are added, but {assignments.Count} are assigned.");
        for (int i = 0; i < count; i++)
        {
            if (RefuseReplicas(draft, assignments[i], topic.ReplicationFactor) is { } reason)
                return new(KafkaError.InvalidReplicaAssignment, $"Partition {topic.Partitions.Length + i}: {reason}");
        }

        partitions = [.. assignments.Select(replicas => Placement.PartitionOn(draft.Image, [.. replicas]))];
        return null;
    }

    public static Refusal? RefuseLoad(Draft draft, ImmutableArray<PartitionImage> partitions)
    {
        int limit = draft.Context.Settings.MaxPartitionsPerBroker;
        foreach (IGrouping<NodeId, NodeId> added in partitions.SelectMany(partition => partition.Replicas).GroupBy(replica => replica))
        {
            int load = draft.Image.ReplicaCounts.GetValueOrDefault(added.Key) + added.Count();
            if (load <= limit) continue;
            string message = $"Broker {added.Key} would hold {load} partitions; " +
                             $"the limit is {limit} ({BrokerSettings.MaxPartitionsPerBrokerKey}).";
            return new(KafkaError.PolicyViolation, message);
        }

        return null;
    }

    /// <summary>Why a partition cannot have these replicas; null if it can.</summary>
    private static string? RefuseReplicas(Draft draft, IReadOnlyList<NodeId> replicas, int factor)
    {
        if (replicas.Count == 0) return "the assignment has no replicas.";
        if (replicas.Count != factor) return $"the assignment has {replicas.Count} replica(s), the topic's other partitions have {factor}.";
        if (replicas.Distinct().Count() != replicas.Count) return "the assignment names a broker twice.";
        foreach (NodeId replica in replicas)
            if (!draft.Image.Brokers.ContainsKey(replica)) return $"the assignment names broker {replica}, which is not registered.";
        return replicas.Any(replica => draft.Image.Brokers[replica].IsLive) ? null : "none of the assignment's brokers is live.";
    }

    /// <summary>
    /// Refuses partitions that would exceed the limit per broker even if they were spread evenly. Checked before they are placed.
    /// </summary>
    private static Refusal? RefuseCount(Draft draft, int count, int factor)
    {
        long limit = draft.Context.Settings.MaxPartitionsPerBroker;
        int notDraining = ReplicationFactors.UsableBrokers(draft.Image);
        if ((long)count * factor <= limit * notDraining) return null;
        string message = $"{count} partition(s) with {factor} replica(s) each are more than {notDraining} broker(s) may hold: " +
                         $"the limit is {limit} for each ({BrokerSettings.MaxPartitionsPerBrokerKey}).";
        return new(KafkaError.PolicyViolation, message);
    }

    private static int BrokerDefault(Draft draft, string key) =>
        BrokerConfigs.IntValue(draft.Image, draft.Context.Self, draft.Context.Settings, key);
}
