using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using DescribedGroup = Chronik.Protocol.Messages.ShareGroupDescribeResponse.DescribedGroup;

namespace Chronik.Gateway.Handlers;

/// <summary>ShareGroupDescribe: members and assignments of share groups, from their coordinators.</summary>
internal sealed class ShareGroupDescribeHandler(GatewayServices services)
    : GroupDescribeHandler<ShareGroupDescribeRequest, ShareGroupDescribeResponse, DescribedGroup>(services, ApiKey.ShareGroupDescribe)
{
    protected override List<string> GroupIdsOf(ShareGroupDescribeRequest body) => body.GroupIds;

    protected override ShareGroupDescribeRequest RequestFor(string groupId) => new() { GroupIds = [groupId] };

    protected override List<DescribedGroup> GroupsOf(ShareGroupDescribeResponse response) => response.Groups;

    protected override DescribedGroup Refused(string groupId, KafkaError error, string? message) =>
        new() { GroupId = groupId, ErrorCode = (short)error, ErrorMessage = message };

    protected override IEnumerable<string> TopicsOf(DescribedGroup group) =>
        group.Members.SelectMany(member => member.Assignment.TopicPartitions).Select(topic => topic.TopicName);

    protected override void AddOperations(ShareGroupDescribeRequest body, Request request, DescribedGroup group)
    {
        if (body.IncludeAuthorizedOperations && group.ErrorCode == 0)
            group.AuthorizedOperations = OperationsOf(request, AclResource.Group(group.GroupId));
    }
}
