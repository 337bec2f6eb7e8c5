using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>OffsetCommit: refuses offsets of unknown partitions, and sends the rest to the group's coordinator.</summary>
internal sealed class OffsetCommitHandler(GatewayServices services)
    : GroupHandler<OffsetCommitRequest, OffsetCommitResponse>(services, ApiKey.OffsetCommit)
{
    private const short FirstVersionWithTopicIds = 10;

    protected override void Authorize(OffsetCommitRequest body, RequestAccess<OffsetCommitResponse> access)
    {
        if (!access.Require(AclOperation.Read, AclResource.Group(body.GroupId))) return;
        bool hasIds = access.Version >= FirstVersionWithTopicIds;
        access.Filter(
            body.Topics, AclOperation.Read, topic => hasIds ? access.Topic(topic.TopicId) : AclResource.Topic(topic.Name),
            (answer, topic, error) => answer.Topics.Add(new()
            {
                Name = topic.Name,
                TopicId = topic.TopicId,
                Partitions = topic.Partitions.ConvertAll(partition => Refused(partition.PartitionIndex, error)),
            }));
    }

    protected override async ValueTask<OffsetCommitResponse> HandleAsync(OffsetCommitRequest body, Request request)
    {
        MetadataImage image = Services.Node.Metadata;
        List<OffsetCommitResponse.OffsetCommitResponseTopic> refused = new();
        List<OffsetCommitRequest.OffsetCommitRequestTopic> accepted = new(body.Topics.Count);
        foreach (OffsetCommitRequest.OffsetCommitRequestTopic topic in body.Topics)
        {
            TopicImage? found = Find(topic, image, request.Version);
            if (RemoveUnknownPartitions(topic, found, request.Version, refused) is { } known) accepted.Add(known);
        }

        body.Topics = accepted;
        if (accepted.Count == 0 && refused.Count > 0) return new OffsetCommitResponse { Topics = refused };
        OffsetCommitResponse response = await AskCoordinatorAsync(body.GroupId, body, request).ConfigureAwait(false);
        response.Topics.AddRange(refused);
        return response;
    }

    private static TopicImage? Find(OffsetCommitRequest.OffsetCommitRequestTopic topic, MetadataImage image, short version) =>
        version >= FirstVersionWithTopicIds
            ? image.TopicsById.GetValueOrDefault(new TopicId(topic.TopicId))
            : image.Topics.GetValueOrDefault(topic.Name);

    // Moves the topic's unknown partitions to "refused". Returns the topic with both its name and its id set; null if no partition is left.
    private static OffsetCommitRequest.OffsetCommitRequestTopic? RemoveUnknownPartitions(
        OffsetCommitRequest.OffsetCommitRequestTopic topic, TopicImage? image, short version,
        List<OffsetCommitResponse.OffsetCommitResponseTopic> refused)
    {
        List<OffsetCommitRequest.OffsetCommitRequestPartition> unknown =
            topic.Partitions.FindAll(partition => image is null || (uint)partition.PartitionIndex >= (uint)image.Partitions.Length);
        if (unknown.Count > 0)
        {
            KafkaError error = image is null && version >= FirstVersionWithTopicIds
                ? KafkaError.UnknownTopicId
                : KafkaError.UnknownTopicOrPartition;
            refused.Add(new()
            {
                Name = topic.Name,
                TopicId = topic.TopicId,
                Partitions = unknown.ConvertAll(partition => Refused(partition.PartitionIndex, error)),
            });
        }

        if (image is null || unknown.Count == topic.Partitions.Count) return null;
        topic.Name = image.Name;
        topic.TopicId = image.Id.Value;
        if (unknown.Count > 0) topic.Partitions.RemoveAll(unknown.ToHashSet().Contains);
        return topic;
    }

    private static OffsetCommitResponse.OffsetCommitResponsePartition Refused(int partition, KafkaError error) =>
        new() { PartitionIndex = partition, ErrorCode = (short)error };
}
