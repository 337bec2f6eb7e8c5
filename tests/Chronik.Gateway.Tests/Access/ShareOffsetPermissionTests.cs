using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Security;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chronik.Gateway.Tests;

/// <summary>What DescribeShareGroupOffsets says about topics that the client may not see.</summary>
public sealed class ShareOffsetPermissionTests
{
    private const string Hidden = "hidden";

    [Fact]
    public async Task A_named_topic_is_refused_and_an_unnamed_one_is_left_out()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(access: node => new HidingAccess(node));
        host.Node.Coordinator = (group, request, _) =>
        {
            DescribeShareGroupOffsetsResponse answer = new() { Groups = [new() { GroupId = group }] };
            IEnumerable<string>? named = ((DescribeShareGroupOffsetsRequest)request).Groups[0].Topics?.Select(topic => topic.TopicName);
            foreach (string name in named ?? [Hidden, "open"])
                answer.Groups[0].Topics.Add(new() { TopicName = name, Partitions = [new() { StartOffset = 7 }] });
            return Task.FromResult<IResponseMessage?>(answer);
        };
        using KafkaClient client = await host.ConnectAsync();
        DescribeShareGroupOffsetsRequest asked = new()
        {
            Groups =
            [
                new() { GroupId = Hidden, Topics = [new() { TopicName = Hidden, Partitions = [0] }] },
                new() { GroupId = "all", Topics = null },
                new() { GroupId = "some", Topics = [new() { TopicName = Hidden, Partitions = [0] }, new() { TopicName = "open" }] },
            ],
        };
        Assert.Equal(
            ["all: open 7 None", "some: open 7 None", "some: hidden -1 TopicAuthorizationFailed"],
            (await client.CallAsync(asked, 1)).Groups.SelectMany(group => group.Topics.SelectMany(topic => topic.Partitions.Select(
                one => $"{group.GroupId}: {topic.TopicName} {one.StartOffset} {(KafkaError)one.ErrorCode}"))));
    }

    private sealed class HidingAccess(FakeNode node)
        : AccessControl(new AccessSettings { Mode = AccessMode.On }, node, new AuditLog(NullLogger.Instance, TimeProvider.System))
    {
        protected override AclDecision Decide(Client client, AclOperation operation, AclResourceType type, string name) =>
            new(name != Hidden, AclReason.NoRule);
    }
}
