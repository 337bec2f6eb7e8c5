using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>JoinGroup: the answer comes at the end of the rebalance.</summary>
internal sealed class JoinGroupHandler(GatewayServices services)
    : GroupHandler<JoinGroupRequest, JoinGroupResponse>(services, ApiKey.JoinGroup)
{
    protected override void Authorize(JoinGroupRequest body, RequestAccess<JoinGroupResponse> access) =>
        access.Require(AclOperation.Read, AclResource.Group(body.GroupId));

    protected override string GroupIdOf(JoinGroupRequest body) => body.GroupId;
}
