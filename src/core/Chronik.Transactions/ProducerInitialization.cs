using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Transactions;

/// <summary>Handles InitProducerId: a producer takes over a transactional id, and the previous producer is fenced.</summary>
internal sealed class ProducerInitialization(TransactionTable table, ProducerIds producerIds, TransactionEnds ends)
{
    public void Initialize(Transaction transaction, TransactionCall call, InitProducerIdRequest request)
    {
        TransactionImage? image = transaction.Image;
        bool hasId = request.ProducerId != TransactionImage.NoProducer;
        bool hasEpoch = request.ProducerEpoch != TransactionImage.NoEpoch;
        bool isTimeoutValid = request.TransactionTimeoutMs > 0 && request.TransactionTimeoutMs <= table.Limits.TimeoutMaxMs;
        if (hasId != hasEpoch) table.Refuse(call, KafkaError.InvalidRequest);
        else if (!isTimeoutValid) table.Refuse(call, KafkaError.InvalidTransactionTimeout);
        else if (image is null) GrantNextEpoch(transaction, call, null, request);
        else if (hasId && IsRepeat(image, request)) table.Reply(call, Granted(image)); // The response was lost.
        else if (hasId && !IsCurrent(image, request.ProducerId, request.ProducerEpoch)) table.Refuse(call, KafkaError.ProducerFenced);
        else if (image.IsEnding) table.DeferCall(transaction, call);
        else if (image.Status == TransactionStatus.Ongoing)
        {
            Fence(transaction, hasId ? image.Epoch : TransactionImage.NoEpoch);
            table.DeferCall(transaction, call);
        }
        else GrantNextEpoch(transaction, call, image, request);
    }

    /// <summary>Gives the producer the next epoch, or a new producer id with epoch 0 if no epochs are left.</summary>
    private void GrantNextEpoch(Transaction transaction, TransactionCall call, TransactionImage? image, InitProducerIdRequest request)
    {
        bool needsId = image is null || image.IsExhausted;
        long producerId = image?.ProducerId ?? TransactionImage.NoProducer;
        if (needsId && !producerIds.TryTake(transaction, out producerId))
        {
            table.DeferCall(transaction, call);
            return;
        }

        bool hasId = request.ProducerId != TransactionImage.NoProducer;
        long previousProducerId = TransactionImage.NoProducer;
        if (image is not null) previousProducerId = needsId ? image.ProducerId : image.PreviousProducerId;
        TransactionImage next = new()
        {
            ProducerId = producerId,
            PreviousProducerId = previousProducerId,
            Epoch = needsId ? (short)0 : (short)(image!.Epoch + 1),
            RetriedEpoch = hasId && image is not null ? image.Epoch : TransactionImage.NoEpoch,
            TimeoutMs = request.TransactionTimeoutMs,
            UpdatedAtMs = Math.Max(table.Now, image?.UpdatedAtMs ?? 0),
            ClientVersion = image?.ClientVersion ?? 0,
        };
        table.Write(transaction, next, (error, _) =>
        {
            if (error == KafkaError.None) table.Reply(call, Granted(next));
            else table.Refuse(call, error);
        });
    }

    /// <summary>Aborts an open transaction, and fences its producer with a higher epoch in the markers.</summary>
    /// <param name="retriedEpoch">The epoch with which the same producer may repeat its request; none if another one takes over.</param>
    public void Fence(Transaction transaction, short retriedEpoch)
    {
        TransactionImage next = transaction.Image!.WithDecision(isCommit: false, bumpsEpoch: true, TransactionImage.NoProducer, table.Now);
        ends.Decide(transaction, next with { RetriedEpoch = retriedEpoch }, _ => { });
    }

    private static bool IsCurrent(TransactionImage image, long producerId, short epoch) =>
        image.ProducerId == producerId && image.Epoch == epoch;

    /// <summary>
    /// True if the request was granted before: it has the epoch from before the last bump, or the exhausted previous producer id.
    /// </summary>
    private static bool IsRepeat(TransactionImage image, InitProducerIdRequest request)
    {
        if (image.IsEnding || image.Status == TransactionStatus.Ongoing || image.Epoch > TransactionImage.LastEpochOfProducer) return false;
        bool repeatsEpochBump = image.ProducerId == request.ProducerId && image.RetriedEpoch == request.ProducerEpoch;
        bool repeatsIdChange = image.PreviousProducerId == request.ProducerId && image.Epoch == 0
            && request.ProducerEpoch >= TransactionImage.LastEpochOfProducer;
        return repeatsEpochBump || repeatsIdChange;
    }

    private static InitProducerIdResponse Granted(TransactionImage image) =>
        new() { ProducerId = image.ProducerId, ProducerEpoch = image.Epoch };
}
