using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>DeleteShareGroupOffsets: makes a share group without members forget topics.</summary>
internal sealed class DeleteShareGroupOffsetsHandler(GatewayServices services)
    : GroupHandler<DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse>(services, ApiKey.DeleteShareGroupOffsets)
{
    protected override void Authorize(DeleteShareGroupOffsetsRequest body, RequestAccess<DeleteShareGroupOffsetsResponse> access)
    {
        if (!access.Require(AclOperation.Delete, AclResource.Group(body.GroupId))) return;
        access.Filter(body.Topics, AclOperation.Read, topic => AclResource.Topic(topic.TopicName), (answer, topic, error) =>
        {
            if (answer.ErrorCode == (short)KafkaError.None)
                answer.Responses.Add(new() { TopicName = topic.TopicName, ErrorCode = (short)error });
        });
    }

    protected override string GroupIdOf(DeleteShareGroupOffsetsRequest body) => body.GroupId;
}
