using Chronik.Broker.Fitness;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Tests;

/// <summary>A node that is cut off or stalled makes its clients ask another broker.</summary>
public sealed class StaleNodeTests
{
    [Theory]
    [InlineData("leaderless", KafkaError.None)]
    [InlineData("unknown", KafkaError.LeaderNotAvailable)]
    internal async Task A_stale_answer_about_leaders_ends_its_connection(string topic, KafkaError expected)
    {
        await using GatewayHost host = await StartStaleAsync();
        using KafkaClient client = await host.ConnectAsync();
        MetadataResponse response = await client.CallAsync(MetadataOf(topic), 12);
        Assert.Equal(expected, (KafkaError)response.Topics[0].ErrorCode);
        Assert.False(host.Node.Metadata.Topics.ContainsKey("unknown"));
        await client.AssertClosedAsync();

        using KafkaClient admin = await host.ConnectAsync();
        DescribeTopicPartitionsRequest describe = new() { Topics = [new() { Name = topic }] };
        Assert.Equal(expected, (KafkaError)(await admin.CallAsync(describe, 0)).Topics[0].ErrorCode);
        await admin.AssertClosedAsync();
    }

    [Fact]
    public async Task A_stale_answer_about_a_coordinator_ends_its_connection()
    {
        await using GatewayHost host = await StartStaleAsync();
        host.Node.GroupCoordinator = NodeId.None;
        using KafkaClient client = await host.ConnectAsync();
        FindCoordinatorResponse response = await client.CallAsync(new FindCoordinatorRequest { Key = "g" }, 3);
        Assert.Equal(KafkaError.CoordinatorNotAvailable, (KafkaError)response.ErrorCode);
        await client.AssertClosedAsync();
    }

    [Fact]
    public async Task A_stale_node_keeps_the_clients_that_need_it()
    {
        await using GatewayHost host = await StartStaleAsync();
        using KafkaClient client = await host.ConnectAsync();
        Assert.NotEmpty((await client.CallAsync(MetadataOf(), 12)).Brokers);
        await client.CallAsync(MetadataOf("single"), 12);
        await client.CallAsync(MetadataOf("leaderless"), 12);
        Assert.Equal(KafkaError.None, await ProduceAsync(client, "single"));
    }

    [Fact]
    public async Task A_stalled_node_does_not_ask_a_replica_that_was_replaced()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        host.Node.CreateTopic("replaced");
        host.Node.CreateTopic("single");
        NodeId other = host.Node.AddBroker(8);
        host.Node.Leaders.Set(new PartitionId(host.Node.Metadata.Topics["replaced"].Id, 0), new LeaderLocation(other, new(99), [other]));
        host.Node.Fitness = new FitnessReport(UnfitReason.Stalled, "blocked") { IsStalled = true };
        using KafkaClient client = await host.ConnectAsync();
        Assert.Equal(KafkaError.NotLeaderOrFollower, await ProduceAsync(client, "replaced"));
        Assert.Equal(0, host.Node.Appends);
        Assert.Equal(KafkaError.None, await ProduceAsync(client, "single"));
    }

    private static async Task<GatewayHost> StartStaleAsync()
    {
        GatewayHost host = await GatewayHost.StartAsync();
        host.Node.CreateTopic("single");
        host.Node.CreateTopic("leaderless");
        host.Node.Show("leaderless", view => view with { IsLeader = false, Leader = NodeId.None });
        host.Node.IsStale = true;
        return host;
    }

    private static MetadataRequest MetadataOf(params string[] topics) =>
        new() { Topics = [.. topics.Select(name => new MetadataRequest.MetadataRequestTopic { Name = name })] };

    private static async Task<KafkaError> ProduceAsync(KafkaClient client, string topic)
    {
        ProduceResponse response = await client.CallAsync(KafkaClient.Produce(topic, KafkaClient.Batch("a")), 9);
        return (KafkaError)response.Responses[0].PartitionResponses[0].ErrorCode;
    }
}
