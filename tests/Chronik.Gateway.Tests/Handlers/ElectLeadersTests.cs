using Chronik.Broker.Leadership;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Tests;

/// <summary>ElectLeaders, in every version.</summary>
public sealed class ElectLeadersTests
{
    [Fact]
    public async Task Leadership_returns_to_the_preferred_replicas()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        TopicImage topic = host.Node.CreateTopicOn(host.Node.AddBroker(8), "t");
        List<LeaderMove> asked = [];
        host.Node.MoveLeader = move =>
        {
            asked.Add(move);
            return new ItemResult(KafkaError.None, null);
        };
        using KafkaClient client = await host.ConnectAsync();
        for (short version = 0; version <= 2; version++)
        {
            asked.Clear();
            ElectLeadersResponse response = await client.CallAsync(Request(0, "t", 0, 7), version);
            Assert.Equal([new LeaderMove(topic.Id, 0, new NodeId(8))], asked);
            Assert.Equal(
                [(0, KafkaError.None), (7, KafkaError.UnknownTopicOrPartition)],
                Assert.Single(response.ReplicaElectionResults).PartitionResult.Select(one => (one.PartitionId, (KafkaError)one.ErrorCode)));
        }

        ElectLeadersResponse unknown = await client.CallAsync(Request(0, "u", 0), 2);
        Assert.Equal((short)KafkaError.UnknownTopicOrPartition, unknown.ReplicaElectionResults[0].PartitionResult[0].ErrorCode);
    }

    [Fact]
    public async Task Without_named_partitions_those_without_their_preferred_leader_are_returned()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        NodeId other = host.Node.AddBroker(8);
        TopicImage moved = host.Node.CreateTopicOn(other, "moved");
        TopicImage stuck = host.Node.CreateTopicOn(other, "stuck");
        TopicImage dead = host.Node.CreateTopicOn(other, "dead");
        host.Node.CreateTopicOn(other, "fine");
        host.Node.MoveLeader = move => new ItemResult(
            move.Topic == moved.Id ? KafkaError.None
            : move.Topic == stuck.Id ? KafkaError.PreferredLeaderNotAvailable
            : move.Topic == dead.Id ? KafkaError.LeaderNotAvailable
            : KafkaError.ElectionNotNeeded,
            null);
        using KafkaClient client = await host.ConnectAsync();
        ElectLeadersResponse response = await client.CallAsync(new ElectLeadersRequest { TopicPartitions = null, TimeoutMs = 1_000 }, 2);
        const KafkaError NotAvailable = KafkaError.PreferredLeaderNotAvailable;
        Assert.Equal(
            [("dead", NotAvailable), ("moved", KafkaError.None), ("stuck", NotAvailable)],
            response.ReplicaElectionResults.Select(one => (one.Topic, (KafkaError)one.PartitionResult[0].ErrorCode)).Order());
    }

    [Theory]
    [InlineData(1, "led", 0, KafkaError.ElectionNotNeeded, "node 8 leads it")]
    [InlineData(1, "dead", 0, KafkaError.EligibleLeadersNotAvailable, "there are no unclean elections")]
    [InlineData(1, "led", 7, KafkaError.UnknownTopicOrPartition, "led-7")]
    [InlineData(1, "nope", 0, KafkaError.UnknownTopicOrPartition, "nope-0")]
    [InlineData(5, "led", 0, KafkaError.InvalidRequest, "type 5")]
    internal async Task An_unclean_election_is_refused_with_the_reason(
        sbyte type, string topic, int partition, KafkaError error, string message)
    {
        await using GatewayHost host = await HostWithLedAndDeadAsync();
        using KafkaClient client = await host.ConnectAsync();
        ElectLeadersResponse response = await client.CallAsync(Request(type, topic, partition), 2);
        ElectLeadersResponse.PartitionResult result = response.ReplicaElectionResults[0].PartitionResult[0];
        Assert.Equal(error, (KafkaError)result.ErrorCode);
        Assert.Contains(message, result.ErrorMessage, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unclean_election_of_all_partitions_names_those_without_a_leader()
    {
        await using GatewayHost host = await HostWithLedAndDeadAsync();
        using KafkaClient client = await host.ConnectAsync();
        ElectLeadersResponse response = await client.CallAsync(new ElectLeadersRequest { ElectionType = 1, TopicPartitions = null }, 2);
        Assert.Equal("dead", Assert.Single(response.ReplicaElectionResults).Topic);
    }

    private static async Task<GatewayHost> HostWithLedAndDeadAsync()
    {
        GatewayHost host = await GatewayHost.StartAsync();
        NodeId other = host.Node.AddBroker(8);
        host.Node.CreateTopicOn(other, "led");
        TopicImage dead = host.Node.CreateTopicOn(other, "dead");
        host.Node.Leaders.Remove(new PartitionId(dead.Id, 0), other);
        host.Node.MoveLeader = _ => throw new InvalidOperationException("nobody may be asked");
        return host;
    }

    private static ElectLeadersRequest Request(sbyte type, string topic, params int[] partitions) => new()
    {
        ElectionType = type,
        TopicPartitions = [new() { Topic = topic, Partitions = [.. partitions] }],
        TimeoutMs = 1_000,
    };
}
