using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using DescribedGroup = Chronik.Protocol.Messages.StreamsGroupDescribeResponse.DescribedGroup;

namespace Chronik.Gateway.Handlers;

/// <summary>StreamsGroupDescribe: topology, members and tasks of streams groups, from their coordinators (KIP-1071).</summary>
internal sealed class StreamsGroupDescribeHandler(GatewayServices services)
    : GroupDescribeHandler<StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, DescribedGroup>(services, ApiKey.StreamsGroupDescribe)
{
    protected override List<string> GroupIdsOf(StreamsGroupDescribeRequest body) => body.GroupIds;

    protected override StreamsGroupDescribeRequest RequestFor(string groupId) => new() { GroupIds = [groupId] };

    protected override List<DescribedGroup> GroupsOf(StreamsGroupDescribeResponse response) => response.Groups;

    protected override DescribedGroup Refused(string groupId, KafkaError error, string? message) =>
        new() { GroupId = groupId, ErrorCode = (short)error, ErrorMessage = message };

    protected override IEnumerable<string> TopicsOf(DescribedGroup group) =>
        (group.Topology?.Subtopologies ?? []).SelectMany(part => part.SourceTopics.Concat(part.RepartitionSinkTopics)
            .Concat(part.RepartitionSourceTopics.Concat(part.StateChangelogTopics).Select(topic => topic.Name)));

    protected override void AddOperations(StreamsGroupDescribeRequest body, Request request, DescribedGroup group)
    {
        if (body.IncludeAuthorizedOperations && group.ErrorCode == 0)
            group.AuthorizedOperations = OperationsOf(request, AclResource.Group(group.GroupId));
    }
}
