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

        if (image!.IsEnding)
        {
            table.DeferCall(transaction, call);
            return;
        }

        short clientVersion = call.Version >= TransactionCoordinator.RaisesSince ? TransactionImage.RaisingVersion : (short)0;
        List<TopicPartition> partitions =
            [.. wanted.Topics.SelectMany(topic => topic.Partitions.Select(id => new TopicPartition(topic.Name, id)))];
        TransactionImage next = image.WithPartitions(partitions, clientVersion, table.Now);
        bool addsNothing = image.Status == TransactionStatus.Ongoing && next.Partitions.Count == image.Partitions.Count;
        if (next.Partitions.Count > table.Limits.PartitionsMax) table.Refuse(call, KafkaError.InvalidRequest);
        else if (addsNothing) table.Reply(call, TransactionResponses.ForAddPartitions(request, _ => KafkaError.None));
        else table.Write(transaction, next, (result, _) => table.Reply(call, TransactionResponses.ForAddPartitions(request, _ => result)));
    }
}
