using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>AlterShareGroupOffsets: sets the start offsets of a share group without members.</summary>
internal sealed class AlterShareGroupOffsetsHandler(GatewayServices services)
    : GroupHandler<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse>(services, ApiKey.AlterShareGroupOffsets)
{
    protected override void Authorize(AlterShareGroupOffsetsRequest body, RequestAccess<AlterShareGroupOffsetsResponse> access)
    {
        if (!access.Require(AclOperation.Read, AclResource.Group(body.GroupId))) return;
        access.Filter(body.Topics, AclOperation.Read, topic => AclResource.Topic(topic.TopicName), (answer, topic, error) =>
        {
            if (answer.ErrorCode != (short)KafkaError.None) return;
            answer.Responses.Add(new()
            {
                TopicName = topic.TopicName,
                Partitions = topic.Partitions.ConvertAll(asked => new AlterShareGroupOffsetsResponse.AlterShareGroupOffsetsResponsePartition
                {
                    PartitionIndex = asked.PartitionIndex,
                    ErrorCode = (short)error,
                }),
            });
        });
    }

    protected override string GroupIdOf(AlterShareGroupOffsetsRequest body) => body.GroupId;
}
