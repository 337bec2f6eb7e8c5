using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>Creates, extends, empties and deletes topics. A dry run lets the broker check the change, and changes nothing.</summary>
internal static class TopicChanges
{
    /// <summary>In place of a number of partitions or replicas: the broker's default.</summary>
    public const short Default = -1;

    private const short CreateVersion = 5;

    private static readonly RequestVersions DeleteVersions = new(1, 5);
    private static readonly RequestVersions GrowVersions = new(0, 1);
    private static readonly RequestVersions EmptyVersions = new(0, 1);

    /// <returns>A result for each topic, which may be an error.</returns>
    public static async Task<IReadOnlyList<CreateTopicsResponse.CreatableTopicResult>> CreateAsync(
        KafkaCluster cluster, IEnumerable<string> names, int partitions, short replicas,
        IEnumerable<(string Name, string Value)> settings, bool isDry = false)
    {
        CreateTopicsRequest request = new()
        {
            TimeoutMs = cluster.TimeoutMs,
            ValidateOnly = isDry,
            Topics = [.. names.Select(name => new CreateTopicsRequest.CreatableTopic
            {
                Name = name,
                NumPartitions = partitions,
                ReplicationFactor = replicas,
                Configs = [.. settings.Select(one => new CreateTopicsRequest.CreatableTopicConfig
                {
                    Name = one.Name,
                    Value = Amounts.ToBrokerValue(one.Name, one.Value),
                })],
            })],
        };
        return (await (await cluster.AnyBrokerAsync()).AskAsync(request, CreateVersion)).Topics;
    }

    /// <returns>A result for each topic, which may be an error.</returns>
    public static async Task<IReadOnlyList<DeleteTopicsResponse.DeletableTopicResult>> DeleteAsync(
        KafkaCluster cluster, IEnumerable<string> names)
    {
        DeleteTopicsRequest request = new() { TopicNames = [.. names], TimeoutMs = cluster.TimeoutMs };
        return (await (await cluster.AnyBrokerAsync()).AskAsync(request, DeleteVersions)).Responses;
    }

    /// <param name="count">The new number of partitions.</param>
    /// <exception cref="ClientException">The broker refuses.</exception>
    public static async Task GrowAsync(KafkaCluster cluster, string topic, int count, bool isDry = false)
    {
        CreatePartitionsResponse answer = await (await cluster.AnyBrokerAsync()).AskAsync(new CreatePartitionsRequest
        {
            Topics = [new() { Name = topic, Count = count, Assignments = null }],
            TimeoutMs = cluster.TimeoutMs,
            ValidateOnly = isDry,
        }, GrowVersions);
        Refusal.ThrowIfError(topic, answer.Results[0].ErrorCode, answer.Results[0].ErrorMessage);
    }

    /// <summary>Deletes the records that a topic has now. Records that arrive meanwhile stay, also when the request is repeated.</summary>
    /// <exception cref="ClientException">The broker refuses, or a partition has no leader.</exception>
    public static async Task EmptyAsync(KafkaCluster cluster, string topic)
    {
        int[] all = (await cluster.TopicAsync(topic)).ChoosePartitions(null);
        Dictionary<int, long> ends = await PartitionOffsets.ListAsync(cluster, topic, all, PartitionOffsets.End);
        await cluster.RetryAsync(topic, async () =>
        {
            foreach (IGrouping<int, int> led in (await cluster.TopicAsync(topic, all)).ByLeader(all))
            {
                DeleteRecordsRequest.DeleteRecordsTopic asked = new() { Name = topic };
                foreach (int partition in led) asked.Partitions.Add(new() { PartitionIndex = partition, Offset = ends[partition] });
                DeleteRecordsResponse answer = await (await cluster.BrokerAsync(led.Key))
                    .AskAsync(new DeleteRecordsRequest { Topics = [asked], TimeoutMs = cluster.TimeoutMs }, EmptyVersions);
                short error = answer.Topics.SelectMany(one => one.Partitions).Select(one => one.ErrorCode).FirstOrDefault(one => one != 0);
                if (error == (short)KafkaError.PolicyViolation) throw OnlyCompacted(topic);
                if (error != 0) return (false, Refusal.OfLeader(error));
            }

            return (true, KafkaError.None);
        });
    }

    /// <summary>The refusal to empty a topic that keeps the last record of each key.</summary>
    public static ClientException OnlyCompacted(string topic) =>
        new($"{topic}: a topic with cleanup.policy=compact cannot be emptied. First set cleanup.policy=compact,delete.")
        {
            Error = KafkaError.PolicyViolation,
        };
}
