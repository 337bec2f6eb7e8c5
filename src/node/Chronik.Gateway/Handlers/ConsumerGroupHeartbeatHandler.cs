using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Groups;
using Chronik.Metadata;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Security;

namespace Chronik.Gateway.Handlers;

/// <summary>ConsumerGroupHeartbeat: a member joins or leaves a consumer group, or stays in it and gets its assignment (KIP-848).</summary>
internal sealed class ConsumerGroupHeartbeatHandler(GatewayServices services)
    : GroupHandler<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse>(services, ApiKey.ConsumerGroupHeartbeat)
{
    protected override void Authorize(ConsumerGroupHeartbeatRequest body, RequestAccess<ConsumerGroupHeartbeatResponse> access)
    {
        if (!access.Require(AclOperation.Read, AclResource.Group(body.GroupId))) return;
        foreach (string topic in body.SubscribedTopicNames ?? [])
            if (!access.Require(AclOperation.Describe, AclResource.Topic(topic))) return;
    }

    /// <summary>The coordinator also needs to know which of the topics that match an expression the client may see.</summary>
    protected override RequestOrigin OriginOf(Request request)
    {
        RequestOrigin origin = base.OriginOf(request);
        if (!Services.Access.IsUsed) return origin;
        Client client = request.Connection.Client;
        return origin with
        {
            MaySee = topic => Services.Access.Allows(client, AclOperation.Describe, AclResourceType.Topic, topic, isAudited: false),
        };
    }

    protected override string GroupIdOf(ConsumerGroupHeartbeatRequest body) => body.GroupId;
}
