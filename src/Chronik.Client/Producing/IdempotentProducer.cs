using System.Diagnostics;
using System.Runtime.InteropServices;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Compression;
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
    public const short ProduceVersionWithIds = 13;
    private const int LargestBatch = 1_000_000;

    private static readonly RequestVersions ProduceVersions = new(3, 8); // Version 3 is the first with message format 2.
    private static readonly RequestVersions InitVersions = new(0, 1);
    private static readonly TimeSpan SlowAttempt = TimeSpan.FromMilliseconds(400);

    private readonly Dictionary<int, PartitionBatch> _batches = [];
    private ProducerIdentity? _identity; // The newest producer id. Partitions may still use older ones.

    public TopicInfo Topic { get; private set; } = topic;

    /// <summary>The codec of the batches that are not sealed yet.</summary>
    public CompressionType Compression { get; set; } = options.Compression;

    /// <summary>Carries the batches; null to use the connections of the cluster.</summary>
    public SharedConnections? Shared { get; init; }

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

    /// <summary>Takes newer metadata. After a topic was created again, a sealed batch goes to the new one.</summary>
    public void Update(TopicInfo current)
    {
        if (current.Id != Topic.Id)
        {
            _identity = null;
            foreach (PartitionBatch batch in _batches.Values) batch.ChangeTopic(current.Id);
        }

        Topic = current;
    }

    /// <summary>Drops a partition's batch. Returns true if it may be written all the same, but not after a later one.</summary>
    public bool Abandon(int partition)
    {
        if (!_batches.TryGetValue(partition, out PartitionBatch? batch)) return false;
        // If one leader makes SendAsync throw, the caller misses the results of the others, whose batches are empty by then.
        bool mayBeWritten = batch.MayBeWritten || batch.Count == 0;
        batch.Abandon();
        return mayBeWritten;
    }

    /// <summary>Drops all batches. Returns what a successor needs to fence those that may be on their way, by partition.</summary>
    public Dictionary<int, ProducerIdentity> AbandonAll()
    {
        foreach (PartitionBatch batch in _batches.Values) batch.Abandon();
        return _batches.Values.Where(batch => batch.Fence is not null).ToDictionary(batch => batch.Partition, batch => batch.Fence!);
    }

    /// <summary>Takes the result of a predecessor's <see cref="AbandonAll"/>, before the first record.</summary>
    public void Inherit(Dictionary<int, ProducerIdentity> fences)
    {
        foreach ((int partition, ProducerIdentity fence) in fences.Where(one => one.Value.Topic == Topic.Id))
            BatchOf(partition).Inherit(fence);
    }

    /// <summary>Asks for a new producer id, without retries. <see cref="SendAsync"/> does that by itself when it needs one.</summary>
    /// <exception cref="ConnectionLostException">No broker answers.</exception>
    public async Task<KafkaError> InitAsync()
    {
        InitProducerIdRequest request = new() { TransactionalId = null, TransactionTimeoutMs = 60_000 };
        InitProducerIdResponse answer = await AskAsync(await ConnectAsync(leader: null, Traffic.Changes), request, InitVersions);
        if (answer.ErrorCode != 0) return (KafkaError)answer.ErrorCode;
        _identity = new ProducerIdentity(answer.ProducerId, answer.ProducerEpoch, Stopwatch.GetTimestamp()) { Topic = Topic.Id };
        foreach (PartitionBatch batch in _batches.Values.Where(batch => batch.NeedsIdentity)) batch.SetIdentity(_identity);
        return KafkaError.None;
    }

    /// <summary>Copies a record into its partition's batch. Returns false if that batch must be written first.</summary>
    /// <param name="arrivedAt">The Stopwatch timestamp at which the timeout starts; null to start it with the first failure.</param>
    public bool TryAdd(int partition, in NewRecord record, long? arrivedAt = null) => TryAddTogether(partition, [record], arrivedAt);

    /// <summary>Like <see cref="TryAdd"/>, for records that stay in one batch: the broker writes all of them or none.</summary>
    public bool TryAddTogether(int partition, ReadOnlySpan<NewRecord> records, long? arrivedAt = null) =>
        BatchOf(partition).TryAdd(records, BatchBytes, arrivedAt);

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

    private PartitionBatch BatchOf(int partition) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_batches, partition, out _) ??= new(partition, _identity);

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

    private async Task<List<BatchResult>> SendToLeaderAsync(int? leader, IEnumerable<PartitionBatch> led)
    {
        List<PartitionBatch> open = [.. led]; // The batches without a result.
        List<BatchResult> results = [];
        long began = Stopwatch.GetTimestamp();
        try
        {
            Settle(RefuseIfPartitionIsMissing);
            if (open.Count == 0) return results;

            // Connects before it seals, so that a batch for a broker that is away is surely not written.
            Traffic traffic = open.Exists(batch => batch.IsStalled) ? Traffic.StalledWrites : Traffic.Writes;
            ClientConnection connection = await ConnectAsync(leader, traffic);
            RequestVersions usable = ProduceVersions with { Preferred = Topic.Id == default ? null : ProduceVersionWithIds };
            short version = await connection.ChooseAsync(ApiKey.Produce, usable);
            KeepFirstRequest(open);
            Settle(RefuseIfTooLarge);
            if (open.Count == 0) return results;

            bool[] wereInDoubt = [.. open.Select(batch => batch.IsInDoubt)];
            open.ForEach(batch => batch.IsInDoubt = true);
            ProduceResponse response = await AskAsync(connection, RequestFor(open), version);
            NoteStall();
            ILookup<int, ProduceResponse.PartitionProduceResponse> answers =
                response.Responses.SelectMany(one => one.PartitionResponses).ToLookup(one => one.Index);
            results.AddRange(open.Select((batch, i) => ResultOf(batch, answers[batch.Partition].FirstOrDefault(), wereInDoubt[i])));
        }
        catch (ConnectionLostException lost)
        {
            NoteStall();
            results.AddRange(RetryAfterLoss(lost, open));
        }

        return results;

        void Settle(Func<PartitionBatch, BatchResult?> refuse) => open.RemoveAll(batch =>
        {
            BatchResult? refused = refuse(batch);
            if (refused is not null) results.Add(refused);
            return refused is not null;
        });

        void NoteStall()
        {
            if (Stopwatch.GetElapsedTime(began) > SlowAttempt) open.ForEach(batch => batch.IsStalled = true);
        }
    }

    private async ValueTask<ClientConnection> ConnectAsync(int? leader, Traffic traffic)
    {
        if (Shared is null) return await (leader is { } broker ? cluster.BrokerAsync(broker) : cluster.AnyBrokerAsync());
        string address = leader is { } id ? cluster.AddressOf(id) : (await cluster.AnyBrokerAsync()).Address;
        try
        {
            return await Shared.GetAsync(address, traffic, cluster.Stop);
        }
        catch (ConnectionLostException e)
        {
            throw cluster.WithAdvice(e);
        }
    }

    // A shared connection outlives this producer, so it does not notice the stop.
    private Task<TResponse> AskAsync<TResponse>(ClientConnection connection, IRequestMessage<TResponse> request, RequestVersions version)
        where TResponse : IResponseMessage
    {
        cluster.Stop.ThrowIfCancellationRequested();
        return connection.AskAsync(request, version).WaitAsync(cluster.Stop);
    }

    /// <summary>Seals the batches of one request, and removes the others from the list. The next request takes those.</summary>
    private void KeepFirstRequest(List<PartitionBatch> batches)
    {
        int count = 0;
        for (long bytes = 0; count < batches.Count && bytes < options.RequestBytes; count++)
            bytes += batches[count].Seal(Compression).Length;
        batches.RemoveRange(count, batches.Count - count);
    }

    private BatchResult? RefuseIfPartitionIsMissing(PartitionBatch batch) =>
        batch.Partition < Topic.PartitionCount ? null : Refuse(batch, KafkaError.UnknownTopicOrPartition, message: null);

    // If it were sent, the failure would look temporary: a broker closes the connection if a request is far too large.
    private BatchResult? RefuseIfTooLarge(PartitionBatch batch)
    {
        int bytes = batch.Bytes.Length;
        if (batch.IsInDoubt || Topic.MaxMessageBytes is not { } limit || bytes <= limit) return null;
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
                TopicId = Topic.Id.Value,
                PartitionData = [.. batches.Select(batch => new ProduceRequest.PartitionProduceData
                {
                    Index = batch.Partition,
                    Records = new MemoryRecords(batch.Bytes),
                })],
            },
        ],
    };

    private BatchResult ResultOf(PartitionBatch batch, ProduceResponse.PartitionProduceResponse? answer, bool wasInDoubt)
    {
        if (answer is null)
            return Retry(batch, options.Backoff) with { Error = KafkaError.NetworkException, Message = "The answer omits the partition." };
        if ((KafkaError)answer.ErrorCode == KafkaError.UnknownTopicId) batch.IsInDoubt = wasInDoubt; // No replica has seen this attempt.
        KafkaError error = Refusal.OfLeader(answer.ErrorCode);
        if (error.IsRetriable()) return Retry(batch, options.Backoff) with { Error = error, Message = answer.ErrorMessage };

        // With a DoubtfulCount, the batch reuses the sequence number of a withdrawn batch, so the duplicate may be that other batch.
        bool isWritten = error == KafkaError.None || (error == KafkaError.DuplicateSequenceNumber && batch.DoubtfulCount is null);
        if (!isWritten) return Refuse(batch, error, answer, wasInDoubt);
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
        BatchResult result = new(batch.Partition, batch.Count, outcome) { MayBeWritten = batch.MayBeWritten };
        if (outcome == BatchOutcome.Retrying) batch.BackOff(backoff);
        else batch.Abandon();
        return result;
    }

    private BatchResult Refuse(PartitionBatch batch, KafkaError error, ProduceResponse.PartitionProduceResponse answer, bool wasInDoubt)
    {
        batch.IsInDoubt = wasInDoubt;
        BatchResult result = answer.RecordErrors is [var bad]
            ? Refuse(batch, error, answer.ErrorMessage ?? bad.BatchIndexErrorMessage) with { BadRecord = bad.BatchIndex }
            : Refuse(batch, error, answer.ErrorMessage);

        // Another producer has this id, with an epoch that fences all of ours.
        if (error is KafkaError.InvalidProducerEpoch or KafkaError.ProducerFenced) batch.SetIdentity(null);
        return result;
    }

    private BatchResult Refuse(PartitionBatch batch, KafkaError error, string? message)
    {
        BatchResult result = new(batch.Partition, batch.Count, BatchOutcome.Refused)
        {
            Error = error,
            Message = message,
            WasSentBefore = batch.MayBeWritten,
        };

        // The broker looks for a repeated batch before it compares versions. So a conflict proves that no earlier attempt was written.
        if (options.ResendsGoodRecords && result.Conflict is not null)
        {
            batch.Abandon();
            return result with { WasSentBefore = false, MayResend = true };
        }

        // Both calls empty the batch. If an earlier attempt may have written several records, Withdraw keeps the sequence number and sets
        // DoubtfulCount. The broker then takes the resent records only if that attempt was not written, so resending is safe.
        if (options.ResendsGoodRecords && result.IsAboutRecords) batch.Withdraw();
        else batch.Abandon();
        return result with { MayResend = !result.WasSentBefore || batch.DoubtfulCount is not null };
    }
}
