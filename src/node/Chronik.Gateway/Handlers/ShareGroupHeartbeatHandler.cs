using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>ShareGroupHeartbeat: a member joins or leaves a share group, or stays in it and gets its assignment (KIP-932).</summary>
internal sealed class ShareGroupHeartbeatHandler(GatewayServices services)
    : GroupHandler<ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse>(services, ApiKey.ShareGroupHeartbeat)
{
    protected override void Authorize(ShareGroupHeartbeatRequest body, RequestAccess<ShareGroupHeartbeatResponse> access)
    {
        if (!access.Require(AclOperation.Read, AclResource.Group(body.GroupId))) return;
        foreach (string topic in body.SubscribedTopicNames ?? [])
            if (!access.Require(AclOperation.Describe, AclResource.Topic(topic))) return;
    }

    protected override string GroupIdOf(ShareGroupHeartbeatRequest body) => body.GroupId;
}
