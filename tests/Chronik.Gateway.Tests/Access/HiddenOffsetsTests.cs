using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Security;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chronik.Gateway.Tests;

/// <summary>OffsetFetch shows only the topics that a client may describe.</summary>
public sealed class HiddenOffsetsTests
{
    private const string Hidden = "hidden";

    [Fact]
    public async Task Each_answer_is_filtered_when_a_request_names_a_group_several_times()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(access: node => new HidingAccess(node));
        host.Node.Coordinator = (group, request, _) => Task.FromResult<IResponseMessage?>(new OffsetFetchResponse
        {
            Groups =
            [
                new()
                {
                    GroupId = group,
                    Topics = ((OffsetFetchRequest)request).Groups[0].Topics is null ? [new() { Name = "t" }, new() { Name = Hidden }] : [],
                },
            ],
        });
        using KafkaClient client = await host.ConnectAsync();
        OffsetFetchRequest asked = new()
        {
            Groups =
            [
                new() { GroupId = "g", Topics = null },
                new() { GroupId = "g", Topics = [new() { Name = Hidden, PartitionIndexes = [0] }] },
                new() { GroupId = "g", Topics = null },
            ],
        };
        OffsetFetchResponse answer = await client.CallAsync(asked, 8);
        Assert.Equal(["t", Hidden, "t"], answer.Groups.Select(group => Assert.Single(group.Topics).Name));
        Assert.Equal((short)KafkaError.TopicAuthorizationFailed, Assert.Single(answer.Groups[1].Topics[0].Partitions).ErrorCode);
    }

    private sealed class HidingAccess(FakeNode node)
        : AccessControl(new AccessSettings { Mode = AccessMode.On }, node, new AuditLog(NullLogger.Instance, TimeProvider.System))
    {
        protected override AclDecision Decide(Client client, AclOperation operation, AclResourceType type, string name) =>
            new(name != Hidden, AclReason.NoRule);
    }
}
