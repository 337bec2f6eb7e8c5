using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>DescribeShareGroupOffsets: where share groups begin in each partition, and how many records are left.</summary>
internal sealed class DescribeShareGroupOffsetsHandler(GatewayServices services)
    : GroupHandler<DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse>(services, ApiKey.DescribeShareGroupOffsets)
{
    protected override void Authorize(
        DescribeShareGroupOffsetsRequest body, RequestAccess<DescribeShareGroupOffsetsResponse> access)
    {
        access.Filter(
            body.Groups, AclOperation.Describe, group => AclResource.Group(group.GroupId),
            (answer, group, error) => answer.Groups.Add(new() { GroupId = group.GroupId, ErrorCode = (short)error }));
        foreach ((int index, DescribeShareGroupOffsetsRequest.DescribeShareGroupOffsetsRequestGroup group) in body.Groups.Index())
        {
            // The answer has the allowed groups first, in the order of the request.
            if (group.Topics is null) access.AmendAnswer(answer => HideTopics(answer.Groups[index], access));
            else if (access.RemoveDenied(group.Topics, AclOperation.Describe, topic => AclResource.Topic(topic.TopicName))
                is [_, ..] denied)
                access.AmendAnswer(answer => AddRefused(answer.Groups[index], denied));
        }
    }

    protected override async ValueTask<DescribeShareGroupOffsetsResponse> HandleAsync(
        DescribeShareGroupOffsetsRequest body, Request request)
    {
        DescribeShareGroupOffsetsResponse response = new();
        LongAnswer answer = new(request);
        foreach (DescribeShareGroupOffsetsRequest.DescribeShareGroupOffsetsRequestGroup group in body.Groups)
        {
            DescribeShareGroupOffsetsResponse part =
                await AskCoordinatorAsync(group.GroupId, new() { Groups = [group] }, request, answer).ConfigureAwait(false);
            response.Groups.AddRange(part.Groups);
        }

        return response;
    }

    private static void HideTopics(
        DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup group,
        RequestAccess<DescribeShareGroupOffsetsResponse> access) =>
        group.Topics.RemoveAll(topic => !access.Allows(AclOperation.Describe, AclResource.Topic(topic.TopicName), isAudited: false));

    private static void AddRefused(
        DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup group,
        List<(DescribeShareGroupOffsetsRequest.DescribeShareGroupOffsetsRequestTopic Topic, KafkaError Error)> denied)
    {
        if (group.ErrorCode != (short)KafkaError.None) return;
        foreach ((DescribeShareGroupOffsetsRequest.DescribeShareGroupOffsetsRequestTopic topic, KafkaError error) in denied)
        {
            group.Topics.Add(new() { TopicName = topic.TopicName });
            foreach (int partition in topic.Partitions)
                group.Topics[^1].Partitions.Add(new() { PartitionIndex = partition, StartOffset = -1, ErrorCode = (short)error });
        }
    }
}
