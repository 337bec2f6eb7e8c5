using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

internal readonly record struct ListedOffset(TopicPartition Name, short ErrorCode, long Offset);

/// <summary>Finds the start and the end of partitions, or the offset at a time.</summary>
internal static class PartitionOffsets
{
    public const long End = -1;
    public const long Start = -2;

    /// <summary>The last offset in the object store.</summary>
    public const long LastCopied = -5;

    private const short LastCopiedVersion = 9;

    public static readonly RequestVersions Versions = new(2, 5); // Version 2 is the first that tells the end of the committed records.
    private static readonly RequestVersions EpochEndVersions = new(2, 3);

    /// <summary>Asks the leaders for offsets.</summary>
    /// <param name="timestamp">
    /// <see cref="Start"/>, <see cref="End"/>, or milliseconds since 1970 for the first record from then on.
    /// </param>
    /// <param name="isCommitted">Whether the end is before the first open transaction.</param>
    /// <returns>The offset for each partition; -1 if it has no record from that time on.</returns>
    public static Task<Dictionary<int, long>> ListAsync(
        KafkaCluster cluster, string topic, IReadOnlyCollection<int> partitions, long timestamp, bool isCommitted = false) =>
        partitions.Count == 0 ? Task.FromResult(new Dictionary<int, long>()) : cluster.RetryAsync(topic, async () =>
        {
            Dictionary<int, long> offsets = [];
            foreach (IGrouping<int, int> led in (await cluster.TopicAsync(topic, partitions)).ByLeader(partitions))
            {
                IEnumerable<TopicPartition> names = led.Select(partition => new TopicPartition(topic, partition));
                foreach (ListedOffset one in await AskLeaderAsync(await cluster.BrokerAsync(led.Key), names, timestamp, isCommitted))
                {
                    if (one.ErrorCode != 0) return (offsets, Refusal.OfLeader(one.ErrorCode));
                    offsets[one.Name.Partition] = one.Offset;
                }
            }

            return (offsets, KafkaError.None);
        });

    /// <summary>Asks one leader once, as <see cref="ListAsync"/> does.</summary>
    /// <param name="epochOf">The epoch that a partition's leader must have; null for any.</param>
    public static async Task<IEnumerable<ListedOffset>> AskLeaderAsync(
        ClientConnection leader, IEnumerable<TopicPartition> names, long timestamp, bool isCommitted = false,
        Func<TopicPartition, int>? epochOf = null)
    {
        ListOffsetsRequest request = new() { ReplicaId = -1, IsolationLevel = isCommitted ? (sbyte)1 : (sbyte)0 };
        foreach (IGrouping<string, TopicPartition> topic in names.GroupBy(name => name.Topic))
            request.Topics.Add(new() { Name = topic.Key, Partitions = [.. topic.Select(QuestionFor)] });
        ListOffsetsResponse answer = await leader.AskAsync(request, timestamp == LastCopied ? LastCopiedVersion : Versions);
        return answer.Topics.SelectMany(
            topic => topic.Partitions, (topic, one) => new ListedOffset(new(topic.Name, one.PartitionIndex), one.ErrorCode, one.Offset));

        ListOffsetsRequest.ListOffsetsPartition QuestionFor(TopicPartition name) =>
            new() { PartitionIndex = name.Partition, Timestamp = timestamp, CurrentLeaderEpoch = epochOf?.Invoke(name) ?? -1 };
    }

    /// <summary>
    /// True if the log of one of the partitions has reached an offset. Asking for <see cref="End"/> is not enough: brokers hide the offsets
    /// that a recovery has skipped until a record follows them.
    /// </summary>
    public static Task<bool> HasReachedAsync(KafkaCluster cluster, string topic, IReadOnlyCollection<int> partitions, long offset) =>
        cluster.RetryAsync(topic, async () =>
        {
            MetadataResponse.MetadataResponseTopic described = await cluster.TopicAsync(topic, partitions);
            Dictionary<int, int> epochs = described.Partitions.ToDictionary(one => one.PartitionIndex, one => one.LeaderEpoch);
            foreach (IGrouping<int, int> led in described.ByLeader(partitions))
            {
                // The end of the leader's own epoch is the end of its log.
                OffsetForLeaderEpochRequest request = new() { Topics = [new() { Topic = topic }] };
                foreach (int one in led) request.Topics[0].Partitions.Add(new() { Partition = one, LeaderEpoch = epochs[one] });
                OffsetForLeaderEpochResponse answer = await (await cluster.BrokerAsync(led.Key)).AskAsync(request, EpochEndVersions);
                foreach (OffsetForLeaderEpochResponse.EpochEndOffset partition in answer.Topics.SelectMany(one => one.Partitions))
                {
                    if (partition.ErrorCode != 0) return (false, Refusal.OfLeader(partition.ErrorCode));
                    if (partition.EndOffset >= offset) return (true, KafkaError.None);
                }
            }

            return (false, KafkaError.None);
        });

    /// <summary>The offset of a partition; null if it is unknown.</summary>
    public static long? Find<TPartition>(this Dictionary<TPartition, long> offsets, TPartition partition)
        where TPartition : notnull => offsets.TryGetValue(partition, out long offset) ? offset : null;
}
