using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>SyncGroup: the group's leader sends the assignment, and each member gets its own part.</summary>
internal sealed class SyncGroupHandler(GatewayServices services)
    : GroupHandler<SyncGroupRequest, SyncGroupResponse>(services, ApiKey.SyncGroup)
{
    private const short FirstVersionWithProtocol = 5;

    protected override void Authorize(SyncGroupRequest body, RequestAccess<SyncGroupResponse> access)
    {
        // A coordinator refuses such a request without looking at the group.
        bool isIncomplete = access.Version >= FirstVersionWithProtocol && (body.ProtocolType is null || body.ProtocolName is null);
        if (isIncomplete) access.Refuse(KafkaError.InconsistentGroupProtocol);
        else access.Require(AclOperation.Read, AclResource.Group(body.GroupId));
    }

    protected override string GroupIdOf(SyncGroupRequest body) => body.GroupId;
}
