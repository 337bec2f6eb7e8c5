using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Compression;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Gateway.Tests;

public sealed class ProduceTests
{
    [Fact]
    public async Task A_batch_gets_its_offset_in_every_version()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        TopicImage topic = host.Node.CreateTopic("t");
        using KafkaClient client = await host.ConnectAsync();
        long expected = 0;
        for (short version = 3; version <= 13; version++)
        {
            ProduceRequest request = KafkaClient.Produce("t", KafkaClient.Batch("a", "b"));
            request.TopicData[0].TopicId = topic.Id.Value;
            ProduceResponse response = await client.CallAsync(request, version);
            ProduceResponse.PartitionProduceResponse partition = response.Responses[0].PartitionResponses[0];
            Assert.Equal((0, expected, -1L), (partition.ErrorCode, partition.BaseOffset, partition.LogAppendTimeMs));
            expected += 2;
        }
    }

    [Fact]
    public async Task Without_acks_there_is_no_answer_and_an_error_closes_the_connection()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        host.Node.CreateTopic("t");
        using KafkaClient client = await host.ConnectAsync();
        await client.SendAsync(KafkaClient.Produce("t", KafkaClient.Batch("a"), acks: 0), 9, expectsAnswer: false);
        await client.SendAsync(KafkaClient.Produce("t", KafkaClient.Batch("b"), acks: 0), 9, expectsAnswer: false);
        Assert.Equal(
            2, (await client.CallAsync(KafkaClient.Produce("t", KafkaClient.Batch("c")), 9)).Responses[0].PartitionResponses[0].BaseOffset);
        await client.SendAsync(KafkaClient.Produce("none", KafkaClient.Batch("d"), acks: 0), 9, expectsAnswer: false);
        await client.AssertClosedAsync();
        await host.UntilMemoryIsFree();
    }

    [Fact]
    public async Task Each_invalid_batch_is_refused_with_its_own_error()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        TopicImage topic = host.Node.CreateTopic("t", 1, KeyValuePair.Create("max.message.bytes", (string?)"500"));
        using KafkaClient client = await host.ConnectAsync();
        byte[] batch = KafkaClient.Batch("a");
        Assert.Equal(KafkaError.InvalidRequiredAcks, await SendAsync(client, KafkaClient.Produce("t", batch, acks: 2)));
        Assert.Equal(KafkaError.UnknownTopicOrPartition, await SendAsync(client, KafkaClient.Produce("none", batch)));
        Assert.Equal(KafkaError.UnknownTopicOrPartition, await SendAsync(client, KafkaClient.Produce("t", batch, partition: 1)));
        Assert.Equal(KafkaError.UnknownTopicOrPartition, await SendAsync(client, KafkaClient.Produce("t", batch, partition: -1)));
        Assert.Equal(KafkaError.UnknownTopicOrPartition, await SendAsync(client, KafkaClient.Produce(TopicNames.ClusterMetadata, batch)));
        Assert.Equal(
            KafkaError.MessageTooLarge, await SendAsync(client, KafkaClient.Produce("t", KafkaClient.Batch(new string('x', 600)))));
        byte[] inTransaction =
            new RecordBatchBuilder { IsTransactional = true, ProducerId = 1, ProducerEpoch = 0, BaseSequence = 0 }.Add(1, null, [1]).Build(
                );
        Assert.Equal(KafkaError.InvalidTxnState, await SendAsync(client, KafkaClient.Produce("t", inTransaction)));
        ProduceRequest unknownId = KafkaClient.Produce("t", batch);
        unknownId.TopicData[0].TopicId = Guid.NewGuid();
        Assert.Equal(KafkaError.UnknownTopicId, await SendAsync(client, unknownId, 13));
        Assert.Equal(0, host.Node.Appends);
        ProduceRequest fine = KafkaClient.Produce("t", batch);
        fine.TopicData[0].TopicId = topic.Id.Value;
        Assert.Equal(KafkaError.None, await SendAsync(client, fine, 13));
    }

    [Fact]
    public async Task A_topic_keeps_its_records_with_its_own_compression()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        host.Node.CreateTopic("packed", 1, KeyValuePair.Create("compression.type", (string?)"zstd"));
        host.Node.CreateTopic(
            "plain", 1, KeyValuePair.Create("compression.type", (string?)"uncompressed"),
            KeyValuePair.Create("max.message.bytes", (string?)"500"));
        using KafkaClient client = await host.ConnectAsync();
        string text = new('x', 1_000);
        Assert.Equal(KafkaError.None, await SendAsync(client, KafkaClient.Produce("packed", KafkaClient.Batch(text))));
        FetchResponse response = await client.CallAsync(KafkaClient.Fetch("packed", 0), 12);
        Records records = response.Responses[0].Partitions[0].Records!;
        byte[] kept = new byte[records.Length];
        records.CopyTo(kept);
        Assert.Equal(CompressionType.Zstd, new RecordBatchView(kept).Compression);
        Assert.True(kept.Length < 200, $"{kept.Length} bytes");

        byte[] gzip = new RecordBatchBuilder { Compression = CompressionType.Gzip }.Add(1, null, new byte[1_000]).Build();
        ProduceResponse.PartitionProduceResponse refused =
            (await client.CallAsync(KafkaClient.Produce("plain", gzip), 9)).Responses[0].PartitionResponses[0];
        Assert.Equal((short)KafkaError.MessageTooLarge, refused.ErrorCode);
        Assert.Contains("compression.type = uncompressed", refused.ErrorMessage, StringComparison.Ordinal);
        await host.UntilMemoryIsFree();
    }

    [Fact]
    public async Task A_decompressed_batch_is_limited_to_the_size_of_a_request()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(new GatewayLimits { MaxRequestBytes = 2_000 });
        host.Node.CreateTopic("plain", 1, KeyValuePair.Create("compression.type", (string?)"uncompressed"));
        using KafkaClient client = await host.ConnectAsync();
        byte[] gzip = new RecordBatchBuilder { Compression = CompressionType.Gzip }.Add(1, null, new byte[10_000]).Build();
        ProduceResponse.PartitionProduceResponse refused =
            (await client.CallAsync(KafkaClient.Produce("plain", gzip), 9)).Responses[0].PartitionResponses[0];
        Assert.Equal((short)KafkaError.MessageTooLarge, refused.ErrorCode);
        Assert.Contains("2000 bytes (chronik.gateway.max-request-bytes)", refused.ErrorMessage, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_invalid_record_is_named()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        host.Node.CreateTopic("t", 1, KeyValuePair.Create("message.timestamp.after.max.ms", (string?)"1000"));
        using KafkaClient client = await host.ConnectAsync();
        long farAhead = DateTimeOffset.UtcNow.AddDays(3).ToUnixTimeMilliseconds();
        byte[] batch = new RecordBatchBuilder().Add(5, null, [1]).Add(farAhead, null, [2]).Build();
        ProduceResponse.PartitionProduceResponse refused =
            (await client.CallAsync(KafkaClient.Produce("t", batch), 9)).Responses[0].PartitionResponses[0];
        Assert.Equal((short)KafkaError.InvalidTimestamp, refused.ErrorCode);
        Assert.Equal(1, Assert.Single(refused.RecordErrors).BatchIndex);
        Assert.NotNull(refused.ErrorMessage);
    }

    [Fact]
    public async Task Many_partitions_in_one_request_are_answered_together_in_their_order()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        host.Node.CreateTopic("a", partitions: 50);
        host.Node.CreateTopic("b", partitions: 50);
        using KafkaClient client = await host.ConnectAsync();
        ProduceRequest request = new() { Acks = -1, TimeoutMs = 30_000 };
        foreach (string topic in new[] { "b", "a" })
        {
            ProduceRequest.TopicProduceData data = new() { Name = topic };
            for (int i = 49; i >= 0; i--) data.PartitionData.Add(
                new() { Index = i, Records = new MemoryRecords(KafkaClient.Batch($"{topic}{i}")) });
            request.TopicData.Add(data);
        }

        ProduceResponse response = await client.CallAsync(request, 9);
        Assert.Equal(["b", "a"], response.Responses.Select(topic => topic.Name));
        Assert.Equal(Enumerable.Range(0, 50).Reverse(), response.Responses[1].PartitionResponses.Select(partition => partition.Index));
        Assert.All(response.Responses, topic => Assert.All(topic.PartitionResponses, partition => Assert.Equal(0, partition.ErrorCode)));
        await host.UntilMemoryIsFree();
    }

    [Fact]
    public async Task A_late_commit_returns_a_timeout_while_its_memory_stays_counted()
    {
        FakeTimeProvider time = new();
        await using GatewayHost host = await GatewayHost.StartAsync(time: time);
        host.Node.CreateTopic("t");
        host.Node.CreateTopic("held");
        host.Node.Hold("held");
        using KafkaClient client = await host.ConnectAsync();
        ProduceRequest both = KafkaClient.Produce("t", KafkaClient.Batch("a"));
        both.TimeoutMs = 3_000;
        both.TopicData.Add(KafkaClient.Produce("held", KafkaClient.Batch("b")).TopicData[0]);
        Task<ProduceResponse> answer = client.CallAsync(both, 9);
        await Eventually.TrueAsync(() => Volatile.Read(ref host.Node.Appends) == 2);
        await host.Node.Find(new TopicPartition("t", 0))!.DescribeProducersAsync(); // The partition has answered the earlier append.
        await time.AdvanceUntilAsync(TimeSpan.FromMilliseconds(100), () => answer.IsCompleted);
        Assert.True(time.GetUtcNow() >= time.Start.AddMilliseconds(both.TimeoutMs));
        ProduceResponse response = await answer;
        Assert.Equal(
            [KafkaError.None, KafkaError.RequestTimedOut],
            response.Responses.Select(topic => (KafkaError)topic.PartitionResponses[0].ErrorCode));
        string? message = response.Responses[1].PartitionResponses[0].ErrorMessage;
        Assert.Contains("was not committed within", message, StringComparison.Ordinal);
        Assert.True(host.Services.RequestBytesInUse > 0);

        // The batch is committed later nevertheless.
        host.Node.LetGo("held");
        await host.UntilMemoryIsFree();
        response = await client.CallAsync(KafkaClient.Produce("held", KafkaClient.Batch("c")), 9);
        ProduceResponse.PartitionProduceResponse next = response.Responses[0].PartitionResponses[0];
        Assert.Equal((0, 1L), (next.ErrorCode, next.BaseOffset));
    }

    [Fact]
    public async Task Only_acks_all_returns_a_timeout()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        host.Node.CreateTopic("t");
        host.Node.Hold("t");
        using KafkaClient waiting = await host.ConnectAsync();
        using KafkaClient client = await host.ConnectAsync();
        ProduceRequest one = KafkaClient.Produce("t", KafkaClient.Batch("a"), acks: 1);
        one.TimeoutMs = 0;
        await waiting.SendAsync(one, 9);
        await Eventually.TrueAsync(() => Volatile.Read(ref host.Node.Appends) == 1, "the first has arrived");

        // On one connection, some requests may wait for long and others not.
        ProduceRequest all = KafkaClient.Produce("t", KafkaClient.Batch("b"));
        all.TimeoutMs = 1;
        await client.SendAsync(all, 9);
        await client.SendAsync(KafkaClient.Produce("t", KafkaClient.Batch("c")), 9);
        Assert.Equal(
            (short)KafkaError.RequestTimedOut, (await client.ReceiveAsync<ProduceResponse>()).Responses[0].PartitionResponses[0].ErrorCode);
        host.Node.LetGo("t");
        Assert.Equal(0, (await waiting.ReceiveAsync<ProduceResponse>()).Responses[0].PartitionResponses[0].ErrorCode);
        Assert.Equal(0, (await client.ReceiveAsync<ProduceResponse>()).Responses[0].PartitionResponses[0].ErrorCode);
        await host.UntilMemoryIsFree();
    }

    private static async Task<KafkaError> SendAsync(KafkaClient client, ProduceRequest request, short version = 9) =>
        (KafkaError)(await client.CallAsync(request, version)).Responses[0].PartitionResponses[0].ErrorCode;
}
