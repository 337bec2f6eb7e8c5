using Chronik.Gateway.Access;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>OffsetFetch: the offsets of one group, or from version 8 on of several (KIP-709), from their coordinators.</summary>
/// <remarks>From version 10 on, clients use topic ids. The coordinator uses names, so this handler translates both ways.</remarks>
internal sealed class OffsetFetchHandler(GatewayServices services)
    : GroupHandler<OffsetFetchRequest, OffsetFetchResponse>(services, ApiKey.OffsetFetch)
{
    private const short FirstVersionWithGroups = 8;
    private const short FirstVersionWithTopicIds = 10;

    protected override void Authorize(OffsetFetchRequest body, RequestAccess<OffsetFetchResponse> access)
    {
        if (access.Version < FirstVersionWithGroups)
        {
            if (access.Require(AclOperation.Describe, AclResource.Group(body.GroupId))) AuthorizeTopics(body, access);
            return;
        }

        access.Filter(
            body.Groups, AclOperation.Describe, group => AclResource.Group(group.GroupId),
            (answer, group, error) => answer.Groups.Add(new() { GroupId = group.GroupId, ErrorCode = (short)error }));

        // Null asks for all topics of a group. Only the answer names these topics, so the answer is filtered.
        if (body.Groups.Exists(group => group.Topics is null)) access.AmendAnswer(answer => HideTopics(answer, access));
        for (int index = 0; index < body.Groups.Count; index++) AuthorizeTopics(body.Groups[index], index, access);
    }

    protected override async ValueTask<OffsetFetchResponse> HandleAsync(OffsetFetchRequest body, Request request)
    {
        OffsetFetchResponse response = await AskCoordinatorsAsync(body, request).ConfigureAwait(false);

        // A committed offset may lie in a jump that consumers do not see yet. Such an offset is lowered to the end that they see.
        await ShownCommits.ClampToShownEndsAsync(response, Services.Node).ConfigureAwait(false);
        ShownCommits.DropForeignEpochs(response, Services.Node);
        return response;
    }

    private async ValueTask<OffsetFetchResponse> AskCoordinatorsAsync(OffsetFetchRequest body, Request request)
    {
        LongAnswer size = new(request);
        if (request.Version < FirstVersionWithGroups)
            return await AskCoordinatorAsync(body.GroupId, body, request, size).ConfigureAwait(false);
        OffsetFetchResponse response = new();
        foreach (OffsetFetchRequest.OffsetFetchRequestGroup group in body.Groups)
        {
            List<OffsetFetchResponse.OffsetFetchResponseTopics> unknown = request.Version >= FirstVersionWithTopicIds
                ? ResolveIdsAndRemoveUnknown(group)
                : [];
            OffsetFetchRequest forGroup = new() { Groups = [group], RequireStable = body.RequireStable };
            OffsetFetchResponse answer = await AskCoordinatorAsync(group.GroupId, forGroup, request, size).ConfigureAwait(false);
            foreach (OffsetFetchResponse.OffsetFetchResponseGroup part in answer.Groups)
            {
                if (request.Version >= FirstVersionWithTopicIds) FillIdsAndRemoveDeleted(part);
                part.Topics.AddRange(unknown);
                response.Groups.Add(part);
            }
        }

        return response;
    }

    private static void AuthorizeTopics(OffsetFetchRequest body, RequestAccess<OffsetFetchResponse> access)
    {
        if (body.Topics is null)
        {
            access.AmendAnswer(answer => answer.Topics.RemoveAll(topic => !MayDescribe(access, topic.Name)));
            return;
        }

        List<OffsetFetchResponse.OffsetFetchResponseTopic> refused = access
            .RemoveDenied(body.Topics, AclOperation.Describe, topic => AclResource.Topic(topic.Name))
            .ConvertAll(denied => new OffsetFetchResponse.OffsetFetchResponseTopic
            {
                Name = denied.Item.Name,
                Partitions = denied.Item.PartitionIndexes.ConvertAll(partition => new OffsetFetchResponse.OffsetFetchResponsePartition
                {
                    PartitionIndex = partition,
                    CommittedOffset = KafkaOffset.Unknown.Value,
                    Metadata = "",
                    ErrorCode = (short)denied.Error,
                }),
            });
        access.AmendAnswer(answer =>
        {
            if (answer.ErrorCode == (short)KafkaError.None) answer.Topics.AddRange(refused);
        });
    }

    // Looks at every group of the answer, because a request may name a group twice. Topics with an unknown id have no name.
    private static void HideTopics(OffsetFetchResponse answer, RequestAccess<OffsetFetchResponse> access)
    {
        foreach (OffsetFetchResponse.OffsetFetchResponseGroup group in answer.Groups)
            group.Topics.RemoveAll(topic => topic.Name.Length > 0 && !MayDescribe(access, topic.Name));
    }

    // The group has the same place in the request and in the answer.
    private static void AuthorizeTopics(
        OffsetFetchRequest.OffsetFetchRequestGroup group, int index, RequestAccess<OffsetFetchResponse> access)
    {
        if (group.Topics is null) return;
        bool hasIds = access.Version >= FirstVersionWithTopicIds;
        List<OffsetFetchResponse.OffsetFetchResponseTopics> refused = access
            .RemoveDenied(group.Topics, AclOperation.Describe,
                topic => hasIds ? access.Topic(topic.TopicId) : AclResource.Topic(topic.Name))
            .ConvertAll(denied => Refused(denied.Item, denied.Error));
        access.AmendAnswer(answer =>
        {
            if (answer.Groups.ElementAtOrDefault(index) is { ErrorCode: (short)KafkaError.None } part) part.Topics.AddRange(refused);
        });
    }

    private static bool MayDescribe(RequestAccess<OffsetFetchResponse> access, string topic) =>
        access.Allows(AclOperation.Describe, AclResource.Topic(topic), isAudited: false);

    // Sets the names of known topics, and removes unknown ones from the request.
    private List<OffsetFetchResponse.OffsetFetchResponseTopics> ResolveIdsAndRemoveUnknown(OffsetFetchRequest.OffsetFetchRequestGroup group)
    {
        MetadataImage image = Services.Node.Metadata;
        List<OffsetFetchResponse.OffsetFetchResponseTopics> unknown = new();
        foreach (OffsetFetchRequest.OffsetFetchRequestTopics topic in group.Topics ?? [])
        {
            if (image.TopicsById.TryGetValue(new TopicId(topic.TopicId), out TopicImage? known)) topic.Name = known.Name;
            else unknown.Add(Refused(topic, KafkaError.UnknownTopicId));
        }

        group.Topics?.RemoveAll(topic => !image.TopicsById.ContainsKey(new TopicId(topic.TopicId)));
        return unknown;
    }

    // Topics that were deleted have no id, so their offsets are left out.
    private void FillIdsAndRemoveDeleted(OffsetFetchResponse.OffsetFetchResponseGroup group)
    {
        MetadataImage image = Services.Node.Metadata;
        group.Topics.RemoveAll(topic =>
        {
            if (!image.Topics.TryGetValue(topic.Name, out TopicImage? known)) return true;
            topic.TopicId = known.Id.Value;
            return false;
        });
    }

    private static OffsetFetchResponse.OffsetFetchResponseTopics Refused(
        OffsetFetchRequest.OffsetFetchRequestTopics topic, KafkaError error) => new()
        {
            Name = topic.Name,
            TopicId = topic.TopicId,
            Partitions =
        [
            .. topic.PartitionIndexes.Select(partition => new OffsetFetchResponse.OffsetFetchResponsePartitions
            {
                PartitionIndex = partition,
                CommittedOffset = KafkaOffset.Unknown.Value,
                Metadata = "",
                ErrorCode = (short)error,
            }),
        ],
        };
}
