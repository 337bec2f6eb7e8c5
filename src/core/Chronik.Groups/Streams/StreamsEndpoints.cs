using System.Text;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>Tells members which process answers queries about which partitions.</summary>
/// <param name="Count">How many members have an endpoint.</param>
/// <param name="Checksum">The sum of these members' checksums, so that a change of one member needs no other.</param>
internal readonly record struct StreamsEndpoints(int Count, uint Checksum)
{
    /// <summary>
    /// A number that differs when members, their endpoints or their tasks differ. The same on every node. Never 0, which means unknown.
    /// </summary>
    public int Epoch => (int)(Checksum & int.MaxValue) | 1;

    /// <param name="old">Null for a new member.</param>
    /// <param name="next">Null for a member that is removed.</param>
    public StreamsEndpoints Replace(StreamsMember? old, StreamsMember? next) => new(
        Count - (old?.Endpoint is null ? 0 : 1) + (next?.Endpoint is null ? 0 : 1),
        unchecked(Checksum - ChecksumOf(old) + ChecksumOf(next)));

    public static List<StreamsGroupHeartbeatResponse.EndpointToPartitions> PartitionsByEndpoint(StreamsGroup group, ITopicCatalogue topics)
    {
        if (group.Endpoints.Count == 0 || group.Topology is not { } topology) return [];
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

    /// <summary>The middle of the square of a CRC. A sum of plain CRCs would too often stay the same when two members swap tasks.</summary>
    private static uint ChecksumOf(StreamsMember? member)
    {
        if (member?.Endpoint is not { } at) return 0;
        StringBuilder text = new($"{at.Host}:{at.Port}");
        foreach (StreamsTask task in member.Assigned.Active) text.Append($" {task.Subtopology}_{task.Partition}");
        text.Append(';');
        foreach (StreamsTask task in member.Assigned.Standby) text.Append($" {task.Subtopology}_{task.Partition}");
        ulong crc = Crc32C.Compute(Encoding.UTF8.GetBytes(text.ToString()));
        return unchecked((uint)((crc * crc) >> 16));
    }
}
