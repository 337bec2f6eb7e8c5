using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>Decides whether the leader takes an append. Accepted batches get their offset; refused ones get the reason.</summary>
/// <remarks>
/// NOT_ENOUGH_REPLICAS also stands for "try again later", because every client retries that error. <see cref="DeferredProducers"/> hears of
/// each such refusal of an unknown producer, so that no later batch overtakes the refused one.
/// </remarks>
internal sealed class AppendValidator(
    GroupContext group, Leadership leadership, LeaderLease lease, FollowerMonitor followers, StateMachine machine, HeldPayloads held,
    Purgatory purgatory, Deliveries deliveries)
{
    private readonly RaftCore _core = group.Core;
    private readonly DeferredProducers _deferred = new();
    private readonly RefusalLog _newcomers = new(group);

    /// <summary>Why the partition would refuse the cancellation of a scheduled record for now; null if it takes one.</summary>
    public string? WhyNoCancellation => WhyTooFewInSync ?? (group.Node.Storage.HasRoomToDeliver ? null : NoRoom);

    private string? WhyTooFewInSync => followers.HasEnoughInSync
        ? null
        : $"{followers.InSync.Length} replicas are in sync, {group.Config.MinInsyncReplicas} are needed (min.insync.replicas)";

    private string NoRoom =>
        $"the disk's reserve is reached: {group.Node.Storage.FreeBytes} bytes are free (chronik.storage.reserve-bytes)";

    /// <summary>Null unless the topic has key.index=versions.</summary>
    private KeyVersions? Versions => group.Config.KeyIndex == KeyIndexMode.Versions ? field ??= new(group, machine) : null;

    /// <summary>Forgets the batches from an offset on, which the Raft core has not taken.</summary>
    public void RollBack(KafkaOffset from)
    {
        machine.Producers.RollBack(from);
        Versions?.RollBack(from);
    }

    /// <summary>Called when the key index or the term may have advanced.</summary>
    public void ReleaseMemory() => Versions?.Release();

    /// <summary>Called when the replica ends. Forgets the key versions that accepted batches have recorded in memory.</summary>
    public void End() => Versions?.RollBack(KafkaOffset.Zero);

    public void ValidateAndAssignOffset(BatchAppend request, Proposal proposal)
    {
        RecordBatchView batch = new(request.Batch.Span);
        ProducerBatch producer = machine.ProducerOf(batch);
        if ((FindRefusal(request, proposal) ?? RefuseNewcomer(request, producer)) is { } refusal)
        {
            if (_core.Role == RaftRole.Leader && IsNewProducer(producer)) _deferred.Add(producer, group.Node.NowMs);
            Refuse(request, refusal.Error, refusal.Message);
            return;
        }

        if (producer.IsIdempotent)
        {
            if (RefuseAsFirstBatch(request, producer) is { } early)
            {
                Refuse(request, early.Error, $"producer {producer.ProducerId}: {early.Message}");
                return;
            }

            SequenceVerdict verdict = ValidateProducer(request, producer, out OriginalBatch original);
            if (verdict != SequenceVerdict.Append)
            {
                AnswerUnappended(request, proposal, verdict, producer, original);
                return;
            }
        }

        BatchRefusal? invalid = request.ValidationRefusal ?? ScheduleRules.FindRefusal(group, batch, deliveries.Schedule);
        invalid ??= Versions?.AcceptOrRefuse(request, proposal.NextOffset); // Last, because it records the versions of an accepted batch.
        if (invalid is null) AssignOffset(request, proposal, batch.LastOffsetDelta + 1L, producer);
        else RefuseInvalid(request, proposal, producer, invalid);
    }

    /// <summary>
    /// Clients never retry POLICY_VIOLATION, and its cause may be a record that is not committed yet. So that answer waits until all
    /// entries proposed so far are committed.
    /// </summary>
    private void RefuseInvalid(BatchAppend request, Proposal proposal, in ProducerBatch producer, BatchRefusal refusal)
    {
        if (refusal.Error == KafkaError.PolicyViolation && !lease.IsValid) refusal = BatchRefusal.WithoutLease;
        if (refusal.Error == KafkaError.NotEnoughReplicas && IsNewProducer(producer)) _deferred.Add(producer, group.Node.NowMs);
        if (refusal.Error != KafkaError.PolicyViolation)
        {
            Refuse(request, refusal.Error, refusal.Message, refusal.BadRecord);
            return;
        }

        request.Batch.Release();
        purgatory.Add(new PendingRefusal(_core.LastIndex + proposal.Entries.Count, request, refusal));
    }

    private SequenceVerdict ValidateProducer(BatchAppend request, in ProducerBatch producer, out OriginalBatch original)
    {
        original = OriginalBatch.None;
        if (producer.IsMarker)
        {
            original = new OriginalBatch(machine.Producers.MarkerOf(producer.ProducerId), TimestampMs: -1);
            bool isProducerEpochRaised = request.IsRaised;
            long coordinatorDecisionNumber = request.Decision;
            return machine.Producers.ValidateMarker(producer, isProducerEpochRaised, coordinatorDecisionNumber);
        }

        if (request.IsDelivery && machine.Producers.HasFirstSequence(producer, out original)) return SequenceVerdict.Duplicate;
        SequenceVerdict verdict = machine.Producers.ValidateSequence(producer, out original);
        KafkaOffset? transactionConfirmedAt = request.ConfirmedAt;
        return verdict == SequenceVerdict.Append ? machine.Producers.ValidateTransaction(producer, transactionConfirmedAt) : verdict;
    }

    private bool IsNewProducer(in ProducerBatch batch) =>
        batch is { IsIdempotent: true, FirstSequence: >= 0 } && !machine.Producers.KnowsSequence(batch);

    /// <summary>
    /// Clients give up a transaction after INVALID_TXN_STATE, so that error needs certainty. The gateway asks the coordinator only while
    /// this leader has its lease. Without the lease, another leader may have written a marker.
    /// </summary>
    private bool IsTransactionKnown(BatchAppend request, in ProducerBatch batch)
    {
        bool isConfirmedByCoordinator = request.ConfirmedAt is not null;
        bool isNonTransactional = batch.Kind == ProducerBatchKind.Records;
        return lease.IsValid && (isConfirmedByCoordinator || isNonTransactional);
    }

    private void AssignOffset(BatchAppend request, Proposal proposal, long offsets, ProducerBatch producer)
    {
        long appendTime = AppendResult.NoAppendTime;
        KafkaOffset baseOffset = proposal.NextOffset;
        KafkaOffset next = baseOffset + offsets;
        if (group.Config.TimestampType == TimestampType.LogAppendTime && !request.IsImported)
        {
            appendTime = Math.Max(group.Node.NowMs, request.NotBeforeMs);
            RecordBatchStamp.SetLogAppendTime(request.Batch.Span, appendTime);
            producer = producer with { TimestampMs = appendTime };
        }

        RecordBatchStamp.Place(request.Batch.Span, baseOffset, _core.Term.ToLeaderEpoch());
        if (producer.IsIdempotent) machine.Producers.Record(producer, baseOffset, next, request.Decision);
        proposal.Add(request.Batch, next);
        purgatory.Add(new PendingAppend(
            _core.LastIndex + proposal.Entries.Count, request, baseOffset, appendTime, proposal.TakenAt, IsDuplicate: false));
    }

    private (KafkaError Error, string Message)? FindRefusal(BatchAppend request, Proposal proposal)
    {
        if (!leadership.IsServing) return (KafkaError.NotLeaderOrFollower, "this node does not lead the partition at the moment");
        if (request.Epoch.Value >= 0 && request.Epoch != _core.Term.ToLeaderEpoch())
            return (KafkaError.NotLeaderOrFollower, $"the batch is for the leader of epoch {request.Epoch}, which this node is not");
        if (group.Config.ImportSource is not null && !request.IsImported)
            return (KafkaError.NotEnoughReplicas, "the topic takes no records until `chronik import finish` (chronik.import.source)");
        if (group.Config.ImportSource is null && request.IsImported) return (KafkaError.PolicyViolation, "the topic's import is finished");
        if (request.ExpectedOffset is { } expected && expected != proposal.NextOffset && !group.Has(ReplicaFault.AppendAnywhere))
            return (KafkaError.OffsetOutOfRange, $"another writer has taken offset {expected}");
        if (request.Previous is { HasFailed: true }) return (KafkaError.OffsetOutOfRange, "the batch before this one was refused");
        // The sender could not confirm the batch's transaction or schemas, and has left the refusal to this replica.
        if (request.Unconfirmed is { } unconfirmed) return (KafkaError.NotEnoughReplicas, unconfirmed); // Every client retries this error.
        if (Versions?.WhyMustWait(proposal.NextOffset) is { } whyNotYet) return (KafkaError.NotEnoughReplicas, whyNotYet);
        if (request.Acks == RequiredAcks.All && WhyTooFewInSync is { } tooFewInSync) return (KafkaError.NotEnoughReplicas, tooFewInSync);
        if (!HasRoomFor(request)) return (KafkaError.KafkaStorageError, NoRoom);
        if (machine.Shortage is { } why) return (KafkaError.KafkaStorageError, $"earlier writes must finish first: {why}");
        if (machine.Log.Prepare() is { } shortage) return (KafkaError.KafkaStorageError, shortage);
        long inflight = held.Bytes + proposal.Bytes;
        if (inflight + request.Batch.Length > group.Node.Limits.PartitionInflightBytes && inflight > 0)
            return (KafkaError.NotEnoughReplicas, // Every client retries this error.
                $"{inflight} bytes of this partition are in flight "
                + $"(chronik.limits.partition-inflight-bytes = {group.Node.Limits.PartitionInflightBytes})");
        if (group.Node.Storage.Wal.IsFull && !group.IsMetadata)
            return (KafkaError.NotEnoughReplicas,
                $"{group.Node.Storage.Wal.QueueBytes} bytes wait for the write-ahead log (chronik.storage.wal-queue-bytes)");
        if (group.Node.Storage.Wal.Throttle.IsAtBound && !group.IsMetadata)
            return (KafkaError.NotEnoughReplicas, group.Node.Storage.Wal.Throttle.Reason);
        return null;
    }

    /// <summary>To forget other producers instead would let their retries write twice. The brokers' own writes always go on.</summary>
    private (KafkaError Error, string Message)? RefuseNewcomer(BatchAppend request, in ProducerBatch producer)
    {
        MemoryAccount memory = group.Node.ProducerMemory;
        bool needsMemory = IsNewProducer(producer) && !machine.Producers.Knows(producer.ProducerId);
        if (producer.IsMarker || request.IsDelivery || !needsMemory || memory.Admits(group.Name.Topic, 0)) return null;
        string reason = $"the node's producers use {memory.Describe(PartitionLimits.ProducerMemoryKey)}, "
            + $"and new ones are refused from {MemoryAccount.NewPercent} %";
        _newcomers.Write("a producer", reason);
        return (KafkaError.NotEnoughReplicas, reason);
    }

    /// <summary>If the partition began with a batch that has overtaken another, it could never append that other one.</summary>
    private (KafkaError Error, string Message)? RefuseAsFirstBatch(BatchAppend request, in ProducerBatch producer)
    {
        // A delivery has only one batch in flight.
        if (!IsNewProducer(producer) || request.IsDelivery || group.Has(ReplicaFault.BeginWithAnyBatch)) return null;
        // A node that forwards may lose the same earlier batch again and again, so the client must come to the leader itself.
        if (request.IsForwarded && producer.FirstSequence != 0)
            return (KafkaError.NotLeaderOrFollower, "its first batch has not arrived here");
        if (_deferred.TryBegin(producer, group.Node.NowMs)) return null;
        // After OUT_OF_ORDER_SEQUENCE_NUMBER or UNKNOWN_PRODUCER_ID, librdkafka may give up, and transactions abort.
        return (KafkaError.NotEnoughReplicas, "the partition does not know it; send the oldest unanswered batch again");
    }

    /// <summary>Writes that help to free the disk may use its reserve: deletions of topics, deliveries and cancellations.</summary>
    private bool HasRoomFor(BatchAppend request)
    {
        if (group.Node.Storage.HasRoom || group.IsMetadata) return true;
        if (request.IsDelivery && group.Node.Storage.HasRoomToDeliver) return true;
        return group.Node.Storage.HasRoomToCancel && ScheduleRules.OnlyCancels(group, new RecordBatchView(request.Batch.Span));
    }

    private void AnswerUnappended(
        BatchAppend request, Proposal proposal, SequenceVerdict verdict, in ProducerBatch producer, in OriginalBatch original)
    {
        switch (verdict)
        {
            case SequenceVerdict.Fenced:
                Refuse(
                    request, KafkaError.InvalidProducerEpoch,
                    $"producer {producer.ProducerId} has written with an epoch above {producer.Epoch}");
                break;
            case SequenceVerdict.OutOfOrder:
                Refuse(
                    request, KafkaError.OutOfOrderSequenceNumber,
                    $"producer {producer.ProducerId}: sequence {producer.FirstSequence} is not the next one");
                break;
            case SequenceVerdict.WrongTransaction when !IsTransactionKnown(request, producer):
                if (IsNewProducer(producer)) _deferred.Add(producer, group.Node.NowMs);
                Refuse(request, KafkaError.NotEnoughReplicas, $"producer {producer.ProducerId}: its transaction is not confirmed yet");
                break;
            case SequenceVerdict.WrongTransaction:
                Refuse(request, KafkaError.InvalidTxnState, $"producer {producer.ProducerId}: no such transaction is open here");
                break;
            case SequenceVerdict.CoordinatorFenced:
                Refuse(
                    request, KafkaError.TransactionCoordinatorFenced,
                    $"producer {producer.ProducerId}: a coordinator with an epoch above {producer.CoordinatorEpoch} has written");
                break;
            default:
                AnswerDuplicate(request, proposal, original);
                break;
        }
    }

    /// <summary>If the original is not committed yet, the answer waits for all entries so far: the original is one of them.</summary>
    private void AnswerDuplicate(BatchAppend request, Proposal proposal, in OriginalBatch original)
    {
        group.Node.Meters.Duplicate();
        long appendTime = group.Config.TimestampType == TimestampType.LogAppendTime
            ? original.TimestampMs : new RecordBatchView(request.Batch.Span).MaxTimestamp; // Kafka returns this time here, not -1.
        request.Batch.Release();
        PendingAppend duplicate = new(
            _core.LastIndex + proposal.Entries.Count, request, original.BaseOffset, appendTime, proposal.TakenAt, IsDuplicate: true);
        bool isAcksOneSatisfied = request.Acks == RequiredAcks.Leader && duplicate.Index <= purgatory.WrittenIndex;
        bool isReplicatedEnough =
            request.Acks != RequiredAcks.All || (followers.HasEnoughInSync && followers.LastIndexOnMinInSync() >= _core.AppliedIndex);
        bool isApplied = original.BaseOffset != KafkaOffset.Unknown && original.BaseOffset < machine.AppliedNext;
        if (isAcksOneSatisfied || (isReplicatedEnough && isApplied)) purgatory.Answer(duplicate);
        else purgatory.Add(duplicate);
        purgatory.AnswerCommitted();
    }

    private void Refuse(BatchAppend request, KafkaError error, string message, int? badRecord = null)
    {
        group.Node.Meters.Refused(error);
        request.Refuse(error, message, badRecord);
    }
}
