using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <param name="Id">The producer's transactional.id.</param>
/// <param name="Began">Null if no transaction is open.</param>
internal sealed record TransactionDetails(
    string Id, string State, long ProducerId, int ProducerEpoch, DateTimeOffset? Began, int TimeoutMs,
    IReadOnlyList<TopicPartition> Partitions);

/// <summary>Shows and aborts the transactions that their coordinators know.</summary>
internal static class KnownTransactions
{
    private const short Version = 0;
    private const short InitVersion = 4;
    private const sbyte TransactionKey = 1;
    private const int IdsPerRequest = 1000;
    private const string Ongoing = "Ongoing";

    private static readonly RequestVersions CoordinatorVersions = new(1, 2); // Version 1 is the first for transactions.
    private static readonly string[] OpenStates = [Ongoing, "PrepareCommit", "PrepareAbort", "PrepareEpochFence"];

    /// <summary>Asks all brokers. The oldest transaction comes first.</summary>
    /// <param name="withEnded">Whether to include producers whose last transaction has ended.</param>
    public static async Task<IReadOnlyList<TransactionDetails>> ListAsync(KafkaCluster cluster, bool withEnded = false)
    {
        List<TransactionDetails> all = [];
        foreach (int broker in await cluster.BrokerIdsAsync())
            all.AddRange(await cluster.RetryAsync($"broker {broker}", () => ListAsync(cluster, broker, withEnded)));
        return [.. all.OrderBy(one => one.Began ?? DateTimeOffset.MaxValue).ThenBy(one => one.Id, StringComparer.Ordinal)];
    }

    /// <exception cref="ClientException">The id is unknown.</exception>
    public static async Task<TransactionDetails> DescribeAsync(KafkaCluster cluster, string id)
    {
        try
        {
            DescribeTransactionsRequest request = new() { TransactionalIds = [id] };
            return Of((await AskAsync(cluster, id, request, Version, one => one.TransactionStates[0].ErrorCode)).TransactionStates[0]);
        }
        catch (ClientException e) when (e.Error == KafkaError.TransactionalIdNotFound)
        {
            throw new ClientException($"{id}: there is no such transactional id. `chronik transaction list --all` shows all.");
        }
    }

    /// <summary>Takes the producer's place, as its next start would. The coordinator then aborts its transaction.</summary>
    /// <exception cref="ClientException">The transaction is not open, or the cluster refuses.</exception>
    public static Task AbortAsync(KafkaCluster cluster, TransactionDetails transaction)
    {
        if (transaction.State != Ongoing)
            throw new ClientException($"{transaction.Id} has no transaction to abort: its state is {transaction.State}.");
        InitProducerIdRequest request = new() { TransactionalId = transaction.Id, TransactionTimeoutMs = transaction.TimeoutMs };
        return AskAsync(cluster, transaction.Id, request, InitVersion, answer => answer.ErrorCode);
    }

    private static async Task<(List<TransactionDetails> Found, KafkaError Error)> ListAsync(KafkaCluster cluster, int id, bool withEnded)
    {
        ClientConnection broker = await cluster.BrokerAsync(id);
        ListTransactionsResponse listed =
            await broker.AskAsync(new ListTransactionsRequest { StateFilters = withEnded ? [] : [.. OpenStates] }, Version);
        List<TransactionDetails> found = [];
        foreach (string[] ids in listed.TransactionStates.Select(one => one.TransactionalId).Chunk(IdsPerRequest))
        {
            DescribeTransactionsResponse answer =
                await broker.AskAsync(new DescribeTransactionsRequest { TransactionalIds = [.. ids] }, Version);
            foreach (DescribeTransactionsResponse.ListedTransaction one in answer.TransactionStates)
            {
                if ((KafkaError)one.ErrorCode == KafkaError.TransactionalIdNotFound) continue; // It has just expired.
                if (one.ErrorCode != 0) return (found, (KafkaError)one.ErrorCode);
                if (withEnded || OpenStates.Contains(one.TransactionState)) found.Add(Of(one));
            }
        }

        return (found, (KafkaError)listed.ErrorCode);
    }

    private static TransactionDetails Of(DescribeTransactionsResponse.ListedTransaction one)
    {
        bool isOpen = OpenStates.Contains(one.TransactionState) && one.TransactionStartTimeMs >= 0;
        return new TransactionDetails(
            one.TransactionalId, one.TransactionState, one.ProducerId, one.ProducerEpoch,
            isOpen ? DateTimeOffset.FromUnixTimeMilliseconds(one.TransactionStartTimeMs) : null, one.TransactionTimeoutMs,
            [.. one.Topics.SelectMany(topic => topic.Partitions.Order().Select(partition => new TopicPartition(topic.Topic, partition)))]);
    }

    private static Task<TResponse> AskAsync<TResponse>(
        KafkaCluster cluster, string id, IRequestMessage<TResponse> request, short version, Func<TResponse, short> errorOf)
        where TResponse : IResponseMessage => cluster.RetryAsync(id, async () =>
        {
            TResponse answer = await (await CoordinatorAsync(cluster, id)).AskAsync(request, version);
            KafkaError error = (KafkaError)errorOf(answer);

            // The coordinator answers ConcurrentTransactions while it aborts the transaction. RetryAsync would not retry that error, so it
            // is replaced by one that RetryAsync does retry.
            return (answer, error == KafkaError.ConcurrentTransactions ? KafkaError.CoordinatorLoadInProgress : error);
        });

    private static async Task<ClientConnection> CoordinatorAsync(KafkaCluster cluster, string id)
    {
        int coordinator = await cluster.RetryAsync(id, async () =>
        {
            FindCoordinatorRequest request = new() { Key = id, KeyType = TransactionKey };
            FindCoordinatorResponse found = await (await cluster.AnyBrokerAsync()).AskAsync(request, CoordinatorVersions);
            return (found.NodeId, (KafkaError)found.ErrorCode);
        });
        await cluster.BrokerIdsAsync(); // Learns the coordinator's address.
        return await cluster.BrokerAsync(coordinator);
    }
}
