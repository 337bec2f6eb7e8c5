using Chronik.Broker;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>The rates of all partitions at one moment. They are summed over all nodes, because followers serve consumers, too.</summary>
internal sealed class ClusterTraffic
{
    /// <summary>A hot partition gets this many times the bytes that the other partitions of its topic get on average.</summary>
    private const int HotFactor = 3;

    /// <summary>Below this many bytes per second, a few records would make a partition hot.</summary>
    private const int HotBytesMin = 10 << 10;

    private readonly Dictionary<PartitionKey, TrafficRates> _partitions = [];
    private readonly Dictionary<Guid, TrafficRates> _topics = [];
    private readonly HashSet<NodeId> _silent = [];
    private readonly HashSet<NodeId> _cut = []; // Nodes that have not named all their busy partitions.
    private readonly Func<TopicId, int, NodeId?> _leaderOf;

    public ClusterTraffic(IEnumerable<NodeReply> replies, Func<TopicId, int, NodeId?> leaderOf)
    {
        _leaderOf = leaderOf;
        foreach ((NodeId node, NodeAnswer? answer, _) in replies)
        {
            if (answer?.Rates is null) _silent.Add(node);
            else if (answer.Rates.IsCut) _cut.Add(node);
            foreach ((Guid topic, int partition, TrafficRates rates) in answer?.Rates?.Partitions ?? [])
            {
                PartitionKey key = new(topic, partition);
                _partitions[key] = TrafficRates.Add(rates, _partitions.GetValueOrDefault(key, TrafficRates.Idle));
                _topics[topic] = TrafficRates.Add(rates, _topics.GetValueOrDefault(topic, TrafficRates.Idle));
            }
        }
    }

    public static async Task<ClusterTraffic> CollectAsync(ChronikNode node) => new(
        await node.RequestAllAsync(node.Metadata.Brokers.Keys, _ => new NodeRequest { About = NodeRequest.Rates }).ConfigureAwait(false),
        (topic, partition) => node.Locate(topic, partition)?.Leader);

    /// <summary>Null if the rates of one of its partitions are unknown.</summary>
    public TrafficRates? Of(TopicImage topic)
    {
        bool isComplete = _silent.Count == 0 && _cut.Count == 0;
        bool isKnown = isComplete || Enumerable.Range(0, topic.Partitions.Length).All(one => Of(topic, one) is not null);
        return isKnown ? _topics.GetValueOrDefault(topic.Id.Value, TrafficRates.Idle) : null;
    }

    /// <summary>Null if the partition's leader has not answered, or may have left it out.</summary>
    public TrafficRates? Of(TopicImage topic, int partition)
    {
        NodeId? leader = _leaderOf(topic.Id, partition);
        if (leader is not null && _silent.Contains(leader.Value)) return null;
        if (_partitions.TryGetValue(new PartitionKey(topic.Id.Value, partition), out TrafficRates? rates)) return rates;
        return leader is not null && _cut.Contains(leader.Value) ? null : TrafficRates.Idle;
    }

    public bool IsHot(TopicImage topic, int partition)
    {
        int others = topic.Partitions.Length - 1;
        if (others == 0 || Of(topic, partition) is not { BytesIn: >= HotBytesMin } own || Of(topic) is not { } all) return false;
        return own.BytesIn >= HotFactor * (all.BytesIn - own.BytesIn) / others;
    }

    /// <summary>The partitions with traffic, those with the most bytes first.</summary>
    public IEnumerable<BusyPartition> Busiest(MetadataImage image, Func<string, int, bool> isWanted) =>
        from entry in _partitions
        let topic = image.TopicsById.GetValueOrDefault(new TopicId(entry.Key.Topic))
        where topic is not null && isWanted(topic.Name, entry.Key.Partition)
        orderby entry.Value.BytesIn + entry.Value.BytesOut descending
        select new BusyPartition(topic.Name, entry.Key.Partition, entry.Value, IsHot(topic, entry.Key.Partition));
}
