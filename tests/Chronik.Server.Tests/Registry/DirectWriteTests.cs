using System.Text.Json;
using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Schemas;
using Chronik.Server.Tests.Logins;

namespace Chronik.Server.Tests.Registry;

/// <summary>Producers that write to _schemas themselves. Nine of these schemas fit into the limit.</summary>
public sealed class DirectWriteTests
{
    private const int Sent = 30;

    [Fact]
    public async Task Batches_in_flight_do_not_pass_the_limit_and_a_deletion_makes_room()
    {
        await using LoginHost broker = await LoginHost.StartAsync(
            ("chronik.kafka.listeners", "127.0.0.1:0"), ("chronik.registry", "127.0.0.1:0"), (SchemaMemory.Key, "200000"));
        await TestCluster.CreateTopicAsync(broker.Host.Node!, TopicNames.Schemas, partitions: 1, replicas: 1);
        using KafkaClient client = await KafkaClient.ConnectAsync(broker.Host.KafkaEndpoints[0]);
        await Eventually.GetAsync(() => CallAsync(Write(1)), answer => answer.ErrorCode == 0);

        for (int id = 2; id <= Sent; id++) await client.SendAsync(Write(id), 9);
        for (int id = 2; id <= Sent; id++) await client.ReceiveAsync<ProduceResponse>();

        Assert.InRange(await broker.Host.Schemas!.ReadAsync(image => image.VersionCount, default), 2, 9);
        for (int id = 2; id <= Sent; id++) await CallAsync(Write(id));
        Assert.Equal(9, await broker.Host.Schemas.ReadAsync(image => image.VersionCount, default));
        ProduceResponse.PartitionProduceResponse refused = await CallAsync(Write(Sent + 1));
        Assert.Equal(KafkaError.PolicyViolation, (KafkaError)refused.ErrorCode);
        Assert.Contains("of 200000 bytes (chronik.limits.schema-memory)", refused.ErrorMessage, StringComparison.Ordinal);
        Assert.Equal(0, (await CallAsync(Write(1))).ErrorCode);
        Assert.Equal(0, (await CallAsync(Write(1, isTombstone: true))).ErrorCode);

        // A batch that is refused for another reason gives its memory back.
        ProduceRequest wrong = Write(Sent + 2);
        wrong.Acks = 7;
        Assert.Equal(KafkaError.InvalidRequiredAcks, (KafkaError)(await CallAsync(wrong)).ErrorCode);
        Assert.Equal(0, (await CallAsync(Write(Sent + 1))).ErrorCode);

        // A batch that follows a deletion in flight is not refused for good.
        await client.SendAsync(Write(Sent + 1, isTombstone: true), 9);
        await client.SendAsync(Write(Sent + 2), 9);
        await client.ReceiveAsync<ProduceResponse>();
        KafkaError next = (KafkaError)(await client.ReceiveAsync<ProduceResponse>()).Responses[0].PartitionResponses[0].ErrorCode;
        Assert.Contains(next, (KafkaError[])[KafkaError.None, KafkaError.NotEnoughReplicas]);

        async Task<ProduceResponse.PartitionProduceResponse> CallAsync(ProduceRequest request) =>
            (await client.CallAsync(request, 9)).Responses[0].PartitionResponses[0];
    }

    private static ProduceRequest Write(int id, bool isTombstone = false)
    {
        string schema = $$"""{"type":"int","x":"{{id}}{{new string('x', 10_000)}}"}""";
        byte[] key = new RecordKey(RecordKey.Schema, $"s{id}", 1).ToBytes();
        byte[]? value = isTombstone ? null : JsonSerializer.SerializeToUtf8Bytes(new { id, schema });
        return KafkaClient.Produce(TopicNames.Schemas, new RecordBatchBuilder().Add(1_000, key, value).Build());
    }
}
