using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>
/// Limits how fast partitions move, with the same settings as Kafka's tools: a rate on each broker, and in each topic the lists of the
/// replicas that the rate applies to, as PARTITION:BROKER.
/// </summary>
internal static class MoveThrottle
{
    private static readonly string[] RateKeys = [BrokerConfigs.LeaderThrottledRate, BrokerConfigs.FollowerThrottledRate];
    private static readonly string[] ReplicaListKeys = [TopicConfigs.LeaderThrottledReplicas, TopicConfigs.FollowerThrottledReplicas];

    /// <exception cref="ClientException">The cluster refuses, or a topic limits all its replicas already.</exception>
    public static async Task SetAsync(KafkaCluster cluster, IReadOnlyList<PartitionMove> moves, long bytesPerSecond)
    {
        HashSet<int> brokers = [.. moves.SelectMany(move => move.From.Union(move.To))];
        foreach (IGrouping<string, PartitionMove> topic in moves.GroupBy(move => move.Topic))
        {
            if ((await ReadListsAsync(cluster, topic.Key)).FirstOrDefault(list => list.Value == "*") is { } all)
                throw new ClientException($"{topic.Key} has a throttle of its own: {all.Name}=*. Reset that, or leave out --throttle.");
            ConfigChange[] lists =
            [
                Append(TopicConfigs.LeaderThrottledReplicas, topic, move => move.From),
                Append(TopicConfigs.FollowerThrottledReplicas, topic, move => move.To.Except(move.From)),
            ];
            await TopicSettings.Of(topic.Key).AlterAsync(cluster, lists.Where(list => list.Value!.Length > 0));
        }

        await SetRatesAsync(cluster, brokers, $"{bytesPerSecond}");
    }

    /// <summary>Removes the throttle of partitions that no longer move, and their brokers' rates if no other move needs them.</summary>
    /// <exception cref="ClientException">The cluster refuses.</exception>
    public static async Task RemoveAsync(KafkaCluster cluster, IEnumerable<PartitionMove> moves)
    {
        // A cancelled move is listed until its new replicas are gone, but it copies nothing.
        PartitionMove[] moving = [.. (await PartitionMoves.ListAsync(cluster)).Where(move => move.To.Except(move.From).Any())];
        HashSet<int> brokers = [];
        IEnumerable<TopicPartition> ended = moves.Select(move => move.Key).Except(moving.Select(move => move.Key));
        foreach (IGrouping<string, TopicPartition> topic in ended.GroupBy(one => one.Topic))
        {
            try
            {
                brokers.UnionWith(await RemoveEntriesAsync(cluster, topic.Key, [.. topic.Select(one => $"{one.Partition}")]));
            }
            catch (ClientException e) when (e.Error == KafkaError.UnknownTopicOrPartition)
            {
                // The lists were deleted with their topic. Without lists, the rates limit nothing.
            }
        }

        brokers.ExceptWith(moving.SelectMany(move => move.From.Union(move.To)));
        await SetRatesAsync(cluster, brokers, rate: null);
    }

    /// <returns>The brokers that the removed entries have named.</returns>
    private static async Task<IEnumerable<int>> RemoveEntriesAsync(KafkaCluster cluster, string topic, HashSet<string> partitions)
    {
        List<ConfigChange> changes = [];
        HashSet<string> brokers = [];
        foreach (SettingRow list in await ReadListsAsync(cluster, topic))
        {
            string[] all = (list.Value ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
            string[] ended = [.. all.Where(entry => partitions.Contains(entry.Split(':')[0]))];
            if (ended.Length == 0) continue;
            brokers.UnionWith(ended.Select(entry => entry.Split(':')[^1]));
            changes.Add(ended.Length == all.Length
                ? new ConfigChange(list.Name, ConfigOperation.Delete, null)
                : new ConfigChange(list.Name, ConfigOperation.Subtract, string.Join(',', ended)));
        }

        if (changes.Count == 0) return [];
        await TopicSettings.Of(topic).AlterAsync(cluster, changes);
        return (await cluster.BrokerIdsAsync()).Where(broker => brokers.Contains($"{broker}"));
    }

    // Only a running broker takes settings.
    private static async Task SetRatesAsync(KafkaCluster cluster, HashSet<int> brokers, string? rate)
    {
        foreach (int broker in (await cluster.BrokerIdsAsync()).Where(brokers.Contains))
        {
            try
            {
                await SettingsOwner.OfBroker(broker).AlterAsync(cluster, RateKeys.Select(key => (key, rate)));
            }
            catch (ConnectionLostException lost) when (lost.Connection is null)
            {
                // The broker is down, and the cluster has not noticed yet.
            }
        }
    }

    private static async Task<IEnumerable<SettingRow>> ReadListsAsync(KafkaCluster cluster, string topic) =>
        (await TopicSettings.ReadAsync(cluster, topic)).Where(setting => ReplicaListKeys.Contains(setting.Name));

    private static ConfigChange Append(string list, IEnumerable<PartitionMove> moves, Func<PartitionMove, IEnumerable<int>> brokersOf) =>
        new(list, ConfigOperation.Append, string.Join(',', moves.SelectMany(brokersOf, (move, broker) => $"{move.Partition}:{broker}")));
}
