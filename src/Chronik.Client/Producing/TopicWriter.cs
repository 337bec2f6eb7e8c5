using System.Diagnostics;
using Chronik.Model;

namespace Chronik.Client;

/// <summary>
/// Lets many senders share an <see cref="IdempotentProducer"/>, and answers each record. Records that arrive during a request form the
/// next one. Thread-safe.
/// </summary>
/// <remarks>
/// A record passes the inbox, the queue of unassigned records, and that of its partition. All but the inbox belongs to one loop.
/// </remarks>
internal sealed class TopicWriter : IAsyncDisposable
{
    /// <summary>How long the last records may delay an application's shutdown.</summary>
    public static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(2);

    // The loop repeats a failed lookup itself, so that each record has its own time.
    private static readonly TimeSpan LookupPatience = TimeSpan.FromMilliseconds(500);

    // A partition without a leader delays the others by one request timeout after each backoff.
    private static readonly ProducerOptions Defaults = new()
    {
        RequestTimeoutMs = 1_000,
        Backoff = TimeSpan.FromMilliseconds(200),
        RequestBytes = 512 << 10,
        ResendsGoodRecords = true,
    };

    private readonly IProducerCluster _cluster;
    private readonly string _topic;
    private readonly WriteOptions _options;
    private readonly RecordInbox _inbox = new();
    private readonly Queue<PendingRecord> _unassigned = new();
    private readonly Dictionary<int, PartitionQueue> _partitions = [];
    private readonly CancellationTokenSource _stop = new(); // Without a timer, it needs no disposal.
    private readonly Task _loop;
    private Deadline _nextLookup;
    private KafkaCluster? _connections;
    private IdempotentProducer? _producer;
    private uint _roundRobin; // Chooses the partition of records without a key. Changes with each request.

    public TopicWriter(IProducerCluster cluster, string topic, WriteOptions options)
    {
        _cluster = cluster;
        _topic = topic;
        _options = options;
        using (ExecutionContext.SuppressFlow()) _loop = Task.Run(RunAsync); // The loop must not keep its first sender's span or request.
    }

    public WriteFailure Stopped => new(WriteFailureKind.Disconnected, $"{_topic}: the producer has stopped");

    private bool IsIdle => _unassigned.Count + _partitions.Count == 0;

    private KafkaCluster Connections => _connections ??=
        new(_cluster.Dialer, LookupPatience, _stop.Token) { AnswerTimeout = _options.AnswerTimeout, RetriesFromStart = true };

    public void Add(PendingRecord record)
    {
        if (!_inbox.TryAdd(record)) record.Fail(Stopped);
    }

    /// <summary>Completes when no record is left.</summary>
    public Task FlushAsync() => _inbox.WaitForAnswersAsync();

    /// <summary>Fails the records that are left.</summary>
    public async ValueTask DisposeAsync()
    {
        Task cancelled = _stop.CancelAsync();
        _inbox.Close();
        await Task.WhenAll(cancelled, _loop).ConfigureAwait(false);
    }

    /// <summary>True if a failure may come from an outdated leader, or from an outdated max.message.bytes.</summary>
    private static bool MayHaveOldMetadata(BatchResult result) =>
        result.IsAboutRecords ? result.Error == KafkaError.MessageTooLarge : result.Outcome != BatchOutcome.Written;

    private async Task RunAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                _inbox.MoveTo(_unassigned);
                if (IsIdle) await _inbox.WaitAsync(isWriterIdle: true);
                else if ((KnownTopic() ?? await LookUpAsync()) is { } topic) await SendAsync(topic);
            }
            catch (Exception e)
            {
                if (!_stop.IsCancellationRequested) ReportAndFailAll(FailureOf(e));
            }
        }

        _inbox.Close();
        _inbox.MoveTo(_unassigned);
        FailAll(Stopped);
    }

    /// <summary>Null if a lookup is due. Old metadata refuses no record: the topic may have a new partition or setting.</summary>
    private TopicInfo? KnownTopic()
    {
        if (_nextLookup.HasPassed || _producer?.Topic is not { } topic) return null;
        return _unassigned.All(record => record.WhyUnfit(topic) is null) ? topic : null;
    }

    /// <summary>Returns null after a failure.</summary>
    private async ValueTask<TopicInfo?> LookUpAsync()
    {
        try
        {
            TopicInfo? topic = await _cluster.FindTopicAsync(Connections, _topic) ?? await CreateTopicAsync();
            _nextLookup = Deadline.In(_cluster.MetadataMaxAge);
            if (topic is null) ReportAndFailAll(new(WriteFailureKind.Refused, $"There is no topic {_topic}: add it to the option Topics."));
            return topic;
        }
        catch (Exception e) when (e.IsRetriable())
        {
            FailOverdue(FailureOf(e));
            await Task.Delay(RetryTimeout.Backoff, _stop.Token);
            return null;
        }
    }

    private async Task<TopicInfo?> CreateTopicAsync()
    {
        // Records that have a partition were meant for a topic that was deleted since.
        if (!_options.CreatesTopic || _partitions.Count > 0 || _unassigned.Any(record => record.NeedsSettings)) return null;
        await TopicLookup.AutoCreateAsync(Connections, _topic);
        return await _cluster.FindTopicAsync(Connections, _topic);
    }

    private async Task SendAsync(TopicInfo topic)
    {
        _producer ??=
            new(Connections, topic, Defaults with { Compression = _options.CodecFor(topic), DeliveryTimeout = _options.DeliveryTimeout });
        _producer.Update(topic);
        AssignPartitions(topic);
        foreach ((int number, PartitionQueue partition) in _partitions)
        {
            partition.FillBatch(_producer);
            if (partition.IsEmpty) _partitions.Remove(number); // Its senders have cancelled.
        }

        if (_producer.NextSend is not { } backoff) return;
        if (backoff > TimeSpan.Zero)
        {
            await _inbox.WaitAsync(isWriterIdle: false).WaitAsync(backoff + TimeSpan.FromMilliseconds(1)).Quietly(); // Timers round down.
            return;
        }

        _roundRobin++;
        IReadOnlyList<BatchResult> results = await _producer.SendAsync();
        foreach (BatchResult result in results) Settle(result);
        if (_cluster.IsStopping && results.Any(result => result.IsConnectionLost))
            FailAll(new(WriteFailureKind.Disconnected, $"{_topic}: the broker has stopped"));
    }

    private void AssignPartitions(TopicInfo topic)
    {
        int keyless = (int)(_roundRobin % (uint)topic.PartitionCount);
        while (_unassigned.TryDequeue(out PendingRecord? next))
        {
            if (next.WhyUnfit(topic) is { } problem) next.Fail(new(WriteFailureKind.Refused, problem));
            else QueueOf(next.ChoosePartition(_options, topic) ?? keyless).Add(next);
        }
    }

    private PartitionQueue QueueOf(int partition)
    {
        if (_partitions.TryGetValue(partition, out PartitionQueue? queue)) return queue;
        queue = new(_topic, partition, _cluster.Health);
        _partitions[partition] = queue;
        return queue;
    }

    private void Settle(BatchResult result)
    {
        PartitionQueue partition = _partitions[result.Partition];
        partition.OnBatchResult(result);
        if (partition.IsEmpty) _partitions.Remove(result.Partition);
        if (MayHaveOldMetadata(result)) _nextLookup = default;

        // The broker that supplies the metadata may be ill or cut off, and name itself, no leader or an old one. So another broker is
        // asked. Leaders is null for a hosted broker, which forwards the requests itself.
        if (result.Outcome != BatchOutcome.Retrying || _producer!.Topic.Leaders is not { } leaders) return;
        int leader = leaders.GetValueOrDefault(result.Partition, -1);
        if (partition.IsStuck || (leader < 0 && partition.FailingFor > KafkaCluster.ElectionTime)) Connections.ChangeBroker();
        else Connections.AvoidBroker(leader);
    }

    private WriteFailure FailureOf(Exception cause)
    {
        string problem = cause.Message.StartsWith($"{_topic}: ", StringComparison.Ordinal) ? cause.Message : $"{_topic}: {cause.Message}";
        return new(WriteFailureKind.Disconnected, problem) { Cause = cause };
    }

    private void FailOverdue(WriteFailure failure)
    {
        if (_partitions.Values.Any(partition => IsOverdue(partition.All.First()))) FailAssigned(failure);
        while (_unassigned.TryPeek(out PendingRecord? oldest) && IsOverdue(oldest)) _unassigned.Dequeue().Fail(failure);

        bool IsOverdue(PendingRecord record)
        {
            TimeSpan age = Stopwatch.GetElapsedTime(record.ArrivedAt);
            if (age > ClientHealth.RetryGracePeriod) _cluster.Health.OnWriteFailed(_topic, partition: null, failure.Problem);
            return age > _options.DeliveryTimeout;
        }
    }

    private void ReportAndFailAll(WriteFailure failure)
    {
        _cluster.Health.OnWriteFailed(_topic, partition: null, failure.Problem);
        FailAll(failure);
    }

    private void FailAll(WriteFailure failure)
    {
        FailAssigned(failure);
        while (_unassigned.TryDequeue(out PendingRecord? record)) record.Fail(failure);
    }

    // Drops the producer with its batches and connections. The next one gets a new producer id.
    private void FailAssigned(WriteFailure failure)
    {
        foreach (PartitionQueue partition in _partitions.Values) partition.FailAll(failure);
        _partitions.Clear();
        _producer = null;
        _connections?.Dispose();
        _connections = null;
    }
}
