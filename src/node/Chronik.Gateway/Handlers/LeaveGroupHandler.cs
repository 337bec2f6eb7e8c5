using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>LeaveGroup: removes members from a classic group.</summary>
internal sealed class LeaveGroupHandler(GatewayServices services)
    : GroupHandler<LeaveGroupRequest, LeaveGroupResponse>(services, ApiKey.LeaveGroup)
{
    protected override void Authorize(LeaveGroupRequest body, RequestAccess<LeaveGroupResponse> access) =>
        access.Require(AclOperation.Read, AclResource.Group(body.GroupId));

    protected override string GroupIdOf(LeaveGroupRequest body) => body.GroupId;
}
