using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>Gives partitions their preferred leader: the first of their replicas.</summary>
internal static class LeaderElections
{
    private static readonly RequestVersions Versions = new(1, 2);

    /// <param name="topic">Null for all partitions of all topics.</param>
    /// <returns>The partitions with a new leader, and why others have not got theirs.</returns>
    public static async Task<(IReadOnlyList<TopicPartition> Elected, List<string> Refusals)> ElectAsync(
        KafkaCluster cluster, string? topic, IEnumerable<int> partitions)
    {
        ElectLeadersResponse answer = await (await cluster.AnyBrokerAsync()).AskAsync(new ElectLeadersRequest
        {
            TopicPartitions = topic is null ? null : [new() { Topic = topic, Partitions = [.. partitions] }],
            TimeoutMs = cluster.TimeoutMs / 2, // The answer about slow elections must arrive before the client gives up.
        }, Versions);
        Refusal.ThrowIfError("elections", answer.ErrorCode);
        List<TopicPartition> elected = [];
        List<string> refusals = [];
        foreach (ElectLeadersResponse.ReplicaElectionResult result in answer.ReplicaElectionResults)
        {
            foreach (ElectLeadersResponse.PartitionResult one in result.PartitionResult)
            {
                TopicPartition key = new(result.Topic, one.PartitionId);
                KafkaError error = (KafkaError)one.ErrorCode;
                if (error == KafkaError.None) elected.Add(key);
                else if (error != KafkaError.ElectionNotNeeded) refusals.Add(Refusal.Of($"{key}", error, one.ErrorMessage).Message);
            }
        }

        return ([.. elected.OrderBy(one => one.Topic, StringComparer.Ordinal).ThenBy(one => one.Partition)], refusals);
    }
}
