using Chronik.Clients;
using Chronik.Protocol.Messages;

namespace Chronik.WebConsole;

/// <summary>Fetches the batches that the console shows.</summary>
internal static class FetchedBatches
{
    private const short Version = 11;
    private const int AnswerBytes = 2 << 20;

    /// <summary>Fetches without waiting for new records.</summary>
    /// <param name="isStable">
    /// True for offsets before the last stable one: the answer then names the aborted transactions. Only false reads beyond that offset.
    /// </param>
    /// <param name="partitionBytes">The most bytes for one partition. The first batch of an answer may be larger.</param>
    public static async Task<IEnumerable<FetchResponse.PartitionData>> FetchAsync(
        KafkaCluster cluster, int leader, string topic, IEnumerable<KeyValuePair<int, long>> offsets, bool isStable, int partitionBytes)
    {
        FetchRequest request = CommittedFetch.From(topic, offsets, partitionBytes, AnswerBytes);
        request.MaxWaitMs = 0;
        if (!isStable) request.IsolationLevel = 0;
        FetchResponse answer = await (await cluster.BrokerAsync(leader)).AskAsync(request, Version);
        Refusal.Require(topic, answer.ErrorCode);
        return answer.Responses.SelectMany(one => one.Partitions);
    }
}
