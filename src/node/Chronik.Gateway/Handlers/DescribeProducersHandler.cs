using Chronik.Broker.Partitions;
using Chronik.Gateway.Access;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;

namespace Chronik.Gateway.Handlers;

/// <summary>DescribeProducers: a partition's known idempotent and transactional producers (KIP-664).</summary>
internal sealed class DescribeProducersHandler(GatewayServices services)
    : ApiHandler<DescribeProducersRequest, DescribeProducersResponse>(services, ApiKey.DescribeProducers)
{
    protected override void Authorize(DescribeProducersRequest body, RequestAccess<DescribeProducersResponse> access) => access.Filter(
        body.Topics, AclOperation.Read, topic => AclResource.Topic(topic.Name),
        (answer, topic, error) => answer.Topics.Add(Refused(topic, error)));

    protected override async ValueTask<DescribeProducersResponse> HandleAsync(DescribeProducersRequest body, Request request)
    {
        DescribeProducersResponse response = new();
        LongAnswer answer = new(request);
        foreach (DescribeProducersRequest.TopicRequest topic in body.Topics)
        {
            response.Topics.Add(new() { Name = topic.Name });
            foreach (int index in topic.PartitionIndexes)
            {
                DescribeProducersResponse.PartitionResponse part = await DescribeAsync(topic.Name, index).ConfigureAwait(false);
                await answer.CountAsync(part.Write).ConfigureAwait(false);
                response.Topics[^1].Partitions.Add(part);
            }
        }

        return response;
    }

    protected override DescribeProducersResponse Failure(DescribeProducersRequest body, Request request, KafkaError error) =>
        new() { Topics = body.Topics.ConvertAll(topic => Refused(topic, error)) };

    private async Task<DescribeProducersResponse.PartitionResponse> DescribeAsync(string topic, int index)
    {
        (Partition? partition, KafkaError error) = Services.Node.FindLocalPartition(topic, index);
        if (partition is null) return Refused(index, error);
        if (!partition.View.IsLeader) return Refused(index, KafkaError.NotLeaderOrFollower);
        IReadOnlyList<ProducerSummary> producers = await partition.DescribeProducersAsync().ConfigureAwait(false);
        return new()
        {
            PartitionIndex = index,
            ActiveProducers =
            [
                .. producers.Select(producer => new DescribeProducersResponse.ProducerState
                {
                    ProducerId = producer.ProducerId,
                    ProducerEpoch = producer.ProducerEpoch,
                    LastSequence = producer.LastSequence,
                    LastTimestamp = producer.LastTimestampMs,
                    CoordinatorEpoch = producer.CoordinatorEpoch,
                    CurrentTxnStartOffset = producer.OpenSince.Value,
                }),
            ],
        };
    }

    private static DescribeProducersResponse.TopicResponse Refused(DescribeProducersRequest.TopicRequest topic, KafkaError error) =>
        new() { Name = topic.Name, Partitions = topic.PartitionIndexes.ConvertAll(index => Refused(index, error)) };

    private static DescribeProducersResponse.PartitionResponse Refused(int index, KafkaError error) =>
        new() { PartitionIndex = index, ErrorCode = (short)error };
}
