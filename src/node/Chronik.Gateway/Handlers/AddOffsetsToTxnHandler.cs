using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Transactions;

namespace Chronik.Gateway.Handlers;

/// <summary>AddOffsetsToTxn: adds the partition with a group's offsets to a transaction.</summary>
internal sealed class AddOffsetsToTxnHandler(GatewayServices services)
    : ApiHandler<AddOffsetsToTxnRequest, AddOffsetsToTxnResponse>(services, ApiKey.AddOffsetsToTxn)
{
    private const short AddPartitionsVersion = 4;
    private const short FirstVersionWithProducerFenced = 2;

    protected override void Authorize(AddOffsetsToTxnRequest body, RequestAccess<AddOffsetsToTxnResponse> access)
    {
        access.Require(AclOperation.Write, AclResource.TransactionalId(body.TransactionalId));
        access.Require(AclOperation.Read, AclResource.Group(body.GroupId));
    }

    protected override async ValueTask<AddOffsetsToTxnResponse> HandleAsync(AddOffsetsToTxnRequest body, Request request)
    {
        if (body.GroupId.Length == 0) return Answer(KafkaError.InvalidGroupId);
        if (Services.Node.OffsetsPartitionOf(body.GroupId) is null)
            await Services.Node.FindGroupCoordinatorAsync(body.GroupId).ConfigureAwait(false); // Creates the offsets topic.
        if (Services.Node.OffsetsPartitionOf(body.GroupId) is not { } partition) return Answer(KafkaError.CoordinatorNotAvailable);
        AddPartitionsToTxnRequest add = new()
        {
            Transactions =
            [
                new()
                {
                    TransactionalId = body.TransactionalId,
                    ProducerId = body.ProducerId,
                    ProducerEpoch = body.ProducerEpoch,
                    Topics = [new() { Name = partition.Topic, Partitions = [partition.Partition] }],
                },
            ],
        };
        IResponseMessage? answer =
            await Services.Node.AskTransactionCoordinatorAsync(body.TransactionalId, add, AddPartitionsVersion).ConfigureAwait(false);
        if (answer is not AddPartitionsToTxnResponse added) return Answer(KafkaError.NotCoordinator);
        KafkaError error = (KafkaError)added.ResultsByTransaction[0].TopicResults[0].ResultsByPartition[0].PartitionErrorCode;
        return Answer(TransactionResponses.ForClient(error, request.Version, FirstVersionWithProducerFenced));
    }

    protected override AddOffsetsToTxnResponse Failure(AddOffsetsToTxnRequest body, Request request, KafkaError error) => Answer(error);

    private static AddOffsetsToTxnResponse Answer(KafkaError error) => new() { ErrorCode = (short)error };
}
