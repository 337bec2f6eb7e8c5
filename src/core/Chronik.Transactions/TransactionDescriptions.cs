using System.Text.RegularExpressions;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Transactions;

/// <summary>Handles DescribeTransactions and ListTransactions (KIP-664).</summary>
internal sealed class TransactionDescriptions(TransactionTable table)
{
    public DescribeTransactionsResponse Describe(DescribeTransactionsRequest request)
    {
        DescribeTransactionsResponse response = new();
        foreach (string id in request.TransactionalIds)
        {
            DescribeTransactionsResponse.ListedTransaction described = new() { TransactionalId = id };
            response.TransactionStates.Add(described);
            if (!table.Transactions.TryGetValue(id, out Transaction? transaction) || transaction.Image is not { } image)
            {
                described.ErrorCode = (short)KafkaError.TransactionalIdNotFound;
                continue;
            }

            described.TransactionState = image.Status.ToString();
            described.TransactionTimeoutMs = image.TimeoutMs;
            described.TransactionStartTimeMs = image.StartedAtMs;
            described.ProducerId = image.ProducerId;
            described.ProducerEpoch = image.Epoch;
            foreach (IGrouping<string, TopicPartition> topic in image.Partitions.GroupBy(partition => partition.Topic))
                described.Topics.Add(new() { Topic = topic.Key, Partitions = [.. topic.Select(partition => partition.Partition).Order()] });
        }

        return response;
    }

    public ListTransactionsResponse List(ListTransactionsRequest request)
    {
        ListTransactionsResponse response = new()
        {
            UnknownStateFilters = [.. request.StateFilters.Where(name => !Enum.GetNames<TransactionStatus>().Contains(name))],
        };
        if (request.StateFilters.Count > 0 && response.UnknownStateFilters.Count == request.StateFilters.Count) return response;
        Regex? pattern = null;
        try
        {
            if (!string.IsNullOrEmpty(request.TransactionalIdPattern))
            {
                pattern = new Regex(
                    $"^(?:{request.TransactionalIdPattern})$", RegexOptions.NonBacktracking | RegexOptions.CultureInvariant);
            }
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            response.ErrorCode = (short)KafkaError.InvalidRegularExpression;
            return response;
        }

        foreach (Transaction transaction in table.Transactions.Values)
        {
            if (transaction.Image is not { } image) continue;
            string state = image.Status.ToString();
            if (request.StateFilters.Count > 0 && !request.StateFilters.Contains(state)) continue;
            if (request.ProducerIdFilters.Count > 0 && !request.ProducerIdFilters.Contains(image.ProducerId)) continue;
            if (request.DurationFilter >= 0 && table.Now - image.StartedAtMs <= request.DurationFilter) continue;
            if (pattern?.IsMatch(transaction.Id) == false) continue;
            response.TransactionStates.Add(new()
            {
                TransactionalId = transaction.Id,
                ProducerId = image.ProducerId,
                TransactionState = state,
                StartTimeMs = request.IncludeStartTimes ? image.StartedAtMs : -1,
            });
        }

        return response;
    }
}
