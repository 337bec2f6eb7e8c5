using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Transactions;

/// <summary>Handles EndTxn, and sends the markers with the decision to the partitions.</summary>
/// <remarks>
/// A transaction ends in three steps: the decision to commit or abort is logged, each partition confirms its marker, and the completion is
/// logged. The gate delays new commits during a <see cref="CommitHold"/>. It also tracks the commits under way: a commit enters the gate
/// with its decision, and leaves when its markers are confirmed.
/// </remarks>
internal sealed class TransactionEnds(TransactionTable table, ProducerIds producerIds, CommitGate gate)
{
    public void End(Transaction transaction, TransactionCall call, EndTxnRequest request)
    {
        TransactionImage? image = transaction.Image;
        bool bumpsEpoch = call.Version >= TransactionCoordinator.RaisesSince;
        if (bumpsEpoch && image is not null && IsRepeat(image, request))
        {
            // If the producer asks to commit but the log has an abort, the transaction has timed out. That is not the producer's mistake,
            // so the answer says that the producer was fenced.
            bool wasCommitted = image.Status is TransactionStatus.PrepareCommit or TransactionStatus.CompleteCommit;
            if (wasCommitted == request.Committed) table.Reply(call, ResponseWithEpoch(image));
            else table.Refuse(call, request.Committed ? KafkaError.ProducerFenced : KafkaError.InvalidTxnState);
            return;
        }

        if (bumpsEpoch && image is not null && AbortsAfterLastEpoch(image, request))
        {
            ReplaceProducerId(transaction, call);
            return;
        }

        KafkaError error = TransactionImage.ValidateProducer(image, request.ProducerId, request.ProducerEpoch);
        if (error != KafkaError.None)
        {
            table.Refuse(call, error);
            return;
        }

        switch (image!.Status)
        {
            case TransactionStatus.Ongoing:
                Decide(transaction, call, request.Committed, bumpsEpoch);
                break;
            case TransactionStatus.PrepareCommit or TransactionStatus.PrepareAbort:
                bool isSameDecision = (image.Status == TransactionStatus.PrepareCommit) == request.Committed;
                if (bumpsEpoch || isSameDecision) table.DeferCall(transaction, call);
                else table.Refuse(call, KafkaError.InvalidTxnState);
                break;
            case TransactionStatus.CompleteCommit when !bumpsEpoch && request.Committed:
            case TransactionStatus.CompleteAbort when !bumpsEpoch && !request.Committed:
                table.Reply(call, new EndTxnResponse());
                break;
            case var _ when bumpsEpoch && !request.Committed:
                Decide(transaction, call, isCommit: false, bumpsEpoch); // An empty transaction: only the epoch rises.
                break;
            default:
                table.Refuse(call, KafkaError.InvalidTxnState);
                break;
        }
    }

    private void Decide(Transaction transaction, TransactionCall call, bool isCommit, bool bumpsEpoch)
    {
        if (isCommit && gate.TryDelay(transaction, call)) return;

        // A producer id that has used up its epochs is replaced. If no free id is at hand, the request waits for one.
        long nextProducerId = TransactionImage.NoProducer;
        if (bumpsEpoch && transaction.Image!.IsExhausted && !producerIds.TryTake(transaction, out nextProducerId))
        {
            table.DeferCall(transaction, call);
            return;
        }

        short clientVersion = bumpsEpoch ? TransactionImage.RaisingVersion : (short)0;
        TransactionImage next = transaction.Image!.WithDecision(isCommit, bumpsEpoch, nextProducerId, table.Now);
        next = next with { ClientVersion = clientVersion };
        Decide(transaction, next, error =>
        {
            if (error != KafkaError.None) table.Refuse(call, error);
            else table.Reply(call, bumpsEpoch ? ResponseWithEpoch(next) : new EndTxnResponse());
        });
    }

    /// <summary>In other epochs, the producer would go on with the epoch of the abort.</summary>
    private void ReplaceProducerId(Transaction transaction, TransactionCall call)
    {
        TransactionImage image = transaction.Image!;
        if (image.IsEnding || !producerIds.TryTake(transaction, out long producerId))
        {
            table.DeferCall(transaction, call);
            return;
        }

        TransactionImage next = image with { ProducerId = producerId, PreviousProducerId = image.ProducerId, Epoch = 0 };
        table.Write(transaction, next with { RetriedEpoch = TransactionImage.NoEpoch }, (error, _) =>
        {
            if (error == KafkaError.None) table.Reply(call, ResponseWithEpoch(next));
            else table.Refuse(call, error);
        });
    }

    /// <summary>Logs a decision. Once it is committed it is final, and the markers are sent.</summary>
    public void Decide(Transaction transaction, TransactionImage decision, Action<KafkaError> onWritten)
    {
        gate.Enter(transaction, decision);
        table.Write(transaction, decision, (error, offset) =>
        {
            if (error == KafkaError.None) BeginEnding(transaction, offset);
            else gate.Leave(transaction);
            onWritten(error);
        });
    }

    /// <summary>Starts to send markers after a decision was committed at an offset.</summary>
    public void BeginEnding(Transaction transaction, KafkaOffset offset)
    {
        gate.Enter(transaction, transaction.Image!);
        transaction.DecisionOffset = offset.Value;
        transaction.PendingMarkers.Clear();
        transaction.PendingMarkers.UnionWith(transaction.Image!.Partitions);
        gate.NoteMarkers();
        ContinueEnding(transaction);
    }

    /// <summary>Sends the markers that are not confirmed yet. If there are none, logs the end of the transaction.</summary>
    public void ContinueEnding(Transaction transaction)
    {
        TransactionImage image = transaction.Image!;
        if (transaction.PendingMarkers.Count == 0)
        {
            gate.Leave(transaction);

            // The first record of the next transaction also completes this one, which saves a sync. Its request must not overtake others:
            // a repeated EndTxn would then end the wrong transaction.
            if (transaction.Waiting.TryPeek(out TransactionCall? oldest) && oldest.Message is AddPartitionsToTxnRequest)
                table.ServeOldest(transaction);
            if (!transaction.IsWriting) table.Write(transaction, image.Completed(table.Now), (_, _) => { });
            return;
        }

        transaction.RetryAtMs = table.Now + table.Limits.MarkerTimeoutMs;
        table.Effects.Markers.Add(new TransactionMarker(
            transaction.Id, transaction.DecisionOffset, image.ProducerId, image.Epoch, image.Status == TransactionStatus.PrepareCommit,
            image.ClientVersion >= TransactionImage.RaisingVersion, [.. transaction.PendingMarkers])
        {
            DecidedAtMs = image.UpdatedAtMs,
        });
    }

    public void OnMarkerResult(string transactionalId, long decision, TopicPartition partition, KafkaError error)
    {
        if (!table.Transactions.TryGetValue(transactionalId, out Transaction? transaction)) return;
        if (transaction.IsWriting || transaction.Image is not { IsEnding: true } || transaction.DecisionOffset != decision) return;

        // A deleted partition has nothing to end. If the producer has a newer epoch there, the transaction has ended already.
        bool isDone = error is KafkaError.None or KafkaError.UnknownTopicOrPartition or KafkaError.InvalidProducerEpoch
            or KafkaError.ProducerFenced or KafkaError.TransactionCoordinatorFenced;
        if (!isDone) transaction.RetryAtMs = Math.Min(transaction.RetryAtMs, table.Now + table.Limits.RetryMs);
        else if (transaction.PendingMarkers.Remove(partition) && transaction.PendingMarkers.Count == 0) ContinueEnding(transaction);
        else gate.NoteMarkers();
        table.UpdateTimer(transaction);
    }

    /// <summary>Whether the request repeats the EndTxn that has raised the epoch, because its response was lost.</summary>
    private static bool IsRepeat(TransactionImage image, EndTxnRequest request)
    {
        if (image.Status is TransactionStatus.Empty or TransactionStatus.Ongoing || image.ClientVersion < TransactionImage.RaisingVersion)
            return false;
        (long producerId, short epoch) = image.Current;
        if (epoch > TransactionImage.LastEpochOfProducer) return false; // This epoch only fences; no producer can use it.
        if (producerId == request.ProducerId) return epoch == request.ProducerEpoch + 1;

        // The first EndTxn may have used up the epochs of the producer id, and switched to a new id with epoch 0.
        long exhaustedProducerId = image.IsEnding ? image.ProducerId : image.PreviousProducerId;
        return epoch == 0 && exhaustedProducerId == request.ProducerId && request.ProducerEpoch == TransactionImage.LastEpochOfProducer;
    }

    /// <summary>Whether the coordinator has aborted a transaction in the producer's last epoch, and the producer agrees.</summary>
    private static bool AbortsAfterLastEpoch(TransactionImage image, EndTxnRequest request) =>
        image is { Status: TransactionStatus.PrepareAbort or TransactionStatus.CompleteAbort }
        && image.ClientVersion >= TransactionImage.RaisingVersion
        && image.Current == (request.ProducerId, short.MaxValue)
        && request is { Committed: false, ProducerEpoch: TransactionImage.LastEpochOfProducer };

    private static EndTxnResponse ResponseWithEpoch(TransactionImage image)
    {
        (long producerId, short epoch) = image.Current;
        return new EndTxnResponse { ProducerId = producerId, ProducerEpoch = epoch };
    }
}
