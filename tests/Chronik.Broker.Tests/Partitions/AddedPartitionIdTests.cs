using Chronik.Broker.Partitions;
using Chronik.Broker.Schedules;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>A cancellation reaches a node whose metadata lack the partition with its record.</summary>
public sealed class AddedPartitionIdTests
{
    [Fact]
    public async Task A_cancellation_finds_the_record_in_a_partition_that_its_node_did_not_know()
    {
        await using NodeFixture node = await NodeFixture.StartAsync();
        Partition first = await CreateScheduleAsync(node);
        RecordBatchBuilder cancellation = BatchWith(ScheduleHeaders.Cancel);
        IdWrite write = WriteOf(node.Node.Schedules, node, first, cancellation);
        await node.Node.SubmitAsync(new CreatePartitions([new MorePartitions("later", 2)]), Eventually.Timeout);
        Partition added = node.Node.Find(new TopicPartition("later", 1))!;
        Assert.Equal(KafkaError.None, (await node.AppendAsync(added, BatchWith(ScheduleHeaders.Id))).Error);

        await write.PrepareAsync();
        Assert.Null(write.RetryReason);
        AppendResult appended = await node.AppendAsync(first, cancellation);
        AppendResult answer = await write.FinishAsync(appended with { LogAppendTimeMs = write.NotBeforeMs });

        Assert.Equal(KafkaError.None, answer.Error);
        await Eventually.TrueAsync(() => added.View.HighWatermark.Value == 2); // The record and its cancellation.
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task Without_a_controller_the_client_must_send_its_cancellation_again()
    {
        await using NodeFixture node = await NodeFixture.StartAsync();
        Partition first = await CreateScheduleAsync(node);
        ScheduleIds cutOff = node.Node.Schedules with { ReadMetadata = () => Task.FromResult<MetadataImage?>(null) };
        IdWrite write = WriteOf(cutOff, node, first, BatchWith(ScheduleHeaders.Cancel));

        await write.PrepareAsync();

        Assert.Contains("no controller answers", write.RetryReason);
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_cancellation_is_not_acknowledged_if_its_topic_was_deleted_before_the_search()
    {
        await using NodeFixture node = await NodeFixture.StartAsync();
        Partition first = await CreateScheduleAsync(node);
        RecordBatchBuilder cancellation = BatchWith(ScheduleHeaders.Cancel);
        ScheduleIds deleted = node.Node.Schedules with { ReadMetadata = () => Task.FromResult<MetadataImage?>(MetadataImage.Empty) };

        AppendResult answer = await WriteOf(deleted, node, first, cancellation).FinishAsync(await node.AppendAsync(first, cancellation));

        Assert.Equal(KafkaError.NotEnoughReplicasAfterAppend, answer.Error);
    }

    private static async Task<Partition> CreateScheduleAsync(NodeFixture node)
    {
        await node.CreateAsync("orders");
        return await node.CreateAsync("later", 1, [new("schedule.target", "orders"), new("schedule.delay.ms", "3600000")]);
    }

    private static RecordBatchBuilder BatchWith(string header) =>
        new RecordBatchBuilder().Add(1_000, null, "value"u8.ToArray(), [new(header, "x"u8.ToArray())]);

    private static IdWrite WriteOf(ScheduleIds ids, NodeFixture node, Partition partition, RecordBatchBuilder batch)
    {
        TopicImage topic = node.Node.Metadata.Topics["later"];
        Assert.True(ScheduleConfigs.HasTopicScope(topic));
        return IdWrite.Of(ids, topic, partition.Id.Partition, partition.View.Config, new RecordBatchView(batch.Build()))!;
    }
}
