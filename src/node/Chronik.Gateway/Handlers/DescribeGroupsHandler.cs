using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>DescribeGroups: members, state and assignment of each group, from its coordinator.</summary>
internal sealed class DescribeGroupsHandler(GatewayServices services)
    : GroupHandler<DescribeGroupsRequest, DescribeGroupsResponse>(services, ApiKey.DescribeGroups)
{
    protected override void Authorize(DescribeGroupsRequest body, RequestAccess<DescribeGroupsResponse> access) => access.Filter(
        body.Groups, AclOperation.Describe, group => AclResource.Group(group),
        (answer, group, error) => answer.Groups.Add(new() { GroupId = group, ErrorCode = (short)error }));

    protected override async ValueTask<DescribeGroupsResponse> HandleAsync(DescribeGroupsRequest body, Request request)
    {
        DescribeGroupsResponse response = new();
        LongAnswer answer = new(request);
        foreach (string group in body.Groups)
        {
            DescribeGroupsRequest forGroup = new()
            {
                Groups = [group],
                IncludeAuthorizedOperations = body.IncludeAuthorizedOperations,
                IncludeRebalances = body.IncludeRebalances,
            };
            DescribeGroupsResponse part = await AskCoordinatorAsync(group, forGroup, request, answer).ConfigureAwait(false);
            response.Groups.AddRange(part.Groups);
        }

        if (body.IncludeAuthorizedOperations)
            foreach (DescribeGroupsResponse.DescribedGroup group in response.Groups)
                if (group.ErrorCode == 0) group.AuthorizedOperations = OperationsOf(request, AclResource.Group(group.GroupId));
        return response;
    }
}
