using Chronik.Gateway.Access;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>
/// WriteTxnMarkers: lets an administrator end a transaction that no coordinator knows (<c>kafka-transactions abort</c>). This cluster's
/// coordinators do not use this API for their markers.
/// </summary>
internal sealed class WriteTxnMarkersHandler(GatewayServices services)
    : ApiHandler<WriteTxnMarkersRequest, WriteTxnMarkersResponse>(services, ApiKey.WriteTxnMarkers)
{
    protected override void Authorize(WriteTxnMarkersRequest body, RequestAccess<WriteTxnMarkersResponse> access)
    {
        if (!access.Allows(AclOperation.Alter, AclResource.Cluster, isAudited: false))
            access.Require(AclOperation.ClusterAction, AclResource.Cluster);
    }

    protected override async ValueTask<WriteTxnMarkersResponse> HandleAsync(WriteTxnMarkersRequest body, Request request)
    {
        WriteTxnMarkersResponse response = Answer(body, KafkaError.None);
        for (int i = 0; i < body.Markers.Count; i++)
        {
            WriteTxnMarkersRequest.WritableTxnMarker marker = body.Markers[i];
            foreach (WriteTxnMarkersResponse.WritableTxnMarkerTopicResult topic in response.Markers[i].Topics)
                foreach (WriteTxnMarkersResponse.WritableTxnMarkerPartitionResult partition in topic.Partitions)
                    partition.ErrorCode = (short)await WriteAsync(marker, topic.Name, partition.PartitionIndex).ConfigureAwait(false);
        }

        return response;
    }

    protected override WriteTxnMarkersResponse Failure(WriteTxnMarkersRequest body, Request request, KafkaError error) =>
        Answer(body, error);

    private async Task<KafkaError> WriteAsync(WriteTxnMarkersRequest.WritableTxnMarker marker, string topic, int index)
    {
        if (marker.ProducerId < 0 || marker.ProducerEpoch < 0) return KafkaError.InvalidRequest;
        (_, KafkaError error) = Services.Node.FindLocalPartition(topic, index);
        return error != KafkaError.None
            ? error
            : await Services.Node.WriteMarkerAsync(
                new TopicPartition(topic, index), marker.ProducerId, marker.ProducerEpoch, marker.TransactionResult,
                marker.CoordinatorEpoch).ConfigureAwait(false);
    }

    private static WriteTxnMarkersResponse Answer(WriteTxnMarkersRequest body, KafkaError error) => new()
    {
        Markers =
        [
            .. body.Markers.Select(marker => new WriteTxnMarkersResponse.WritableTxnMarkerResult
            {
                ProducerId = marker.ProducerId,
                Topics =
                [
                    .. marker.Topics.Select(topic => new WriteTxnMarkersResponse.WritableTxnMarkerTopicResult
                    {
                        Name = topic.Name,
                        Partitions =
                        [
                            .. topic.PartitionIndexes.Select(index => new WriteTxnMarkersResponse.WritableTxnMarkerPartitionResult
                            {
                                PartitionIndex = index, ErrorCode = (short)error,
                            }),
                        ],
                    }),
                ],
            }),
        ],
    };
}
