using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Transactions;

namespace Chronik.Gateway.Handlers;

/// <summary>
/// AddPartitionsToTxn: adds partitions to one transaction, or from version 4 on to several, as brokers do (KIP-890). Adds either all
/// partitions of a transaction or none.
/// </summary>
internal sealed class AddPartitionsToTxnHandler(GatewayServices services)
    : TransactionHandler<AddPartitionsToTxnRequest, AddPartitionsToTxnResponse>(services, ApiKey.AddPartitionsToTxn)
{
    private const short FirstVersionWithBatches = 4;
    private const short FencedSince = 2; // The first version whose clients know the error PRODUCER_FENCED.

    protected override void Authorize(AddPartitionsToTxnRequest body, RequestAccess<AddPartitionsToTxnResponse> access)
    {
        if (access.Version >= FirstVersionWithBatches)
        {
            access.Require(AclOperation.ClusterAction, AclResource.Cluster);
            return;
        }

        if (!access.Require(AclOperation.Write, AclResource.TransactionalId(body.V3AndBelowTransactionalId))) return;
        HashSet<string> denied = [.. body.V3AndBelowTopics.Select(topic => topic.Name).Distinct(StringComparer.Ordinal)
            .Where(name => !access.Allows(AclOperation.Write, AclResource.Topic(name)))];
        if (denied.Count == 0) return;
        access.Refuse(new AddPartitionsToTxnResponse
        {
            ResultsByTopicV3AndBelow = Refused(
                body.V3AndBelowTopics,
                (topic, _) => denied.Contains(topic) ? KafkaError.TopicAuthorizationFailed : KafkaError.OperationNotAttempted),
        });
    }

    protected override async ValueTask<AddPartitionsToTxnResponse> HandleAsync(AddPartitionsToTxnRequest body, Request request)
    {
        if (request.Version < FirstVersionWithBatches)
        {
            AddPartitionsToTxnResponse.AddPartitionsToTxnResult single = await AddAsync(
                new()
                {
                    TransactionalId = body.V3AndBelowTransactionalId,
                    ProducerId = body.V3AndBelowProducerId,
                    ProducerEpoch = body.V3AndBelowProducerEpoch,
                    Topics = body.V3AndBelowTopics,
                },
                FirstVersionWithBatches).ConfigureAwait(false);
            foreach (AddPartitionsToTxnResponse.AddPartitionsToTxnPartitionResult result in
                single.TopicResults.SelectMany(topic => topic.ResultsByPartition))
            {
                result.PartitionErrorCode =
                    (short)TransactionResponses.ForClient((KafkaError)result.PartitionErrorCode, request.Version, FencedSince);
            }

            // The producer may have got its id from an earlier coordinator.
            ClientName client = ClientName.Of(request.ClientId, request.Connection.ClientHost);
            if (single.TopicResults is [{ ResultsByPartition: [{ PartitionErrorCode: 0 }, ..] }, ..])
                Services.Metrics.Notes.NoteTransactionalProducer(body.V3AndBelowProducerId, client);
            return new() { ResultsByTopicV3AndBelow = single.TopicResults };
        }

        AddPartitionsToTxnResponse response = new();
        foreach (AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction transaction in body.Transactions)
            response.ResultsByTransaction.Add(await AddAsync(transaction, request.Version).ConfigureAwait(false));
        return response;
    }

    protected override AddPartitionsToTxnResponse Failure(AddPartitionsToTxnRequest body, Request request, KafkaError error) =>
        request.Version < FirstVersionWithBatches
            ? new() { ResultsByTopicV3AndBelow = Refused(body.V3AndBelowTopics, (_, _) => error) }
            : base.Failure(body, request, error);

    private async Task<AddPartitionsToTxnResponse.AddPartitionsToTxnResult> AddAsync(
        AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction transaction, short version)
    {
        if (transaction.Topics.Exists(topic => topic.Partitions.Exists(index => Check(topic.Name, index) != KafkaError.None)))
        {
            return new()
            {
                TransactionalId = transaction.TransactionalId,
                TopicResults = Refused(transaction.Topics, ErrorOrNotAttempted),
            };
        }

        AddPartitionsToTxnRequest single = new() { Transactions = [transaction] };
        return (await AskCoordinatorAsync(transaction.TransactionalId, single, version).ConfigureAwait(false)).ResultsByTransaction[0];
    }

    private KafkaError ErrorOrNotAttempted(string topic, int index)
    {
        KafkaError error = Check(topic, index);
        return error == KafkaError.None ? KafkaError.OperationNotAttempted : error;
    }

    private KafkaError Check(string topic, int index)
    {
        if (topic is TopicNames.TransactionState or TopicNames.ClusterMetadata) return KafkaError.InvalidTopicException;
        if (!Services.Node.Metadata.Topics.TryGetValue(topic, out TopicImage? image) || (uint)index >= (uint)image.Partitions.Length)
            return KafkaError.UnknownTopicOrPartition;

        // A topic takes no marker during its import, so the transaction could not end. Clients retry this error.
        return ImportConfigs.SourceOf(image.Configs) is null ? KafkaError.None : KafkaError.ConcurrentTransactions;
    }

    private static List<AddPartitionsToTxnResponse.AddPartitionsToTxnTopicResult> Refused(
        List<AddPartitionsToTxnRequest.AddPartitionsToTxnTopic> topics, Func<string, int, KafkaError> error) =>
    [
        .. topics.Select(topic => new AddPartitionsToTxnResponse.AddPartitionsToTxnTopicResult
        {
            Name = topic.Name,
            ResultsByPartition =
            [
                .. topic.Partitions.Select(index => new AddPartitionsToTxnResponse.AddPartitionsToTxnPartitionResult
                {
                    PartitionIndex = index, PartitionErrorCode = (short)error(topic.Name, index),
                }),
            ],
        }),
    ];
}
