using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>Writes one record to partition 0, without idempotence or retries.</summary>
internal static class PlainWrite
{
    public static async Task<(KafkaError Error, long Offset, int ThrottleMs)> SendAsync(
        ClusterClient client, string topic, byte[] value, string clientId)
    {
        byte[] batch = new RecordBatchBuilder().Add(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), null, value).Build();
        ProduceRequest request = new() { Acks = -1, TimeoutMs = 30_000 };
        request.TopicData.Add(new() { Name = topic, PartitionData = [new() { Records = new MemoryRecords(batch) }] });
        using Connection leader = await Connection.OpenAsync((await client.LeaderAsync(topic, 0)).Address);
        leader.ClientId = clientId;
        ProduceResponse response = await leader.CallAsync(request, 12);
        ProduceResponse.PartitionProduceResponse answer = response.Responses[0].PartitionResponses[0];
        return ((KafkaError)answer.ErrorCode, answer.BaseOffset, response.ThrottleTimeMs);
    }
}
