using System.Diagnostics;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>
/// Writes records to a topic, each once, and in order within a partition. Each partition has one batch at a time. After a temporary problem
/// that batch is sent again, with the same sequence numbers, while the other partitions continue.
/// </summary>
/// <remarks>
/// The caller adds records, and calls <see cref="SendAsync"/> until no batch is left. One call at a time. A batch is sealed before its
/// first attempt: from then on its bytes stay the same.
/// </remarks>
internal sealed class IdempotentProducer(KafkaCluster cluster, TopicInfo topic, ProducerOptions options)
{
    private const short ProduceVersion = 8;
    private const short InitVersion = 1;
    private const int LargestBatch = 1_000_000;

    private readonly Dictionary<int, PartitionBatch> _batches = [];
    private ProducerIdentity? _identity; // The newest producer id. Partitions may still use older ones.

    public TopicInfo Topic { get; private set; } = topic;

    /// <summary>The size at which a batch is full.</summary>
    public int BatchBytes => Math.Min(Topic.MaxMessageBytes ?? LargestBatch, Math.Min(LargestBatch, options.RequestBytes));

    /// <summary>How long until a batch may be sent; zero if one may be sent now, null if there is none.</summary>
    public TimeSpan? NextSend
    {
        get
        {
            TimeSpan? delay = _batches.Values.Where(batch => batch.Count > 0).Min(batch => (TimeSpan?)batch.BackoffLeft);
            return delay < TimeSpan.Zero ? TimeSpan.Zero : delay;
        }
    }

    /// <summary>Takes newer metadata.</summary>
    public void Update(TopicInfo current)
    {
        if (current.Id != Topic.Id)
        {
            // The topic was created again, and its new partitions do not know the producer ids.
            _identity = null;
            foreach (PartitionBatch batch in _batches.Values) batch.SetIdentity(null);
        }

        Topic = current;
    }

    /// <summary>Asks for a new producer id, without retries. <see cref="SendAsync"/> does that by itself when it needs one.</summary>
    /// <exception cref="ConnectionLostException">No broker answers.</exception>
    public async Task<KafkaError> InitAsync()
    {
        InitProducerIdRequest request = new() { TransactionalId = null, TransactionTimeoutMs = 60_000 };
        InitProducerIdResponse answer = await (await cluster.AnyBrokerAsync()).AskAsync(request, InitVersion);
        if (answer.ErrorCode != 0) return (KafkaError)answer.ErrorCode;
        _identity = new ProducerIdentity(answer.ProducerId, answer.ProducerEpoch, Stopwatch.GetTimestamp());
        foreach (PartitionBatch batch in _batches.Values.Where(batch => batch.NeedsIdentity)) batch.SetIdentity(_identity);
        return KafkaError.None;
    }

    /// <summary>Copies a record into its partition's batch. Returns false if that batch must be written first.</summary>
    /// <param name="arrivedAt">The Stopwatch timestamp at which the timeout starts; null to start it with the first failure.</param>
    public bool TryAdd(int partition, in NewRecord record, long? arrivedAt = null) => TryAddTogether(partition, [record], arrivedAt);

    /// <summary>Like <see cref="TryAdd"/>, for records that stay in one batch: the broker writes all of them or none.</summary>
    public bool TryAddTogether(int partition, ReadOnlySpan<NewRecord> records, long? arrivedAt = null)
    {
        if (!_batches.TryGetValue(partition, out PartitionBatch? batch))
        {
            batch = new PartitionBatch(partition, options.Compression, _identity);
            _batches[partition] = batch;
        }

        return batch.TryAdd(records, BatchBytes, arrivedAt);
    }

    /// <summary>Sends one request to each leader, with the oldest batches that may be sent now. Returns their results.</summary>
    /// <exception cref="ClientException">A broker refuses this client, or does not answer as a Kafka broker.</exception>
    public async Task<IReadOnlyList<BatchResult>> SendAsync()
    {
        List<PartitionBatch> due =
            [.. _batches.Values.Where(batch => batch.Count > 0 && batch.BackoffLeft <= TimeSpan.Zero).OrderBy(batch => batch.ArrivedAt)];
        PartitionBatch[] withoutId = [.. due.Where(batch => batch.NeedsIdentity)];
        if (withoutId.Length > 0 && await AssignProducerIdAsync(withoutId) is { } failures) return failures;
        List<BatchResult>[] results = await Task.WhenAll(due.GroupBy(LeaderOf).Select(led => SendToLeaderAsync(led.Key, led)));
        return [.. results.SelectMany(one => one)];
    }

    // Null if any broker takes the batch, because it forwards requests; -1 if the partition has no leader.
    private int? LeaderOf(PartitionBatch batch) => Topic.Leaders?.GetValueOrDefault(batch.Partition, -1);

    // Returns null on success, and otherwise a failed result for each batch.
    private async Task<List<BatchResult>?> AssignProducerIdAsync(PartitionBatch[] batches)
    {
        const string Problem = "The broker assigns no producer id.";
        try
        {
            KafkaError error = await InitAsync();
            if (error == KafkaError.None) return null;
            if (error == KafkaError.ClusterAuthorizationFailed) return [.. batches.Select(batch => Refuse(batch, error, Problem))];
            return [.. batches.Select(batch => Retry(batch, options.Backoff) with { Error = error, Message = Problem })];
        }
        catch (ConnectionLostException lost)
        {
            return RetryAfterLoss(lost, batches);
        }
    }

    private async Task<List<BatchResult>> SendToLeaderAsync(int? leader, IEnumerable<PartitionBatch> due)
    {
        List<BatchResult> results = [];
        List<PartitionBatch> sent = [];
        long bytes = 0;
        foreach (PartitionBatch batch in due)
        {
            if (bytes >= options.RequestBytes) break; // The next request takes the rest.
            if (RefuseIfUnsendable(batch) is { } refused)
            {
                results.Add(refused);
                continue;
            }

            bytes += batch.Seal().Length;
            sent.Add(batch);
        }

        if (sent.Count == 0) return results;
        try
        {
            ClientConnection connection = await (leader is { } broker ? cluster.BrokerAsync(broker) : cluster.AnyBrokerAsync());
            ProduceResponse response = await connection.AskAsync(RequestFor(sent), ProduceVersion);
            ILookup<int, ProduceResponse.PartitionProduceResponse> answers =
                response.Responses.SelectMany(one => one.PartitionResponses).ToLookup(one => one.Index);
            results.AddRange(sent.Select(batch => ResultOf(batch, answers[batch.Partition].FirstOrDefault())));
        }
        catch (ConnectionLostException lost)
        {
            results.AddRange(RetryAfterLoss(lost, sent));
        }

        return results;
    }

    // Refuses a batch that is too large, or for a missing partition. If it were sent, the failure would look temporary: a broker closes the
    // connection if a request is far too large. Seals the batch to measure it.
    private BatchResult? RefuseIfUnsendable(PartitionBatch batch)
    {
        if (batch.Partition >= Topic.PartitionCount) return Refuse(batch, KafkaError.UnknownTopicOrPartition, message: null);
        if (batch.IsSealed) return null; // Its size was checked before the first attempt.
        int bytes = batch.Seal().Length;
        if (Topic.MaxMessageBytes is not { } limit || bytes <= limit) return null;
        return Refuse(batch, KafkaError.MessageTooLarge, $"the batch has {bytes} bytes, {limit} are allowed (max.message.bytes)");
    }

    private ProduceRequest RequestFor(List<PartitionBatch> batches) => new()
    {
        Acks = -1,
        TimeoutMs = options.RequestTimeoutMs,
        TopicData =
        [
            new()
            {
                Name = Topic.Name,
                PartitionData = [.. batches.Select(batch => new ProduceRequest.PartitionProduceData
                {
                    Index = batch.Partition,
                    Records = new MemoryRecords(batch.Seal()),
                })],
            },
        ],
    };

    private BatchResult ResultOf(PartitionBatch batch, ProduceResponse.PartitionProduceResponse? answer)
    {
        if (answer is null)
            return Retry(batch, options.Backoff) with { Error = KafkaError.NetworkException, Message = "The answer omits the partition." };
        KafkaError error = Refusal.OfLeader(answer.ErrorCode);
        if (error.IsRetriable()) return Retry(batch, options.Backoff) with { Error = error, Message = answer.ErrorMessage };

        // With a DoubtfulCount, the batch reuses the sequence number of a withdrawn batch, so the duplicate may be that other batch.
        bool isWritten = error == KafkaError.None || (error == KafkaError.DuplicateSequenceNumber && batch.DoubtfulCount is null);
        if (!isWritten) return Refuse(batch, error, answer);
        BatchResult written = new(batch.Partition, batch.Count, BatchOutcome.Written) { Offset = answer.BaseOffset, MayBeWritten = true };
        batch.Complete();
        return written;
    }

    private List<BatchResult> RetryAfterLoss(ConnectionLostException lost, IEnumerable<PartitionBatch> batches)
    {
        cluster.DropConnection(lost);
        List<BatchResult> results = [];
        foreach (PartitionBatch batch in batches)
        {
            // Brokers close idle connections, so the first retry does not wait.
            TimeSpan backoff = batch.RetryLimit is null ? TimeSpan.Zero : options.Backoff;
            results.Add(Retry(batch, backoff) with { IsConnectionLost = true, Message = lost.Message });
        }

        return results;
    }

    private BatchResult Retry(PartitionBatch batch, TimeSpan backoff)
    {
        batch.RetryLimit ??= options.DeliveryTimeout is { } limit
            ? new RetryTimeout(limit, batch.ArrivedAt)
            : cluster.NewRetryTimeout(batch.ArrivedAt);
        BatchOutcome outcome = batch.RetryLimit.AllowsRetry() ? BatchOutcome.Retrying : BatchOutcome.TimedOut;
        BatchResult result = new(batch.Partition, batch.Count, outcome) { MayBeWritten = batch.IsSealed };
        if (outcome == BatchOutcome.Retrying) batch.BackOff(backoff);
        else batch.Abandon();
        return result;
    }

    private BatchResult Refuse(PartitionBatch batch, KafkaError error, ProduceResponse.PartitionProduceResponse answer) =>
        answer.RecordErrors is [var bad]
            ? Refuse(batch, error, answer.ErrorMessage ?? bad.BatchIndexErrorMessage) with { BadRecord = bad.BatchIndex }
            : Refuse(batch, error, answer.ErrorMessage);

    private BatchResult Refuse(PartitionBatch batch, KafkaError error, string? message)
    {
        BatchResult result = new(batch.Partition, batch.Count, BatchOutcome.Refused)
        {
            Error = error,
            Message = message,
            WasSentBefore = batch.RetryLimit is not null || batch.DoubtfulCount is not null,
        };

        // The broker looks for a repeated batch before it compares versions. So a conflict proves that no earlier attempt was written.
        if (options.ResendsGoodRecords && result.Conflict is not null)
        {
            batch.Discard();
            return result with { WasSentBefore = false, MayResend = true };
        }

        // Both calls empty the batch. If an earlier attempt may have written several records, Withdraw keeps the sequence number and sets
        // DoubtfulCount. The broker then takes the resent records only if that attempt was not written, so resending is safe.
        if (options.ResendsGoodRecords && result.IsAboutRecords) batch.Withdraw();
        else batch.Abandon();
        return result with { MayResend = !result.WasSentBefore || batch.DoubtfulCount is not null };
    }
}
