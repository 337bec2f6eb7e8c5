using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>ListGroups: the groups of all coordinators on this node. Clients ask every broker.</summary>
internal sealed class ListGroupsHandler(GatewayServices services)
    : GroupHandler<ListGroupsRequest, ListGroupsResponse>(services, ApiKey.ListGroups)
{
    protected override void Authorize(ListGroupsRequest body, RequestAccess<ListGroupsResponse> access)
    {
        if (access.Allows(AclOperation.Describe, AclResource.Cluster, isAudited: false)) return;
        access.AmendAnswer(answer => answer.Groups.RemoveAll(
            group => !access.Allows(AclOperation.Describe, AclResource.Group(group.GroupId), isAudited: false)));
    }

    protected override async ValueTask<ListGroupsResponse> HandleAsync(ListGroupsRequest body, Request request)
    {
        ListGroupsResponse response = new();
        foreach (IResponseMessage answer in await Services.Node.AskAllGroupCoordinatorsAsync(
            body, request.Version, OriginOf(request)).ConfigureAwait(false))
        {
            ListGroupsResponse part = (ListGroupsResponse)answer;
            response.Groups.AddRange(part.Groups);
            if (part.ErrorCode != (short)KafkaError.None) response.ErrorCode = part.ErrorCode;
        }

        return response;
    }
}
