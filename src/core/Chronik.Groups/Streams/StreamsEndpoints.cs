using System.Text;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>Tells members which process answers queries about which partitions.</summary>
internal static class StreamsEndpoints
{
    /// <summary>A number that differs when members, their endpoints or their tasks differ. The same on every node, and never 0.</summary>
    public static int EpochOf(StreamsGroup group)
    {
        StringBuilder text = new();
        foreach (StreamsMember member in group.Members.Values)
        {
            if (member.Endpoint is not { } at) continue;
            text.Append($"{at.Host}:{at.Port}");
            foreach (StreamsTask task in member.Assigned.Active) text.Append($" {task.Subtopology}_{task.Partition}");
            text.Append(';');
            foreach (StreamsTask task in member.Assigned.Standby) text.Append($" {task.Subtopology}_{task.Partition}");
            text.Append('\n');
        }

        uint checksum = Crc32C.Compute(Encoding.UTF8.GetBytes(text.ToString()));
        return (int)(checksum & int.MaxValue) | 1; // Positive and never 0, because 0 means unknown.
    }

    public static List<StreamsGroupHeartbeatResponse.EndpointToPartitions> PartitionsByEndpoint(StreamsGroup group, ITopicCatalogue topics)
    {
        if (group.Topology is not { } topology) return [];
        return
        [
            .. group.Members.Values
                .Where(member => member.Endpoint is not null)
                .GroupBy(member => member.Endpoint!.Value)
                .Select(process => new StreamsGroupHeartbeatResponse.EndpointToPartitions
                {
                    UserEndpoint = new() { Host = process.Key.Host, Port = (ushort)process.Key.Port },
                    ActivePartitions = PartitionsOf(process.SelectMany(member => member.Assigned.Active)),
                    StandbyPartitions = PartitionsOf(process.SelectMany(member => member.Assigned.Standby)),
                }),
        ];

        // A task reads the partition with its own number from each source topic that has one.
        List<StreamsGroupHeartbeatResponse.TopicPartition> PartitionsOf(IEnumerable<StreamsTask> tasks)
        {
            List<StreamsGroupHeartbeatResponse.TopicPartition> result = [];
            foreach (IGrouping<string, int> partitions in tasks.GroupBy(task => task.Subtopology, task => task.Partition))
            {
                foreach (string source in SourceTopicsOf(partitions.Key))
                {
                    int count = topics.FindTopic(source)?.PartitionCount ?? 0;
                    result.Add(new() { Topic = source, Partitions = [.. partitions.Where(partition => partition < count)] });
                }
            }

            return result;
        }

        IEnumerable<string> SourceTopicsOf(string subtopologyId) =>
            topology.Subtopologies.Where(subtopology => subtopology.SubtopologyId == subtopologyId).SelectMany(TopologyPlan.SourcesOf);
    }
}
