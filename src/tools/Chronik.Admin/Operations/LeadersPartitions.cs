using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>Sorts partitions by their leaders, so that one request asks a broker about all topics.</summary>
internal static class LeadersPartitions
{
    /// <summary>For each leader, its partitions by topic. Leaves out partitions without a leader.</summary>
    public static Dictionary<int, ILookup<string, int>> Of(IEnumerable<MetadataResponse.MetadataResponseTopic> topics) => topics
        .SelectMany(topic => topic.Partitions, (topic, entry) => (Topic: topic.Name!, entry.PartitionIndex, entry.LeaderId))
        .Where(entry => entry.LeaderId >= 0)
        .GroupBy(entry => entry.LeaderId)
        .ToDictionary(led => led.Key, led => led.ToLookup(entry => entry.Topic, entry => entry.PartitionIndex));
}
