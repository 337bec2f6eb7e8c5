using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Transactions;

/// <summary>
/// Handles AddPartitionsToTxn: adds partitions to a transaction, or checks for a leader that the transaction includes them.
/// </summary>
internal sealed class TransactionPartitions(TransactionTable table)
{
    public void Add(Transaction transaction, TransactionCall call, AddPartitionsToTxnRequest request)
    {
        AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction wanted = request.Transactions[0];
        TransactionImage? image = transaction.Image;
        KafkaError error = TransactionImage.ValidateProducer(image, wanted.ProducerId, wanted.ProducerEpoch);
        if (error != KafkaError.None)
        {
            table.Refuse(call, error);
            return;
        }

        if (wanted.VerifyOnly)
        {
            bool isOpen = image!.Status == TransactionStatus.Ongoing;
            table.Reply(call, TransactionResponses.ForAddPartitions(
                request, partition => isOpen && image.Partitions.Contains(partition) ? KafkaError.None : KafkaError.InvalidTxnState));
            return;
        }

        // The new record replaces the decision. No coordinator could repeat a missing marker after that.
        bool lacksMarkers = image!.IsEnding && transaction.PendingMarkers.Count > 0;
        if (lacksMarkers && table.Limits.PlantedFault != TransactionFault.BeginBeforeMarkers)
        {
            table.DeferCall(transaction, call);
            return;
        }

        bool answersEarly = image.IsEnding && table.Limits.PlantedFault == TransactionFault.BeginBeforeRecord;
        if (image.IsEnding) image = image.Completed(table.Now);
        short clientVersion = call.Version >= TransactionCoordinator.RaisesSince ? TransactionImage.RaisingVersion : (short)0;
        List<TopicPartition> partitions =
            [.. wanted.Topics.SelectMany(topic => topic.Partitions.Select(id => new TopicPartition(topic.Name, id)))];
        TransactionImage next = image.WithPartitions(partitions, clientVersion, table.Now);
        bool addsNothing = image.Status == TransactionStatus.Ongoing && next.Partitions.Count == image.Partitions.Count;
        if (next.Partitions.Count > table.Limits.PartitionsMax) table.Refuse(call, KafkaError.InvalidRequest);
        else if (addsNothing) table.Reply(call, TransactionResponses.ForAddPartitions(request, _ => KafkaError.None));
        else if (answersEarly)
        {
            table.Reply(call, TransactionResponses.ForAddPartitions(request, _ => KafkaError.None));
            table.Write(transaction, next, (_, _) => { });
        }
        else table.Write(transaction, next, (result, _) => table.Reply(call, TransactionResponses.ForAddPartitions(request, _ => result)));
    }
}
