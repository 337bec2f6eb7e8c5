using Akka.Actor;
using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Broker.Threads;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Transactions;

namespace Chronik.Broker.Coordinators;

/// <summary>
/// To /user/chronik/rpc of a transaction's coordinator: add partitions to the transaction, or check that it has them. Answered with
/// <see cref="TransactionJoined"/>.
/// </summary>
/// <param name="TransactionalId">The transaction.</param>
/// <param name="ProducerId">Its producer.</param>
/// <param name="ProducerEpoch">The producer's epoch.</param>
/// <param name="Adds">False only checks.</param>
/// <param name="Partitions">The partitions.</param>
internal sealed record JoinTransaction(
    string TransactionalId, long ProducerId, short ProducerEpoch, bool Adds, IReadOnlyList<TopicPartition> Partitions) : IRpcMessage;

/// <summary>One result for each partition.</summary>
internal sealed record TransactionJoined(IReadOnlyList<KafkaError> Errors) : IRpcMessage;

/// <summary>Finds a transaction's coordinator and the leaders of its partitions, on any node. Thread-safe.</summary>
internal sealed class TransactionRouter(
    NodeContext node, PartitionLocator locator, NodeRpcClient rpc, CommandRouter commands, LocalCoordinators coordinators,
    MarkerWriter markers)
{
    private const int ProducerIdsAtOnce = 1_000;

    /// <summary>For the coordinators on this node.</summary>
    public TransactionCalls Calls => new(AllocateProducerIdsAsync, WriteMarkersAsync);

    /// <summary>The partition of __transaction_state for a transactional id, chosen as Kafka does; null without that topic.</summary>
    public (TopicImage Topic, int Partition)? PartitionOf(string transactionalId) =>
        node.Metadata.Image.Topics.TryGetValue(TopicNames.TransactionState, out TopicImage? topic)
            ? (topic, Groups.GroupCoordinator.PartitionFor(transactionalId, topic.Partitions.Length))
            : null;

    /// <summary>The coordinator on this node; null when another node coordinates the id.</summary>
    public IActorRef? FindLocalCoordinator(string transactionalId) =>
        PartitionOf(transactionalId) is var (topic, partition) && locator.LeaderOf(new PartitionId(topic.Id, partition)) == node.Self
            ? coordinators.Find(partition)
            : null;

    /// <summary>Adds partitions to a transaction, or checks that it has them. Returns one error for each, and never fails.</summary>
    public async Task<IReadOnlyList<KafkaError>> JoinAsync(JoinTransaction join)
    {
        KafkaError[] Refused(KafkaError error) => [.. join.Partitions.Select(_ => error)];
        if (PartitionOf(join.TransactionalId) is not var (topic, partition)) return Refused(KafkaError.CoordinatorNotAvailable);
        NodeId leader = locator.LeaderOf(new PartitionId(topic.Id, partition));
        if (leader == node.Self) return (await JoinHereAsync(join).ConfigureAwait(false)).Errors;
        object? answer = await rpc.AskAsync(leader, join).ConfigureAwait(false);
        if (answer is TransactionJoined joined && joined.Errors.Count == join.Partitions.Count) return joined.Errors;
        return Refused(KafkaError.CoordinatorNotAvailable);
    }

    /// <summary>As <see cref="JoinAsync"/>, for a transaction that this node coordinates.</summary>
    public async Task<TransactionJoined> JoinHereAsync(JoinTransaction join)
    {
        if (FindLocalCoordinator(join.TransactionalId) is not { } coordinator)
            return new([.. join.Partitions.Select(_ => KafkaError.NotCoordinator)]);
        // Each partition gets a topic entry of its own, so each topic in the answer has exactly one result.
        AddPartitionsToTxnRequest request = new()
        {
            Transactions =
            [
                new()
                {
                    TransactionalId = join.TransactionalId,
                    ProducerId = join.ProducerId,
                    ProducerEpoch = join.ProducerEpoch,
                    VerifyOnly = !join.Adds,
                    Topics = [.. join.Partitions.Select(name => new AddPartitionsToTxnRequest.AddPartitionsToTxnTopic
                    {
                        Name = name.Topic, Partitions = [name.Partition],
                    })],
                },
            ],
        };
        // RaisesSince is the request's version: the first in which the end of a transaction raises the producer's epoch (KIP-890).
        AddPartitionsToTxnResponse answer = await DirectAsk<AddPartitionsToTxnResponse>.SendAsync(
            coordinator, new TransactionRequest(request, TransactionCoordinator.RaisesSince)).ConfigureAwait(false);
        return new([
            .. answer.ResultsByTransaction[0].TopicResults.Select(topic => (KafkaError)topic.ResultsByPartition[0].PartitionErrorCode),
        ]);
    }

    /// <summary>Sends the marker to its partitions, with one request for each leader. Returns one error for each partition.</summary>
    private async Task<IReadOnlyList<KafkaError>> WriteMarkersAsync(TransactionMarker marker, LeaderEpoch coordinatorEpoch)
    {
        KafkaError[] errors = new KafkaError[marker.Partitions.Count];
        Dictionary<NodeId, List<(int ErrorIndex, MarkerRequest Marker)>> byLeader = [];
        bool hasFreshMetadata = false;
        for (int i = 0; i < errors.Length; i++)
        {
            TopicPartition name = marker.Partitions[i];
            PartitionLocation? location = Locate(name);
            if (location is null && !hasFreshMetadata)
            {
                // The partition is deleted, or this node's metadata is old.
                hasFreshMetadata = await RefreshMetadataAsync().ConfigureAwait(false);
                location = Locate(name);
            }

            if (location is not { Leader.IsSome: true })
            {
                errors[i] = location is null && hasFreshMetadata ? KafkaError.UnknownTopicOrPartition : KafkaError.LeaderNotAvailable;
                continue;
            }

            if (!byLeader.TryGetValue(location.Leader, out List<(int, MarkerRequest)>? requests))
            {
                requests = [];
                byLeader.Add(location.Leader, requests);
            }

            requests.Add((i, new MarkerRequest(
                name.Topic, name.Partition, marker.ProducerId, marker.ProducerEpoch, marker.IsCommit, coordinatorEpoch.Value)
            {
                IsRaised = marker.IsRaised,
                Decision = marker.Decision,
                DecidedAtMs = marker.DecidedAtMs,
                LeaderEpoch = location.Epoch.Value,
            }));
        }

        await Task.WhenAll(byLeader.Select(async leader =>
        {
            WriteMarkers request = new([.. leader.Value.Select(entry => entry.Marker)]);
            object? answer = leader.Key == node.Self
                ? await markers.WriteAsync(request).ConfigureAwait(false)
                : await rpc.AskAsync(leader.Key, request).ConfigureAwait(false);
            MarkersWritten? written = answer as MarkersWritten;
            for (int i = 0; i < leader.Value.Count; i++)
            {
                errors[leader.Value[i].ErrorIndex] =
                    written is not null && i < written.Errors.Count ? written.Errors[i] : KafkaError.RequestTimedOut;
            }
        })).ConfigureAwait(false);
        return errors;
    }

    private PartitionLocation? Locate(TopicPartition name) => node.Metadata.Image.Topics.TryGetValue(name.Topic, out TopicImage? topic)
        ? locator.Locate(node.Metadata.Image, topic.Id, name.Partition)
        : null;

    /// <summary>
    /// Waits until this node has applied all changes that the controller had decided before the call. False after a timeout.
    /// </summary>
    /// <remarks>
    /// The producer id is thrown away. Its allocation serves as a write that follows all earlier changes in the metadata's log.
    /// </remarks>
    private async Task<bool> RefreshMetadataAsync() => await AllocateProducerIdsAsync(1).ConfigureAwait(false) is not null;

    private Task<(long First, int Count)?> AllocateProducerIdsAsync() => AllocateProducerIdsAsync(ProducerIdsAtOnce);

    private async Task<(long First, int Count)?> AllocateProducerIdsAsync(int count)
    {
        try
        {
            CommandDone done =
                await commands.SubmitAsync(new AllocateProducerIds(count), NodeRpcClient.RequestTimeout).ConfigureAwait(false);
            await node.Metadata.WaitForAsync(done.End, NodeRpcClient.RequestTimeout).ConfigureAwait(false);
            return done.Results[0] is ProducerIdsResult { Error: KafkaError.None } ids ? (ids.First, ids.Count) : null;
        }
        catch (Exception e) when (e is TimeoutException or AskTimeoutException or MetadataAppendException)
        {
            return null;
        }
    }
}
