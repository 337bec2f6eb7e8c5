using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>
/// Changes the replication factor of topics. Removing a replica copies nothing, so those moves all begin at once. New replicas are left to
/// the balancer, which limits how many it adds at once.
/// </summary>
internal static class FactorCommands
{
    private static readonly string TooFew = $" With fewer than {ReplicationFactors.Safe} replicas, the loss of one node stops a partition.";

    public static ItemResult Change(Draft draft, ChangeReplicationFactor change)
    {
        if (Refuse(draft, change) is { } refusal) return refusal.ToResult();
        TopicImage[] topics = change.Topic is { } name
            ? [draft.Image.Topics[name]]
            : [.. draft.Image.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal)];
        if (RefuseLoad(draft, topics, change.Factor) is { } tooMany) return tooMany.ToResult();
        foreach (TopicImage topic in topics)
        {
            if (RemoveReplicas(draft, topic, change.Factor) is { } refused) return refused;
            if (topic.WantedFactor != change.Factor) draft.Add(new FactorWanted(topic.Id, change.Factor));
        }

        return new ItemResult(KafkaError.None, Describe(topics, change));
    }

    /// <summary>
    /// Removes those replicas of draining brokers that no other broker can take, and that exist only because the cluster grew. Otherwise
    /// the third broker of a small cluster could never become empty. A partition that cannot move now keeps its replicas.
    /// </summary>
    /// <returns>A note for the operator; null if nothing is lowered.</returns>
    public static string? UndoGrowth(Draft draft)
    {
        MetadataImage image = draft.Image;
        int factor = ReplicationFactors.UsableBrokers(image);
        BrokerImage[] draining = [.. image.Brokers.Values.Where(broker => broker.IsDraining)];
        OperatorNotes notes = new();
        IEnumerable<TopicImage> grown = image.Topics.Values.Where(topic => ReplicationFactors.HasFollowedGrowth(image, topic));
        foreach (TopicImage topic in grown.OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            // Decided for each broker: the removal of one must not take the replica that the settings keep on another.
            HashSet<NodeId> givers =
                [.. draining.Where(broker => factor >= ReplicationFactors.Fewest(draft, topic, broker)).Select(broker => broker.Id)];
            for (int i = 0; i < topic.Partitions.Length; i++)
            {
                ImmutableArray<NodeId> replicas = topic.Partitions[i].Target;
                if (replicas.Length <= factor || replicas.Length > ReplicationFactors.Safe) continue;
                ImmutableArray<NodeId> kept = replicas.RemoveRange(
                    replicas.Where(givers.Contains).OrderBy(node => image.Brokers[node].IsLive).Take(replicas.Length - factor));
                if (kept.Length == replicas.Length) continue;
                Reassignment move = new(topic.Name, i, kept);
                if (ReassignmentCommands.Move(draft, topic, move, allowFactorChange: true).Error != KafkaError.None) continue;
                string note = $"The replication factor is lowered to {kept.Length} until {ReplicationFactors.Safe} brokers are in use";
                notes.Add(note, topic.Name);
            }
        }

        return notes.Text is { } text ? text + TooFew : null;
    }

    private static Refusal? Refuse(Draft draft, ChangeReplicationFactor change)
    {
        if (change.Topic is { } name && !draft.Image.Topics.ContainsKey(name))
            return new(KafkaError.UnknownTopicOrPartition, $"Topic '{name}' does not exist.");
        int brokers = ReplicationFactors.UsableBrokers(draft.Image);
        if (change.Factor < 1) return new(KafkaError.InvalidReplicationFactor, $"A topic needs at least 1 replica, not {change.Factor}.");
        if (change.Factor <= brokers) return null;
        string message = $"{change.Factor} replicas need as many brokers, but the cluster has {brokers} that do not drain.";
        return new(KafkaError.InvalidReplicationFactor, message);
    }

    private static Refusal? RefuseLoad(Draft draft, TopicImage[] topics, int factor)
    {
        long added = topics.SelectMany(topic => topic.Partitions).Sum(partition => (long)factor - partition.Target.Length);
        long totalReplicas = draft.Image.ReplicaCounts.Values.Sum() + added;
        long limit = draft.Context.Settings.MaxPartitionsPerBroker;
        int brokers = ReplicationFactors.UsableBrokers(draft.Image);
        if (added <= 0 || totalReplicas <= limit * brokers) return null;
        string message = $"{totalReplicas} replicas are more than {brokers} broker(s) may hold: " +
                         $"the limit is {limit} for each ({BrokerSettings.MaxPartitionsPerBrokerKey}).";
        return new(KafkaError.PolicyViolation, message);
    }

    /// <summary>Returns the first refusal, or null.</summary>
    private static ItemResult? RemoveReplicas(Draft draft, TopicImage topic, int factor)
    {
        for (int i = 0; i < topic.Partitions.Length; i++)
        {
            if (topic.Partitions[i].Target.Length <= factor) continue;
            Reassignment move = new(topic.Name, i, Placement.ChooseKeptReplicas(draft.Image, topic.Partitions[i], factor, draft.IsAway));
            ItemResult result = ReassignmentCommands.Move(draft, topic, move, allowFactorChange: true);
            if (result.Error != KafkaError.None) return new ItemResult(result.Error, $"{topic.Name}-{i}: {result.Message}");
        }

        return null;
    }

    private static string Describe(TopicImage[] topics, ChangeReplicationFactor change)
    {
        int[] factors = [.. topics.SelectMany(topic => topic.Partitions).Select(partition => partition.Target.Length)];
        string would = change.ValidateOnly ? "would " : "";
        string warning = change.Factor < ReplicationFactors.Safe ? TooFew : "";
        return $"Of {factors.Length} partition(s) in {topics.Length} topic(s), {factors.Count(factor => factor < change.Factor)} " +
               $"{would}get more replicas, and {factors.Count(factor => factor > change.Factor)} fewer.{warning}";
    }
}
