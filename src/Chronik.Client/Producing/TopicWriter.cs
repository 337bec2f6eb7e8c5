using Chronik.Model;

namespace Chronik.Client;

/// <summary>
/// Lets many senders share an <see cref="IdempotentProducer"/>, and answers each record. Records that arrive during a request form the
/// next one. Thread-safe.
/// </summary>
/// <remarks>A record passes the inbox, and then the <see cref="WaitingRecords"/>. All but the inbox belongs to one loop.</remarks>
internal sealed class TopicWriter : IAsyncDisposable
{
    /// <summary>How long the last records may delay an application's shutdown.</summary>
    public static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(2);

    // The loop repeats a failed lookup itself, so that it can tell the waiting records why they fail.
    private static readonly TimeSpan LookupPatience = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMilliseconds(200);

    // A partition without a majority delays the topic's others by one request timeout after each backoff.
    private static readonly ProducerOptions Defaults = new()
    {
        RequestTimeoutMs = 1_000,
        Backoff = TimeSpan.FromMilliseconds(200),
        RequestBytes = 512 << 10,
        ResendsGoodRecords = true,
        DeliveryTimeout = TimeSpan.MaxValue, // PartitionQueue decides when to give up.
    };

    private readonly IProducerCluster _cluster;
    private readonly string _topic;
    private readonly WriteOptions _options;
    private readonly RecordInbox _inbox = new();
    private readonly SendBuffer.TopicShare _buffer;
    private readonly TopicHealth _health;
    private readonly WaitingRecords _waiting;
    private readonly CancellationTokenSource _stop = new(); // Without a timer, it needs no disposal.
    private readonly KafkaCluster _connections; // They are shared, so they need no disposal.
    private readonly Task<Dictionary<int, ProducerIdentity>> _loop;
    private Deadline _nextLookup;
    private Deadline _nextSweep;
    private WriteFailure? _lookupFailure; // Null after a lookup that has succeeded.
    private IdempotentProducer? _producer;
    private bool _hasCancelled;
    private bool _isDisposed;

    public TopicWriter(IProducerCluster cluster, string topic, WriteOptions options)
    {
        _cluster = cluster;
        _topic = topic;
        _options = options;
        _buffer = new(cluster.Shared.Buffer, topic);
        _health = new(cluster.Health, topic, cluster.IsConfigured(topic));
        _waiting = new(topic, options, _health);
        _connections = ConnectionsFor(Traffic.Lookups);
        using (ExecutionContext.SuppressFlow()) _loop = Task.Run(RunAsync); // The loop must not keep its first sender's span or request.
    }

    public WriteFailure Stopped => new(WriteFailureKind.Disconnected, $"{_topic}: the producer has stopped");

    private WriteFailure Deleted => new(WriteFailureKind.TimedOut, $"{_topic}: the topic was deleted during the write");

    public void Add(PendingRecord record)
    {
        if (record.Reserve(_buffer) is { } full) record.Fail(full);
        else if (!_inbox.TryAdd(record)) record.Fail(Stopped);
        else if (record.IsCancelled) OnCancelled(); // A sweep may have missed it just now.
    }

    /// <summary>Lets the writer soon free the records whose senders have cancelled.</summary>
    public void OnCancelled() => Volatile.Write(ref _hasCancelled, true);

    /// <summary>Completes when no record is left.</summary>
    public Task FlushAsync() => _inbox.WaitForAnswersAsync();

    /// <summary>Fails the records that are left.</summary>
    public async ValueTask DisposeAsync()
    {
        Task cancelled = _stop.CancelAsync();
        _inbox.Close();
        if (!Interlocked.Exchange(ref _isDisposed, true)) _cluster.Shared.Fences.Leave(_topic, _loop);
        await Task.WhenAll(cancelled, _loop).ConfigureAwait(false);
    }

    /// <summary>True if a failure may come from an outdated leader, or from an outdated max.message.bytes.</summary>
    private static bool MayHaveOldMetadata(BatchResult result) =>
        result.IsAboutRecords ? result.Error == KafkaError.MessageTooLarge : result.Outcome != BatchOutcome.Written;

    /// <returns>The fences that the topic's next writer needs.</returns>
    private async Task<Dictionary<int, ProducerIdentity>> RunAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                if (_nextSweep.HasPassed) Sweep(_producer);
                _waiting.TakeFrom(_inbox);
                if (_waiting.IsEmpty) await _inbox.WaitAsync(isWriterIdle: true);
                else if ((KnownTopic() ?? await LookUpAsync()) is { } topic) await SendAsync(await ProducerForAsync(topic));
            }
            catch (Exception e)
            {
                if (!_stop.IsCancellationRequested) ReportAndFailAll(FailureOf(e));
            }
        }

        _inbox.Close();
        _waiting.TakeFrom(_inbox);
        _waiting.FailAll(_producer, Stopped);
        return _producer?.AbandonAll() ?? [];
    }

    /// <summary>Null if a lookup is due. Old metadata refuses no record: the topic may have a new partition or setting.</summary>
    private TopicInfo? KnownTopic() => !_nextLookup.HasPassed && _producer?.Topic is { } topic && _waiting.Fit(topic) ? topic : null;

    /// <summary>Returns null after a failure.</summary>
    private async ValueTask<TopicInfo?> LookUpAsync()
    {
        try
        {
            TopicInfo? topic = await SweepUntilAsync(_cluster.FindTopicAsync(_connections, _topic), isLookup: true);
            topic ??= await CreateTopicAsync();
            _lookupFailure = null;
            if (topic is not null) _nextLookup = Deadline.In(_cluster.MetadataMaxAge);
            else ReportAndFailAll(new(WriteFailureKind.Refused, $"There is no topic {_topic}: add it to the option Topics."));
            return topic;
        }
        catch (Exception e) when (e.IsRetriable())
        {
            if (_lookupFailure is not null) _connections.ChangeBroker(); // This one may be cut off from the others.
            _lookupFailure = FailureOf(e);
            _nextLookup = default;
            await Task.Delay(RetryTimeout.Backoff, _stop.Token);
            return null;
        }
    }

    private async Task<TopicInfo?> CreateTopicAsync()
    {
        // The records in the partitions of a deleted topic also decide whether a topic without settings would do.
        if (!_cluster.IsConfigured(_topic)) _waiting.Unassign(_producer, Deleted);
        Task<bool> creating = _cluster.TryCreateTopicAsync(ConnectionsFor(Traffic.Changes), _topic, _waiting.NeedSettings);
        if (!await SweepUntilAsync(creating, isLookup: true)) return null;
        return await SweepUntilAsync(_cluster.FindTopicAsync(_connections, _topic), isLookup: true)
            ?? throw new ClientException($"{_topic}: a broker does not know this topic") { IsTemporary = true };
    }

    private KafkaCluster ConnectionsFor(Traffic traffic) =>
        new(_cluster.Shared.Connections.For(traffic), LookupPatience, _stop.Token) { RetriesFromStart = true };

    private async ValueTask<IdempotentProducer> ProducerForAsync(TopicInfo topic)
    {
        if (_producer is null)
        {
            _producer = new(_connections, topic, Defaults) { Shared = _cluster.Shared.Connections };
            _producer.Inherit(await _cluster.Shared.Fences.TakeAsync(_topic, _stop.Token));
        }

        // The new topic may have other partitions, and may lack a setting that a record needs.
        if (topic.Id != _producer.Topic.Id) _waiting.Unassign(_producer, Deleted);
        _producer.Update(topic);
        _producer.Compression = _options.CodecFor(topic);
        return _producer;
    }

    private async ValueTask SendAsync(IdempotentProducer producer)
    {
        _waiting.FillBatches(producer);
        if (producer.NextSend is not { } backoff) return;
        if (backoff > TimeSpan.Zero)
        {
            await _inbox.WaitAsync(isWriterIdle: false).WaitAsync(backoff + TimeSpan.FromMilliseconds(1)).Quietly(); // Timers round down.
            return;
        }

        _waiting.OnRequestSent();
        IReadOnlyList<BatchResult> results = await SweepUntilAsync(producer.SendAsync(), isLookup: false);
        foreach (BatchResult result in results) Settle(producer, result);
        if (_cluster.IsStopping && results.Any(result => result.IsConnectionLost))
            _waiting.FailAll(producer, new(WriteFailureKind.Disconnected, $"{_topic}: the broker has stopped"));
    }

    private void Settle(IdempotentProducer producer, BatchResult result)
    {
        PartitionQueue partition = _waiting.Settle(result);
        if (MayHaveOldMetadata(result)) _nextLookup = default;

        // The broker that supplies the metadata may be ill or cut off, and name itself, no leader or an old one. So another broker is
        // asked. Leaders is null for a hosted broker, which forwards the requests itself.
        if (result.Outcome != BatchOutcome.Retrying || producer.Topic.Leaders is not { } leaders) return;
        int leader = leaders.GetValueOrDefault(result.Partition, -1);
        if (partition.IsStuck || (leader < 0 && partition.FailingFor > KafkaCluster.ElectionTime)) _connections.ChangeBroker();
        else _connections.AvoidBroker(leader);
    }

    /// <summary>Waits for a step. A broker may be silent for long, and the records must not wait for that.</summary>
    private async ValueTask<T> SweepUntilAsync<T>(Task<T> step, bool isLookup)
    {
        Deadline silentAt = Deadline.In(_options.AnswerTimeout);
        while (!step.IsCompleted)
        {
            await ((Task)step.WaitAsync(SweepInterval)).Quietly();
            if (step.IsCompleted) break;
            if (isLookup) _stop.Token.ThrowIfCancellationRequested(); // A send notices that itself, and must end before its batches do.
            if (isLookup && silentAt.HasPassed) _lookupFailure ??= FailureOf(new ConnectionLostException(null, "no broker answers"));
            Sweep(isLookup ? _producer : null);
        }

        return await step;
    }

    /// <summary>Ends the records that are cancelled or overdue.</summary>
    /// <param name="idleProducer">Null while it sends.</param>
    private void Sweep(IdempotentProducer? idleProducer)
    {
        _nextSweep = Deadline.In(SweepInterval);
        bool hasCancelled = Interlocked.Exchange(ref _hasCancelled, false);
        _waiting.WatchOver(_inbox);
        if (hasCancelled) _waiting.DropCancelled();
        _waiting.FailOverdue(_lookupFailure, idleProducer);
    }

    private WriteFailure FailureOf(Exception cause)
    {
        string problem = cause.Message.StartsWith($"{_topic}: ", StringComparison.Ordinal) ? cause.Message : $"{_topic}: {cause.Message}";
        return new(WriteFailureKind.Disconnected, problem) { Cause = cause };
    }

    private void ReportAndFailAll(WriteFailure failure)
    {
        _health.OnUnusable(partition: null, failure);
        _waiting.FailAll(_producer, failure);
        _nextLookup = default;
    }
}
