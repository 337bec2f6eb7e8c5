using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>OffsetDelete: deletes a group's offsets of topics that no member reads (KIP-496). Refuses unknown partitions here.</summary>
internal sealed class OffsetDeleteHandler(GatewayServices services)
    : GroupHandler<OffsetDeleteRequest, OffsetDeleteResponse>(services, ApiKey.OffsetDelete)
{
    protected override void Authorize(OffsetDeleteRequest body, RequestAccess<OffsetDeleteResponse> access)
    {
        if (!access.Require(AclOperation.Delete, AclResource.Group(body.GroupId))) return;
        access.Filter(body.Topics, AclOperation.Read, topic => AclResource.Topic(topic.Name), (answer, topic, error) =>
        {
            if (answer.ErrorCode != (short)KafkaError.None) return;
            answer.Topics.Add(new() { Name = topic.Name, Partitions = topic.Partitions.ConvertAll(asked => Refused(asked, error)) });
        });
    }

    protected override async ValueTask<OffsetDeleteResponse> HandleAsync(OffsetDeleteRequest body, Request request)
    {
        MetadataImage image = Services.Node.Metadata;
        List<OffsetDeleteResponse.OffsetDeleteResponseTopic> refused = new();
        foreach (OffsetDeleteRequest.OffsetDeleteRequestTopic topic in body.Topics)
        {
            int count = image.Topics.TryGetValue(topic.Name, out TopicImage? known) ? known.Partitions.Length : 0;
            List<OffsetDeleteRequest.OffsetDeleteRequestPartition> unknown =
                topic.Partitions.FindAll(partition => (uint)partition.PartitionIndex >= (uint)count);
            if (unknown.Count > 0)
            {
                refused.Add(new()
                {
                    Name = topic.Name,
                    Partitions = unknown.ConvertAll(asked => Refused(asked, KafkaError.UnknownTopicOrPartition)),
                });
                topic.Partitions.RemoveAll(unknown.ToHashSet().Contains);
            }
        }

        body.Topics.RemoveAll(topic => topic.Partitions.Count == 0);
        if (body.Topics.Count == 0 && refused.Count > 0) return new OffsetDeleteResponse { Topics = refused };
        OffsetDeleteResponse response = await AskCoordinatorAsync(body.GroupId, body, request).ConfigureAwait(false);
        if (response.ErrorCode == (short)KafkaError.None) response.Topics.AddRange(refused);
        return response;
    }

    private static OffsetDeleteResponse.OffsetDeleteResponsePartition Refused(
        OffsetDeleteRequest.OffsetDeleteRequestPartition partition, KafkaError error) =>
        new() { PartitionIndex = partition.PartitionIndex, ErrorCode = (short)error };
}
