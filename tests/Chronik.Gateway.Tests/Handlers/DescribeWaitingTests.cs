using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Replication;

namespace Chronik.Gateway.Tests;

public sealed class DescribeWaitingTests
{
    [Theory]
    [InlineData(-1, 0)]
    [InlineData(5, 5)]
    [InlineData(int.MaxValue, 10_000)]
    public async Task Each_partition_is_asked_once_for_a_limited_number_of_records(int wanted, int asked)
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        host.Node.CreateTopic("t", partitions: 2);
        host.Node.Moves = limit => [new SenderStatus("workers", Waiting: limit, "no target", [new WaitingRecord(DueMs: 9, Offset: 4)])];
        using KafkaClient client = await host.ConnectAsync();

        DescribeWaitingResponse answer =
            await client.CallAsync(new DescribeWaitingRequest { Topic = "t", Partitions = [1, 0, 1], MaxRecords = wanted }, 0);

        Assert.Equal([1, 0], answer.Backlogs.Select(backlog => backlog.Partition));
        Assert.All(answer.Backlogs, backlog => Assert.Equal(
            ("workers", asked, "no target", 4L), (backlog.GroupId, (int)backlog.Waiting, backlog.Problem, backlog.Next.Single().Offset)));
    }

    [Theory]
    [InlineData("t", 0, KafkaError.NotLeaderOrFollower)]
    [InlineData("t", 1, KafkaError.UnknownTopicOrPartition)]
    [InlineData("other", 0, KafkaError.UnknownTopicOrPartition)]
    internal async Task A_partition_that_is_not_led_here_is_refused(string topic, int partition, KafkaError error)
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        host.Node.CreateTopic("t");
        host.Node.Moves = _ => null;
        using KafkaClient client = await host.ConnectAsync();

        DescribeWaitingResponse answer = await client.CallAsync(new DescribeWaitingRequest { Topic = topic, Partitions = [partition] }, 0);

        Assert.Equal(error, (KafkaError)answer.ErrorCode);
    }
}
