using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Gateway.Produce;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Gateway.Handlers;

/// <summary>
/// Produce: versions 0 to 2 are advertised, as in Kafka (KAFKA-18659), but refused, because their message formats are not supported.
/// </summary>
internal sealed class ProduceHandler(GatewayServices services)
    : AuthorizingHandler<ProduceRequest, ProduceResponse>(services, ApiKey.Produce)
{
    public override short MinAdvertisedVersion => 0;

    protected override void Authorize(ProduceRequest body, RequestAccess<ProduceResponse> access)
    {
        if (body.TopicData.Exists(topic => topic.PartitionData.Exists(HasTransaction)))
        {
            if (body.TransactionalId is null) access.Refuse(KafkaError.TransactionalIdAuthorizationFailed);
            else access.Require(AclOperation.Write, AclResource.TransactionalId(body.TransactionalId));
            if (access.Refusal != KafkaError.None) return;
        }

        access.RequireNothing(); // The request as a whole needs no further permission. Topics are denied one by one.
        bool hasIds = access.Version >= ProduceOperation.FirstVersionWithTopicIds;
        foreach (ProduceRequest.TopicProduceData topic in body.TopicData)
        {
            AclResource? resource = hasIds ? access.Topic(topic.TopicId) : AclResource.Topic(topic.Name);
            if (resource is { } known && !access.Allows(AclOperation.Write, known)) access.Deny(topic);
        }
    }

    protected override void Serve(ProduceRequest body, Request request, RequestAccess<ProduceResponse>? access)
    {
        ProduceOperation operation = new(Services, body, request, access);

        // A request that waits for its coordinator or for schemas also holds up the later ones, so that batches stay in order.
        OrderedWork waiting = request.Connection.WaitingProduces;
        Task confirmed = operation.RunChecksAsync();
        if (waiting.IsFree && confirmed.IsCompleted) operation.Start();
        else waiting.Add(operation, confirmed);
    }

    private static bool HasTransaction(ProduceRequest.PartitionProduceData data) =>
        data.Records is MemoryRecords { Memory: { Length: >= RecordBatchView.HeaderSize } batch }
        && new RecordBatchView(batch.Span).IsTransactional;
}
