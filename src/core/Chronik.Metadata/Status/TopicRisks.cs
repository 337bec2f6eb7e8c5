using System.Runtime.CompilerServices;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>A topic that the loss of one node or rack would stop, even with all replicas in sync.</summary>
/// <param name="Loss">"node" or "rack".</param>
/// <param name="Reason">For people.</param>
/// <param name="Cure">The command that ends the risk, or the first one that is needed for that.</param>
internal sealed record TopicRisk(string Topic, string Loss, string Reason, string Cure);

/// <summary>Finds the topics that are at risk because of their placement and their settings. Pure.</summary>
internal sealed class TopicRisks(MetadataImage image, BrokerSettings settings)
{
    // Each status and each scrape asks, and the search visits all partitions. An entry lives as long as its image.
    private static readonly ConditionalWeakTable<MetadataImage, Found> Cache = [];

    /// <summary>The replicas that a partition needs to have a leader, and to accept writes with acks=all.</summary>
    public static int RequiredReplicas(int replicas, int minInSync) => Math.Max(Majority(replicas), Math.Min(minInSync, replicas));

    /// <summary>The risks, sorted by topic. Empty for a single broker, whose operator knows that nothing works without it.</summary>
    public IReadOnlyList<TopicRisk> All()
    {
        if (Cache.TryGetValue(image, out Found? found) && ReferenceEquals(found.Settings, settings)) return found.Risks;
        found = new Found(settings, FindAll());
        Cache.AddOrUpdate(image, found);
        return found.Risks;
    }

    /// <summary>Null if each partition of the topic works without any one node.</summary>
    public TopicRisk? FindNodeLossRisk(TopicImage topic)
    {
        int replicas = topic.Partitions.Min(partition => partition.Origin.Length);
        int minInSync = MinInSync(topic);
        if (replicas > RequiredReplicas(replicas, minInSync)) return null;
        string reason = replicas switch
        {
            1 => "it has 1 replica",
            2 => "it has 2 replicas, and a majority needs both",
            _ => $"it has {replicas} replicas, and {TopicConfigs.MinInsyncReplicas}={minInSync}",
        };
        int brokers = Math.Max(replicas, ReplicationFactors.UsableBrokers(image));
        return Risk(topic, "node", reason, replicas, brokers);
    }

    public int MinInSync(TopicImage topic) =>
        ConfigValues.Int(TopicConfigs.Value(image, topic, NodeId.None, settings, TopicConfigs.MinInsyncReplicas));

    private static int Majority(int replicas) => (replicas / 2) + 1;

    private List<TopicRisk> FindAll()
    {
        List<BrokerImage> brokers = [.. image.Brokers.Values.Where(broker => !broker.IsStandby)];
        if (brokers.Count < 2) return [];
        bool hasRacks = brokers.Exists(broker => broker.Rack is not null) && brokers.DistinctBy(broker => RackOf(broker.Id)).Count() > 1;
        List<TopicRisk> risks = [];
        foreach (TopicImage topic in image.Topics.Values)
        {
            TopicRisk? risk = FindNodeLossRisk(topic);
            if (hasRacks) risk ??= OfRack(topic);
            if (risk is not null) risks.Add(risk);
        }

        return [.. risks.OrderBy(risk => risk.Topic, StringComparer.Ordinal)];
    }

    private TopicRisk? OfRack(TopicImage topic)
    {
        int minInSync = MinInSync(topic);
        for (int i = 0; i < topic.Partitions.Length; i++)
        {
            int replicas = topic.Partitions[i].Origin.Length;
            IGrouping<string, NodeId> fullest = topic.Partitions[i].Origin.GroupBy(RackOf).MaxBy(rack => rack.Count())!;
            if (replicas - fullest.Count() >= RequiredReplicas(replicas, minInSync)) continue;
            string? rack = image.Brokers.GetValueOrDefault(fullest.First())?.Place;
            string reason = $"partition {i} has {fullest.Count()} of its {replicas} replicas in rack {rack}";
            int racks = image.Brokers.Values.Where(broker => !broker.IsDraining).DistinctBy(broker => RackOf(broker.Id)).Count();
            return Risk(topic, "rack", reason, replicas, racks);
        }

        return null;
    }

    /// <summary>Describes a risk, and chooses the command that cures it.</summary>
    /// <param name="places">The number of nodes or racks over which the replicas can be spread.</param>
    private TopicRisk Risk(TopicImage topic, string loss, string reason, int replicas, int places)
    {
        if (places < ReplicationFactors.Safe) return new(topic.Name, loss, $"{reason}; a third {loss} is missing", "chronik cluster add");
        int inFullestPlace = (replicas + places - 1) / places; // With the replicas spread evenly.
        int leftAtBest = replicas - inFullestPlace; // The replicas that survive the loss of that node or rack.
        if (leftAtBest < Majority(replicas)) return WithCure($"topic replicas {topic.Name} {ReplicationFactors.Safe}");
        if (leftAtBest < MinInSync(topic)) return WithCure($"topic config {topic.Name} {TopicConfigs.MinInsyncReplicas}={leftAtBest}");
        return WithCure("cluster balance");

        TopicRisk WithCure(string command) => new(topic.Name, loss, reason, $"chronik {command}");
    }

    private string RackOf(NodeId node) => Placement.RackOf(node, image.Brokers.GetValueOrDefault(node));

    private sealed record Found(BrokerSettings Settings, IReadOnlyList<TopicRisk> Risks);
}
