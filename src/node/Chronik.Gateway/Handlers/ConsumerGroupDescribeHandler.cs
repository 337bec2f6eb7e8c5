using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using DescribedGroup = Chronik.Protocol.Messages.ConsumerGroupDescribeResponse.DescribedGroup;

namespace Chronik.Gateway.Handlers;

/// <summary>ConsumerGroupDescribe: members, epochs and assignments of groups of the consumer protocol, from their coordinators.</summary>
internal sealed class ConsumerGroupDescribeHandler(GatewayServices services)
    : GroupDescribeHandler<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, DescribedGroup>(
        services, ApiKey.ConsumerGroupDescribe)
{
    protected override List<string> GroupIdsOf(ConsumerGroupDescribeRequest body) => body.GroupIds;

    protected override ConsumerGroupDescribeRequest RequestFor(string groupId) => new() { GroupIds = [groupId] };

    protected override List<DescribedGroup> GroupsOf(ConsumerGroupDescribeResponse response) => response.Groups;

    protected override DescribedGroup Refused(string groupId, KafkaError error, string? message) =>
        new() { GroupId = groupId, ErrorCode = (short)error, ErrorMessage = message };

    protected override IEnumerable<string> TopicsOf(DescribedGroup group) =>
        group.Members.SelectMany(member => member.Assignment.TopicPartitions.Concat(member.TargetAssignment.TopicPartitions))
            .Select(topic => topic.TopicName);

    protected override void AddOperations(ConsumerGroupDescribeRequest body, Request request, DescribedGroup group)
    {
        if (body.IncludeAuthorizedOperations && group.ErrorCode == 0)
            group.AuthorizedOperations = OperationsOf(request, AclResource.Group(group.GroupId));
    }
}
