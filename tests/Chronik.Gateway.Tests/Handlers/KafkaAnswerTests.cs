using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Replication;

namespace Chronik.Gateway.Tests;

/// <summary>Answers to admin clients that must equal those of Apache Kafka.</summary>
public sealed class KafkaAnswerTests
{
    [Fact]
    public async Task The_start_of_an_empty_log_has_the_leaders_epoch()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        host.Node.CreateTopic("t");
        host.Node.Show("t", view => view with { Epochs = EpochHistory.Empty });
        using KafkaClient client = await host.ConnectAsync();
        ListOffsetsRequest ask = new() { ReplicaId = -1, Topics = [new() { Name = "t", Partitions = [new() { Timestamp = -2 }] }] };
        ListOffsetsResponse.ListOffsetsPartitionResponse answer = (await client.CallAsync(ask, 9)).Topics[0].Partitions[0];
        Assert.Equal((0L, 3, (short)0), (answer.Offset, answer.LeaderEpoch, answer.ErrorCode));
    }

    [Fact]
    public async Task Offsets_of_partitions_that_do_not_exist_are_not_deleted_silently()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        host.Node.CreateTopic("t");
        OffsetDeleteRequest? asked = null;
        host.Node.Coordinator = (_, request, _) =>
        {
            asked = (OffsetDeleteRequest)request;
            return Task.FromResult<Protocol.IResponseMessage?>(
                new OffsetDeleteResponse { Topics = [new() { Name = "t", Partitions = [new() { PartitionIndex = 0 }] }] });
        };
        using KafkaClient client = await host.ConnectAsync();
        OffsetDeleteRequest unknown = new() { GroupId = "g", Topics = [new() { Name = "gone", Partitions = [new()] }] };
        Assert.Equal(
            (short)KafkaError.UnknownTopicOrPartition, (await client.CallAsync(unknown, 0)).Topics[0].Partitions[0].ErrorCode);
        Assert.Null(asked);

        OffsetDeleteRequest mixed = new()
        {
            GroupId = "g",
            Topics = [new() { Name = "t", Partitions = [new() { PartitionIndex = 0 }, new() { PartitionIndex = 7 }] }],
        };
        OffsetDeleteResponse answer = await client.CallAsync(mixed, 0);
        Assert.Equal([0], asked!.Topics[0].Partitions.Select(partition => partition.PartitionIndex));
        Assert.Equal(
            [(0, (short)KafkaError.None), (7, (short)KafkaError.UnknownTopicOrPartition)],
            answer.Topics.SelectMany(topic => topic.Partitions).Select(p => (p.PartitionIndex, p.ErrorCode)));
    }

    [Theory]
    [InlineData(true, false, KafkaError.PolicyViolation)]
    [InlineData(true, true, KafkaError.None)]
    [InlineData(false, true, KafkaError.None)]
    internal async Task Records_are_not_deleted_where_the_topic_is_only_compacted(bool isCompacted, bool isDeleted, KafkaError expected)
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        host.Node.CreateTopic("t");
        host.Node.Show("t", view => view with { Config = view.Config with { IsCompacted = isCompacted, IsDeleted = isDeleted } });
        using KafkaClient client = await host.ConnectAsync();
        DeleteRecordsRequest delete = new()
        {
            TimeoutMs = 1_000,
            Topics = [new() { Name = "t", Partitions = [new() { PartitionIndex = 0, Offset = -1 }] }],
        };
        Assert.Equal((short)expected, (await client.CallAsync(delete, 2)).Topics[0].Partitions[0].ErrorCode);
    }
}
