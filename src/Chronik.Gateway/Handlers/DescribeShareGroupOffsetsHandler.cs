using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>DescribeShareGroupOffsets: where share groups begin in each partition, and how many records are left.</summary>
internal sealed class DescribeShareGroupOffsetsHandler(GatewayServices services)
    : GroupHandler<DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse>(
        services, ApiKey.DescribeShareGroupOffsets, FeatureLevel.Secured)
{
    protected override void Authorize(
        DescribeShareGroupOffsetsRequest body, RequestAccess<DescribeShareGroupOffsetsResponse> access)
    {
        access.Filter(
            body.Groups, AclOperation.Describe, group => AclResource.Group(group.GroupId),
            (answer, group, error) => answer.Groups.Add(new() { GroupId = group.GroupId, ErrorCode = (short)error }));
        access.Change(answer =>
        {
            foreach (DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup group in answer.Groups)
            {
                group.Topics.RemoveAll(topic =>
                    !access.Allows(AclOperation.Describe, AclResource.Topic(topic.TopicName), isAudited: false));
            }
        });
    }

    protected override async ValueTask<DescribeShareGroupOffsetsResponse> HandleAsync(
        DescribeShareGroupOffsetsRequest body, Request request)
    {
        DescribeShareGroupOffsetsResponse response = new();
        foreach (DescribeShareGroupOffsetsRequest.DescribeShareGroupOffsetsRequestGroup group in body.Groups)
            response.Groups.AddRange((await AskAsync(group.GroupId, new() { Groups = [group] }, request).ConfigureAwait(false)).Groups);
        return response;
    }
}
