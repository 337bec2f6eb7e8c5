using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <param name="StartOffset">The first record of the transaction. Consumers of committed records stop there.</param>
/// <param name="LastWrite">The time in the producer's last record; null if unknown.</param>
internal sealed record HangingTransaction(
    string Topic, int Partition, long ProducerId, int ProducerEpoch, int CoordinatorEpoch, long StartOffset, DateTimeOffset? LastWrite);

/// <summary>Finds and aborts transactions that are open in a partition, but that no coordinator knows. No timeout ends them.</summary>
internal static class HangingTransactions
{
    private const short ProducersVersion = 0;
    private const short MarkersVersion = 1;

    /// <param name="topic">Null for all topics.</param>
    /// <exception cref="ClientException">The topic does not exist, or the cluster refuses.</exception>
    public static async Task<IReadOnlyList<HangingTransaction>> FindAsync(KafkaCluster cluster, string? topic)
    {
        List<HangingTransaction> openAtFirst = await ListOpenAsync(cluster, topic);
        if (openAtFirst.Count == 0) return openAtFirst;
        HashSet<(long, TopicPartition)> known =
            [.. (await KnownTransactions.ListAsync(cluster)).SelectMany(one => one.Partitions, (one, key) => (one.ProducerId, key))];

        // The partitions are asked a second time. A transaction that has ended normally since the first time is unknown to its
        // coordinator, too, but it is no longer open in the partition.
        return
        [
            .. (await ListOpenAsync(cluster, topic)).Intersect(openAtFirst)
                .Where(one => !known.Contains((one.ProducerId, new TopicPartition(one.Topic, one.Partition))))
                .OrderBy(one => one.Topic, StringComparer.Ordinal).ThenBy(one => one.Partition).ThenBy(one => one.StartOffset),
        ];
    }

    /// <exception cref="ClientException">The cluster refuses.</exception>
    public static Task AbortAsync(KafkaCluster cluster, HangingTransaction hanging) =>
        cluster.RetryAsync($"{hanging.Topic}-{hanging.Partition}", async () =>
        {
            int[] partition = [hanging.Partition];
            int leader = (await cluster.TopicAsync(hanging.Topic, partition)).ByLeader(partition).Single().Key;
            WriteTxnMarkersRequest.WritableTxnMarker marker = new()
            {
                ProducerId = hanging.ProducerId,
                ProducerEpoch = (short)hanging.ProducerEpoch,
                CoordinatorEpoch = Math.Max(0, hanging.CoordinatorEpoch), // The epoch is -1 until the producer has a marker here.
                TransactionResult = false, // Abort.
                Topics = [new() { Name = hanging.Topic, PartitionIndexes = [hanging.Partition] }],
            };
            WriteTxnMarkersResponse answer =
                await (await cluster.BrokerAsync(leader)).AskAsync(new WriteTxnMarkersRequest { Markers = [marker] }, MarkersVersion);
            return (answer, Refusal.OfLeader(answer.Markers[0].Topics[0].Partitions[0].ErrorCode));
        });

    private static Task<List<HangingTransaction>> ListOpenAsync(KafkaCluster cluster, string? onlyTopic) =>
        cluster.RetryAsync(onlyTopic ?? "transactions", async () =>
        {
            List<MetadataResponse.MetadataResponseTopic> topics =
                onlyTopic is null ? (await cluster.MetadataAsync(null)).Topics : [await cluster.TopicAsync(onlyTopic)];
            List<HangingTransaction> open = [];
            foreach ((int leader, ILookup<string, int> led) in LeadersPartitions.Of(topics))
            {
                DescribeProducersRequest request = new();
                foreach (IGrouping<string, int> topic in led) request.Topics.Add(new() { Name = topic.Key, PartitionIndexes = [.. topic] });
                DescribeProducersResponse answer = await (await cluster.BrokerAsync(leader)).AskAsync(request, ProducersVersion);
                short error = answer.Topics.SelectMany(one => one.Partitions).Select(one => one.ErrorCode).FirstOrDefault(one => one != 0);
                if (error != 0) return (open, Refusal.OfLeader(error));
                open.AddRange(OpenIn(answer));
            }

            return (open, KafkaError.None);
        });

    private static IEnumerable<HangingTransaction> OpenIn(DescribeProducersResponse answer) =>
        from topic in answer.Topics
        from partition in topic.Partitions
        from one in partition.ActiveProducers
        where one.CurrentTxnStartOffset >= 0
        select new HangingTransaction(
            topic.Name, partition.PartitionIndex, one.ProducerId, one.ProducerEpoch, one.CoordinatorEpoch, one.CurrentTxnStartOffset,
            TimeOf(one.LastTimestamp));

    // Producers choose their timestamps, so a timestamp may be out of range.
    private static DateTimeOffset? TimeOf(long ms) =>
        ms >= 0 && ms <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds() ? DateTimeOffset.FromUnixTimeMilliseconds(ms) : null;
}
