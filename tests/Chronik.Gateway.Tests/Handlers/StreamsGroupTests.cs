using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Tests;

public sealed class StreamsGroupTests
{
    private const sbyte MissingInternalTopics = 3;

    [Fact]
    public async Task Internal_topics_that_a_group_misses_are_created()
    {
        await using GatewayHost host = await GatewayHost.StartAsync();
        using KafkaClient client = await host.ConnectAsync();
        StreamsGroupHeartbeatRequest heartbeat = new() { GroupId = "g", MemberId = "m" };
        host.Node.Coordinator = (_, request, _) => Task.FromResult<IResponseMessage?>(request switch
        {
            StreamsGroupHeartbeatRequest => new StreamsGroupHeartbeatResponse
            {
                Status = [new() { StatusCode = MissingInternalTopics, StatusDetail = "missing" }],
            },
            StreamsGroupDescribeRequest => new StreamsGroupDescribeResponse { Groups = [Described()] },
            _ => null,
        });
        Assert.Equal("missing", (await client.CallAsync(heartbeat, 0)).Status!.Single().StatusDetail);
        TopicImage topic = host.Node.Metadata.Topics["changelog"];
        Assert.Equal((3, "compact"), (topic.Partitions.Length, topic.Configs["cleanup.policy"]));
        Assert.False(host.Node.Metadata.Topics.ContainsKey("unknown size"));
        Assert.True(host.Node.LastTimeout <= TimeSpan.FromSeconds(1), "the next heartbeat and commits wait for this");

        host.Node.SubmitFails = new TimeoutException("too late");
        Assert.Equal("missing", (await client.CallAsync(heartbeat, 0)).Status!.Single().StatusDetail); // Asks for nothing that exists.
        host.Node.Apply(new TopicDeleted(topic.Id));
        Assert.Equal("missing; too late", (await client.CallAsync(heartbeat, 0)).Status!.Single().StatusDetail);

        foreach (string forbidden in (string[])[TopicNames.ConsumerOffsets, "no name"])
        {
            heartbeat.Topology = new() { Subtopologies = [new() { SourceTopics = [forbidden] }] };
            Assert.Equal((short)KafkaError.StreamsInvalidTopology, (await client.CallAsync(heartbeat, 0)).ErrorCode);
        }
    }

    private static StreamsGroupDescribeResponse.DescribedGroup Described() => new()
    {
        Topology = new()
        {
            Subtopologies =
            [
                new()
                {
                    StateChangelogTopics =
                    [
                        new() { Name = "changelog", Partitions = 3, TopicConfigs = [new() { Key = "cleanup.policy", Value = "compact" }] },
                    ],
                    RepartitionSourceTopics = [new() { Name = "unknown size" }],
                },
            ],
        },
    };
}
