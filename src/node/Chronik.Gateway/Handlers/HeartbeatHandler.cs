using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>Heartbeat: a member stays in a classic group, and learns whether it has to join again.</summary>
internal sealed class HeartbeatHandler(GatewayServices services)
    : GroupHandler<HeartbeatRequest, HeartbeatResponse>(services, ApiKey.Heartbeat)
{
    protected override void Authorize(HeartbeatRequest body, RequestAccess<HeartbeatResponse> access) =>
        access.Require(AclOperation.Read, AclResource.Group(body.GroupId));

    protected override string GroupIdOf(HeartbeatRequest body) => body.GroupId;
}
