using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>DeleteGroups: asks the coordinator of each group to delete it.</summary>
internal sealed class DeleteGroupsHandler(GatewayServices services)
    : GroupHandler<DeleteGroupsRequest, DeleteGroupsResponse>(services, ApiKey.DeleteGroups)
{
    protected override void Authorize(DeleteGroupsRequest body, RequestAccess<DeleteGroupsResponse> access) => access.Filter(
        body.GroupsNames, AclOperation.Delete, group => AclResource.Group(group),
        (answer, group, error) => answer.Results.Add(new() { GroupId = group, ErrorCode = (short)error }));

    protected override async ValueTask<DeleteGroupsResponse> HandleAsync(DeleteGroupsRequest body, Request request)
    {
        DeleteGroupsResponse response = new();
        foreach (string group in body.GroupsNames.Distinct(StringComparer.Ordinal))
        {
            DeleteGroupsRequest forGroup = new() { GroupsNames = [group] };
            response.Results.AddRange((await AskCoordinatorAsync(group, forGroup, request).ConfigureAwait(false)).Results);
        }

        return response;
    }
}
