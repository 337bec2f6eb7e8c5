using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>Asks a broker how many bytes its replicas have.</summary>
internal static class PartitionSizes
{
    private static readonly RequestVersions Versions = new(1, 2);

    /// <summary>Leaves out the partitions that the broker does not have, and all if the client may not describe the cluster.</summary>
    public static async Task<Dictionary<TopicPartition, long>> ReadAsync(ClientConnection broker, IEnumerable<TopicPartition> partitions)
    {
        DescribeLogDirsRequest request = new() { Topics = [] };
        foreach (IGrouping<string, int> topic in partitions.GroupBy(one => one.Topic, one => one.Partition))
            request.Topics.Add(new() { Topic = topic.Key, Partitions = [.. topic] });
        Dictionary<TopicPartition, long> sizes = [];
        DescribeLogDirsResponse answer = await broker.AskAsync(request, Versions);
        foreach (DescribeLogDirsResponse.DescribeLogDirsTopic topic in answer.Results.SelectMany(folder => folder.Topics))
        {
            foreach (DescribeLogDirsResponse.DescribeLogDirsPartition one in topic.Partitions)
                sizes[new TopicPartition(topic.Name, one.PartitionIndex)] = one.PartitionSize;
        }

        return sizes;
    }
}
