using System.Text.Json.Serialization;
using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <param name="From">The brokers with a replica before the move.</param>
/// <param name="To">The brokers afterwards, the preferred leader first.</param>
/// <param name="Percent">How much the slowest new replica has copied; null if unknown.</param>
internal sealed record PartitionMove(string Topic, int Partition, IReadOnlyList<int> From, IReadOnlyList<int> To, int? Percent = null)
{
    [JsonIgnore]
    public TopicPartition Key => new(Topic, Partition);
}

/// <summary>Starts, lists and cancels moves of partitions to other brokers.</summary>
internal static class PartitionMoves
{
    private const short Version = 0;

    /// <summary>The replicas of all partitions of some topics. Leaves out topics that do not exist.</summary>
    /// <exception cref="ClientException">The broker refuses to describe a topic.</exception>
    public static async Task<Dictionary<TopicPartition, List<int>>> ReplicasAsync(KafkaCluster cluster, IEnumerable<string> topics)
    {
        Dictionary<TopicPartition, List<int>> replicas = [];
        foreach (MetadataResponse.MetadataResponseTopic topic in (await cluster.MetadataAsync(topics.Distinct())).Topics)
        {
            if ((KafkaError)topic.ErrorCode != KafkaError.UnknownTopicOrPartition) Refusal.ThrowIfError(topic.Name!, topic.ErrorCode);
            foreach (MetadataResponse.MetadataResponsePartition one in topic.Partitions)
                replicas[new TopicPartition(topic.Name!, one.PartitionIndex)] = one.ReplicaNodes;
        }

        return replicas;
    }

    /// <summary>Makes a move for each partition, from its current replicas to the wanted ones. Starts nothing.</summary>
    /// <exception cref="ClientException">A partition does not exist.</exception>
    public static async Task<IReadOnlyList<PartitionMove>> PlanAsync(
        KafkaCluster cluster, IReadOnlyDictionary<TopicPartition, IReadOnlyList<int>> wanted)
    {
        Dictionary<TopicPartition, List<int>> replicas = await ReplicasAsync(cluster, wanted.Keys.Select(one => one.Topic));
        Dictionary<TopicPartition, PartitionMove> moving = (await ListAsync(cluster)).ToDictionary(one => one.Key);
        List<PartitionMove> plan = [];
        foreach ((TopicPartition key, IReadOnlyList<int> to) in wanted)
        {
            // TopicAsync refuses a missing topic, and Choose a missing partition.
            if (!replicas.ContainsKey(key)) (await cluster.TopicAsync(key.Topic)).ChoosePartitions([key.Partition]);
            IReadOnlyList<int> from = moving.GetValueOrDefault(key)?.From ?? replicas.GetValueOrDefault(key, []);
            plan.Add(new PartitionMove(key.Topic, key.Partition, from, to));
        }

        return plan;
    }

    /// <returns>Why the cluster refuses some of the moves.</returns>
    public static Task<Dictionary<TopicPartition, string>> StartAsync(KafkaCluster cluster, IEnumerable<PartitionMove> moves) =>
        AlterAsync(cluster, moves, move => [.. move.To]);

    /// <returns>Why the cluster does not cancel some of the moves.</returns>
    public static Task<Dictionary<TopicPartition, string>> CancelAsync(KafkaCluster cluster, IEnumerable<PartitionMove> moves) =>
        AlterAsync(cluster, moves, _ => null); // Null in place of the replicas cancels a move.

    /// <summary>The moves that are under way.</summary>
    public static async Task<IReadOnlyList<PartitionMove>> ListAsync(KafkaCluster cluster)
    {
        ListPartitionReassignmentsRequest request = new() { TimeoutMs = cluster.TimeoutMs };
        ListPartitionReassignmentsResponse answer = await cluster.AskAnyAsync(request, Version);
        Refusal.ThrowIfError("moves", answer.ErrorCode, answer.ErrorMessage);
        return
        [
            .. from topic in answer.Topics.OrderBy(one => one.Name, StringComparer.Ordinal)
               from one in topic.Partitions.OrderBy(partition => partition.PartitionIndex)
               select new PartitionMove(
                   topic.Name, one.PartitionIndex,
                   [.. one.Replicas.Except(one.AddingReplicas)], [.. one.Replicas.Except(one.RemovingReplicas)]),
        ];
    }

    /// <summary>Adds the progress, by comparing the sizes of old and new replicas.</summary>
    public static async Task<IReadOnlyList<PartitionMove>> MeasureAsync(KafkaCluster cluster, IReadOnlyList<PartitionMove> moves)
    {
        Dictionary<int, Dictionary<TopicPartition, long>> sizes = [];
        foreach (int broker in await cluster.BrokerIdsAsync())
        {
            try
            {
                sizes[broker] = await PartitionSizes.ReadAsync(await cluster.BrokerAsync(broker), moves.Select(move => move.Key));
            }
            catch (ConnectionLostException lost)
            {
                cluster.DropConnection(lost); // Partitions often move because a broker is down.
            }
        }

        return [.. moves.Select(move => move with { Percent = PercentOf(move) })];

        int? PercentOf(PartitionMove move)
        {
            long? fullSize = move.From.Max(broker => SizeOn(broker, move));
            long? copied = move.To.Except(move.From).Min(broker => (long?)(SizeOn(broker, move) ?? 0));
            // A move that is still under way never shows 100%.
            return fullSize > 0 && copied is { } bytes ? (int)Math.Min(99, bytes * 100 / fullSize.Value) : null;
        }

        long? SizeOn(int broker, PartitionMove move) => sizes.GetValueOrDefault(broker)?.Find(move.Key);
    }

    private static async Task<Dictionary<TopicPartition, string>> AlterAsync(
        KafkaCluster cluster, IEnumerable<PartitionMove> moves, Func<PartitionMove, List<int>?> replicasOf)
    {
        AlterPartitionReassignmentsRequest request = new() { TimeoutMs = cluster.TimeoutMs };
        foreach (IGrouping<string, PartitionMove> topic in moves.GroupBy(move => move.Topic))
        {
            request.Topics.Add(new() { Name = topic.Key });
            foreach (PartitionMove move in topic)
                request.Topics[^1].Partitions.Add(new() { PartitionIndex = move.Partition, Replicas = replicasOf(move) });
        }

        AlterPartitionReassignmentsResponse answer = await (await cluster.AnyBrokerAsync()).AskAsync(request, Version);
        Refusal.ThrowIfError("moves", answer.ErrorCode, answer.ErrorMessage);
        return (
            from topic in answer.Responses
            from one in topic.Partitions
            where one.ErrorCode != 0
            let key = new TopicPartition(topic.Name, one.PartitionIndex)
            select KeyValuePair.Create(key, Refusal.Of($"{key}", (KafkaError)one.ErrorCode, one.ErrorMessage).Message)).ToDictionary();
    }
}
