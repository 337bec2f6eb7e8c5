using Chronik.Broker.Partitions;
using Chronik.Broker.Schedules;
using Chronik.Gateway.Access;
using Chronik.Gateway.Forwarding;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Gateway.Produce;

/// <summary>Applies the rules of topic settings, transactions, schemas, schedules and key versions to one produce request.</summary>
/// <remarks>
/// <see cref="ProduceOperation"/> calls these steps in order, on the connection's thread:
/// <code>
///   RunChecksAsync  once            starts the checks that wait for other nodes or threads
///   CheckRequest    once            refuses the whole request
///   TryAdmitBatch   for each batch  on the client's node, also if the batch is then forwarded
///   PrepareAppend   for each batch  on the node that appends it
/// </code>
/// <c>slot</c> is a batch's index in the request, counted over all topics. <c>state</c> receives the batch's result.
/// This is a mutable struct, to save each request an allocation. Do not copy it, or keep it in a readonly field.
/// </remarks>
internal struct ProduceRules(GatewayServices services, ProduceRequest body, Request request, RequestAccess<ProduceResponse>? access)
{
    private TransactionConfirmation? _transaction; // For a request with a transactional id.
    private SchemaValidation? _schemas; // For a request with a topic that demands schemas, or with _schemas.
    private IdWrites? _scheduleIds; // For a request with a schedule whose ids hold in all partitions.

    /// <summary>True if a peer has sent the request on behalf of its client.</summary>
    public bool IsForwarded { get; } = Forwarder.IsForwarded(request.ClientId);

    private readonly bool IsTransactional => body.TransactionalId is not null;

    /// <summary>Asks the transaction's coordinator, looks for the ids of scheduled records, and checks schemas.</summary>
    /// <param name="sink">Gets the results of the appends.</param>
    public Task RunChecksAsync(IAppendSink sink)
    {
        if (access is { Refusal: not KafkaError.None }) return Task.CompletedTask;
        if (IsTransactional) _transaction = new TransactionConfirmation(services, body, request, access);
        Task confirmed = _transaction?.ConfirmAsync() ?? Task.CompletedTask;
        PrepareScheduleIds(sink);
        if (_scheduleIds is not null) confirmed = Task.WhenAll(confirmed, _scheduleIds.Prepared);
        if (!SchemaValidation.IsNeeded(services, body, request)) return confirmed;
        _schemas = new SchemaValidation(services, body, request);
        return Task.WhenAll(confirmed, _schemas.RunAsync(access));
    }

    /// <summary>Stops the checks of a request that has ended early.</summary>
    public readonly void Cancel() => _schemas?.Cancel();

    /// <summary>Call it from any thread, once no batch awaits its result.</summary>
    public readonly void Finish(List<ProduceSlot> slots) => _schemas?.Finish(slots);

    /// <summary>The error for all batches of the request, if there is one.</summary>
    public readonly KafkaError CheckRequest()
    {
        if (access is { Refusal: not KafkaError.None }) return access.Refusal;
        return body.Acks is >= (short)RequiredAcks.All and <= (short)RequiredAcks.Leader ? KafkaError.None : KafkaError.InvalidRequiredAcks;
    }

    /// <summary>
    /// A batch for a schedule is written again to the target, so it needs a permission there, and counts twice for the quota.
    /// </summary>
    /// <returns>False after refusing the batch.</returns>
    public readonly bool TryAdmitBatch(ProduceRequest.TopicProduceData topic, ProduceRequest.PartitionProduceData data, ProduceSlot state)
    {
        if (access is not null && ScheduleTargetOf(topic) is { } target && !access.Allows(AclOperation.Write, target))
        {
            state.Refuse(KafkaError.TopicAuthorizationFailed, "writing to a schedule also needs Write on its schedule.target");
            return false;
        }

        if (services.Quotas.IsUsed && ScheduleTargetOf(topic) is not null) request.ScheduledBytes += request.SliceOf(data.Records).Length;
        return true;
    }

    /// <summary>Validates a batch, and adds the results of <see cref="RunChecksAsync"/> for the partition's leader.</summary>
    /// <param name="compressed">Set if the topic demands another codec. Release it after the append.</param>
    /// <returns>Null after refusing the batch.</returns>
    public readonly AppendRequest? PrepareAppend(
        Partition partition, ProduceRequest.PartitionProduceData data, int slot, ProduceSlot state, IAppendSink sink,
        out PooledBuffer? compressed)
    {
        compressed = null;
        if (TopicNames.IsInternal(partition.Name.Topic))
        {
            state.Refuse(KafkaError.InvalidTopicException, "clients cannot write to an internal topic");
            return null;
        }

        BufferSlice batch = request.SliceOf(data.Records);
        TopicConfig config = partition.View.Config;
        if (ProducedBatch.Validate(services, request.Version, batch, config, state) != KafkaError.None) return null;
        RecordBatchView header = new(batch.Span);
        state.Producer = new BatchProducer(header.ProducerId, header.ProducerEpoch, header.BaseSequence);

        // NotEnoughReplicas means that the coordinator cannot confirm yet. The leader then gets the batch as unconfirmed.
        (KafkaError error, string? transactionProblem) = CheckTransaction(slot, header);
        if (error is not (KafkaError.None or KafkaError.NotEnoughReplicas))
        {
            state.Refuse(error, transactionProblem);
            return null;
        }

        if (RecordBatchCompressor.CodecOf(config.CompressionType) is { } codec && codec != header.Compression)
        {
            compressed = ProducedBatch.Compress(services, batch, codec, config, state);
            if (compressed is null) return null;
            batch = compressed.Slice(0, compressed.Length);
        }

        SchemaVerdict verdict = _schemas?.VerdictOf(slot) ?? SchemaVerdict.Unchecked(config);
        IdWrite? ids = _scheduleIds?.Find(slot);

        // Unconfirmed is a reason to retry, and Invalid a reason to give up. The partition's leader refuses such batches itself: it keeps
        // later batches from overtaking, and recognises the repetition of a batch that it has appended.
        return new AppendRequest(batch, (RequiredAcks)body.Acks, ids is null ? sink : _scheduleIds, slot)
        {
            IsForwarded = IsForwarded,
            ConfirmedAt = _transaction?.ConfirmedAt(slot),
            Unconfirmed = transactionProblem ?? verdict.RetryReason ?? ids?.RetryReason,
            ValidationRefusal = verdict.Refusal ?? ids?.Refusal,
            NotBeforeMs = ids?.NotBeforeMs ?? 0,
            MayRead = config.KeyIndex == KeyIndexMode.Versions && MayRead(partition.Name.Topic),
        };
    }

    private void PrepareScheduleIds(IAppendSink sink)
    {
        int slot = 0;
        foreach (ProduceRequest.TopicProduceData topic in body.TopicData)
        {
            TopicImage? image = access?.IsDenied(topic) == true ? null : topic.FindImage(services.Node, request.Version);
            if (image is not null && ScheduleConfigs.HasTopicScope(image))
            {
                _scheduleIds ??= new IdWrites(services, request, sink);
                _scheduleIds.Prepare(slot, image, topic.PartitionData);
            }

            slot += topic.PartitionData.Count;
        }
    }

    private readonly AclResource? ScheduleTargetOf(ProduceRequest.TopicProduceData topic) =>
        ScheduleAccess.TargetOf(topic.FindImage(services.Node, request.Version));

    /// <summary>The reason why a batch cannot belong to its transaction; no error when it can be tried.</summary>
    private readonly (KafkaError Error, string? Message) CheckTransaction(int slot, in RecordBatchView batch)
    {
        if (!batch.IsTransactional) return default;
        if (!IsTransactional) return (KafkaError.InvalidTxnState, "the request of a transaction needs a transactional id");
        return _transaction?.Check(slot) ?? default;
    }

    /// <summary>
    /// True if the producer may read the topic, so that a refusal may name a key's version. A forwarded request cannot prove that: it has
    /// the permissions of a node, not those of its client.
    /// </summary>
    private readonly bool MayRead(string topic) =>
        access is null || (!IsForwarded && access.Allows(AclOperation.Read, AclResource.Topic(topic), isAudited: false));
}
