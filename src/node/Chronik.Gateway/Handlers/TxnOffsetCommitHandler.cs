using Chronik.Broker.Coordinators;
using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;

namespace Chronik.Gateway.Handlers;

/// <summary>
/// TxnOffsetCommit: a group's offsets that take effect when a transaction commits. The coordinator must first confirm that the transaction
/// is open. From version 5 on, this request also adds the offsets' partition to the transaction (KIP-890).
/// </summary>
internal sealed class TxnOffsetCommitHandler(GatewayServices services)
    : GroupHandler<TxnOffsetCommitRequest, TxnOffsetCommitResponse>(services, ApiKey.TxnOffsetCommit)
{
    private const short FirstVersionThatAddsPartition = 5;
    private const short FirstVersionWithAbortable = 4;

    protected override void Authorize(TxnOffsetCommitRequest body, RequestAccess<TxnOffsetCommitResponse> access)
    {
        if (!access.Require(AclOperation.Write, AclResource.TransactionalId(body.TransactionalId))
            || !access.Require(AclOperation.Read, AclResource.Group(body.GroupId))) return;
        access.Filter(
            body.Topics, AclOperation.Read, topic => AclResource.Topic(topic.Name),
            (answer, topic, error) => answer.Topics.Add(Refused(topic.Name, topic.Partitions, error)));
    }

    protected override async ValueTask<TxnOffsetCommitResponse> HandleAsync(TxnOffsetCommitRequest body, Request request)
    {
        if (Services.Node.OffsetsPartitionOf(body.GroupId) is not { } offsetsPartition
            || Services.Node.Find(offsetsPartition) is not { View.IsLeader: true } partition)
            return Refused(body, request, KafkaError.NotCoordinator);
        PartitionView view = partition.View;
        KafkaOffset? confirmedAt = null;
        if (!view.Transactions.IsOpen(body.ProducerId, body.ProducerEpoch))
        {
            // The transaction may end while its coordinator is asked. confirmedAt remembers the high watermark, so that the append can
            // detect that. Versions that add the partition also raise the producer's epoch for each transaction, which is enough.
            bool adds = request.Version >= FirstVersionThatAddsPartition;
            confirmedAt = view.ConfirmedNow(isRaised: adds);
            IReadOnlyList<KafkaError> errors = await Services.Node.JoinTransactionAsync(
                new JoinTransaction(body.TransactionalId, body.ProducerId, body.ProducerEpoch, adds, [offsetsPartition]))
                .ConfigureAwait(false);
            if (errors[0] != KafkaError.None) return Refused(body, request, ForClient(errors[0], request.Version));
        }

        List<TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic> unknown = TakeUnknown(body);
        if (body.Topics.Count == 0 && unknown.Count > 0) return new() { Topics = unknown };
        IResponseMessage? answer = await Services.Node.AskGroupCoordinatorAsync(
            body.GroupId, body, request.Version, OriginOf(request), confirmedAt).ConfigureAwait(false);
        if (answer is not TxnOffsetCommitResponse response) return Refused(body, request, KafkaError.NotCoordinator);
        foreach (TxnOffsetCommitResponse.TxnOffsetCommitResponsePartition result in response.Topics.SelectMany(topic => topic.Partitions))
            result.ErrorCode = (short)ForClient((KafkaError)result.ErrorCode, request.Version);
        response.Topics.AddRange(unknown);
        return response;
    }

    private TxnOffsetCommitResponse Refused(TxnOffsetCommitRequest body, Request request, KafkaError error) =>
        Failure(body, request, error);

    /// <summary>Removes unknown partitions from the request.</summary>
    private List<TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic> TakeUnknown(TxnOffsetCommitRequest body)
    {
        MetadataImage image = Services.Node.Metadata;
        List<TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic> refused = [];
        foreach (TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic topic in body.Topics)
        {
            int count = image.Topics.TryGetValue(topic.Name, out TopicImage? known) ? known.Partitions.Length : 0;
            List<TxnOffsetCommitRequest.TxnOffsetCommitRequestPartition> unknown =
                topic.Partitions.FindAll(partition => (uint)partition.PartitionIndex >= (uint)count);
            if (unknown.Count == 0) continue;
            topic.Partitions.RemoveAll(unknown.ToHashSet().Contains);
            refused.Add(Refused(topic.Name, unknown, KafkaError.UnknownTopicOrPartition));
        }

        body.Topics.RemoveAll(topic => topic.Partitions.Count == 0);
        return refused;
    }

    private static TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic Refused(
        string topic, List<TxnOffsetCommitRequest.TxnOffsetCommitRequestPartition> partitions, KafkaError error) => new()
        {
            Name = topic,
            Partitions = partitions.ConvertAll(partition => new TxnOffsetCommitResponse.TxnOffsetCommitResponsePartition
            {
                PartitionIndex = partition.PartitionIndex,
                ErrorCode = (short)error,
            }),
        };

    // Temporary errors become the one that all clients retry.
    private static KafkaError ForClient(KafkaError error, short version) => error switch
    {
        KafkaError.ConcurrentTransactions or KafkaError.CoordinatorNotAvailable or KafkaError.NotCoordinator =>
            KafkaError.CoordinatorLoadInProgress,
        KafkaError.ProducerFenced => KafkaError.InvalidProducerEpoch,
        KafkaError.InvalidTxnState when version >= FirstVersionWithAbortable => KafkaError.TransactionAbortable,
        _ => error,
    };
}
