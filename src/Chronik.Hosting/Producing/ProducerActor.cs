using System.Diagnostics;
using Akka;
using Akka.Actor;
using Akka.Event;
using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Compression;

namespace Chronik.Hosting;

/// <summary>
/// Passes records to an <see cref="IdempotentProducer"/>, and tells each sender the result. Records that arrive while the producer sends
/// wait here for the next request.
/// </summary>
/// <remarks>A record passes three queues: unserialized, unassigned (it has no partition yet), and that of its partition.</remarks>
internal sealed class ProducerActor<T> : ReceiveActor, IWithTimers
    where T : class
{
    private static readonly TimeSpan DeliveryTimeout = TimeSpan.FromMinutes(2); // Kafka's default for delivery.timeout.ms.
    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(2);

    // A partition without a leader delays the others by one request timeout after each backoff.
    private static readonly ProducerOptions Options = new()
    {
        RequestTimeoutMs = 1_000,
        Backoff = TimeSpan.FromMilliseconds(200),
        RequestBytes = 512 << 10,
        ResendsGoodRecords = true,
    };

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly IActorCluster _cluster = IActorCluster.Of(Context.System);
    private readonly RecordFormat _format = new(Context.System);
    private readonly string _topic;
    private readonly ChronikProducerOptions _options;
    private readonly Traces _traces;
    private readonly Queue<PendingRecord<T>> _unserialized = new();
    private readonly Queue<PendingRecord<T>> _unassigned = new(); // These have no partition yet.
    private readonly Dictionary<int, PartitionQueue<T>> _partitions = [];
    private readonly CancellationTokenSource _stop = new();
    private long? _metadataAt; // When the topic was looked up. Null after a failure, because the leaders may have changed.
    private KafkaCluster? _connections;
    private IdempotentProducer? _producer;
    private IActorRef? _flushRequester;
    private bool _isSending; // True during a send or a topic lookup. Nothing may touch the producer meanwhile.
    private uint _roundRobin; // Chooses the partition of records without a key. Changes with each request.

    public ProducerActor(string topic, ChronikProducerOptions options)
    {
        _topic = topic;
        _options = options;
        _traces = new Traces(_cluster.BootstrapServers, topic);
        IActorRef self = Self;
        _cluster.Producers.Add(this, () => self.Ask(new Flush(), FlushTimeout));
        Receive<PendingRecord<T>>(Enqueue);
        Receive<IProduce<T>>(record => Enqueue(new ToldRecord<T>(record, Sender.Equals(Context.System.DeadLetters) ? null : Sender, _log)));
        Receive<Serialized>(done => done.Record == _unserialized.FirstOrDefault(), done =>
        {
            EndSerializing(done.Failure);
            SerializeAndSend();
        });
        Receive<Flush>(_ => _flushRequester = Sender);
        Receive<Sent>(sent => sent.Producer == _producer, sent =>
        {
            _isSending = false;
            foreach (BatchResult result in sent.Results) Settle(result);
            if (sent.Results.Any(MayHaveOldMetadata)) _metadataAt = null;
            if (_cluster.IsStopping && sent.Results.Any(result => result.IsConnectionLost))
                FailAll(new IOException($"{_topic}: the broker has stopped; the record may be written or not"));
            Send();
        });
        Receive<TopicFound>(found => found.Connections == _connections, found =>
        {
            _isSending = false;
            _metadataAt = Stopwatch.GetTimestamp();
            SendTo(found.Topic);
        });
        Receive<SendFailed>(failed => failed.Connections == _connections, failed =>
        {
            _isSending = false;
            string warning = _partitions.Count > 0 ? "; the record may be written or not" : "";
            ReportAndFailAll(new IOException($"{_topic}: {failed.Reason.Message}{warning}", failed.Reason));
        });
        Receive<IAsyncOutcome>(_ => { }); // Drops the outdated results that the handlers above have not matched.
        Receive<BackoffOver>(_ => Send());
    }

    /// <summary>Results from before a restart of this actor are ignored, and are not logged as dead letters.</summary>
    private interface IAsyncOutcome : IDeadLetterSuppression;

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>After each message, answers a waiting <c>Flush</c> if no record is left.</summary>
    protected override bool AroundReceive(Receive receive, object message)
    {
        bool isHandled = base.AroundReceive(receive, message);
        if (_flushRequester is null || _unserialized.Count + _unassigned.Count + _partitions.Count > 0) return isHandled;
        _flushRequester.Tell(Done.Instance);
        _flushRequester = null;
        return isHandled;
    }

    protected override void PostStop()
    {
        _stop.Cancel();
        _stop.Dispose();
        _cluster.Producers.Remove(this);
        IOException stopped = new($"{_topic}: the producer has stopped; the record may be written or not");
        FailAll(stopped);
        foreach (PendingRecord<T> record in _unserialized) record.Fail(stopped);
    }

    /// <summary>True if a failure may come from an outdated leader, or from an outdated max.message.bytes.</summary>
    private static bool MayHaveOldMetadata(BatchResult result) =>
        result.IsAboutRecords ? result.Error == KafkaError.MessageTooLarge : result.Outcome != BatchOutcome.Written;

    private void Enqueue(PendingRecord<T> record)
    {
        _unserialized.Enqueue(record);
        if (_unserialized.Count == 1) SerializeAndSend();
    }

    // One record at a time, so that a serializer that awaits does not change their order.
    private void SerializeAndSend()
    {
        while (_unserialized.TryPeek(out PendingRecord<T>? next))
        {
            ValueTask<Exception?> serializing = next.SerializeAsync(_topic, _format, _traces);
            if (!serializing.IsCompleted)
            {
                PipeWhenDone(next, serializing.AsTask());
                break;
            }

            EndSerializing(serializing.Result);
        }

        Send();
    }

    private void PipeWhenDone(PendingRecord<T> record, Task<Exception?> serializing) => serializing.WaitAsync(DeliveryTimeout).PipeTo(
        Self,
        success: failure => new Serialized(record, failure),
        failure: _ => new Serialized(record, new TimeoutException($"{_topic}: the serializer has not returned within {DeliveryTimeout}")));

    private void EndSerializing(Exception? failure)
    {
        PendingRecord<T> record = _unserialized.Dequeue();
        if (failure is null) _unassigned.Enqueue(record);
        else record.Fail(failure);
        if (record.Request.Partition >= _producer?.Topic.PartitionCount) _metadataAt = null; // The partition may be a new one.
    }

    /// <summary>Sends the waiting records, unless a request is pending.</summary>
    private void Send()
    {
        if (_isSending || _unassigned.Count + _partitions.Count == 0) return;
        if (_producer is not null && _metadataAt is { } metadataAt && Stopwatch.GetElapsedTime(metadataAt) < _cluster.MetadataMaxAge)
        {
            SendTo(_producer.Topic);
            return;
        }

        _connections ??=
            new(_cluster.Dialer, DeliveryTimeout, _stop.Token) { AnswerTimeout = IActorCluster.AnswerTimeout, RetriesFromStart = true };
        KafkaCluster connections = _connections;
        _isSending = true;
        FindTopicAsync(connections).PipeTo(
            Self, success: topic => new TopicFound(connections, topic), failure: reason => new SendFailed(connections, reason));
    }

    private async Task<TopicInfo?> FindTopicAsync(KafkaCluster connections)
    {
        TopicInfo? topic = await _cluster.FindTopicAsync(connections, _topic).ConfigureAwait(false);
        if (topic is null || topic.MaxMessageBytes is not null) return topic; // A hosted broker has added the settings already.
        return await Scheduling.WithSettingsAsync(connections, topic).ConfigureAwait(false);
    }

    private void SendTo(TopicInfo? topic)
    {
        if (topic is null)
        {
            ReportAndFailAll(new InvalidOperationException($"There is no topic {_topic}: add it to the option Topics."));
            return;
        }

        KafkaCluster connections = _connections!;
        _producer ??= new(connections, topic, Options with { Compression = CodecFor(topic) });
        IdempotentProducer producer = _producer;
        producer.Update(topic);
        AssignPartitions(topic);
        if (_partitions.Count == 0) return;
        foreach (PartitionQueue<T> partition in _partitions.Values) partition.FillBatch(producer);
        if (producer.NextSend is { Ticks: > 0 } delay)
        {
            Timers.StartSingleTimer(nameof(BackoffOver), BackoffOver.Instance, delay);
            return;
        }

        _isSending = true;
        _roundRobin++;
        producer.SendAsync().PipeTo(
            Self, success: results => new Sent(producer, results), failure: reason => new SendFailed(connections, reason));
    }

    private CompressionType CodecFor(TopicInfo topic) =>
        ChronikProducerOptions.CodecOf(_options.Compression ?? topic.Compression) ?? CompressionType.None;

    private void AssignPartitions(TopicInfo topic)
    {
        int count = topic.PartitionCount;
        while (_unassigned.TryDequeue(out PendingRecord<T>? next))
        {
            int number = next.ChoosePartition(_options, count) ?? (int)(_roundRobin % (uint)count);
            if (next.Request.IsForSchedule && topic.HasScheduleTarget != true) next.Fail(Scheduling.RefusalOf(topic));
            else if (number < 0 || number >= count)
                next.Fail(new InvalidOperationException($"{_topic} has the partitions 0 to {count - 1}, and no partition {number}."));
            else QueueOf(number).Add(next);
        }
    }

    private PartitionQueue<T> QueueOf(int partition)
    {
        if (_partitions.TryGetValue(partition, out PartitionQueue<T>? queue)) return queue;
        queue = new(_topic, partition, _cluster.Health);
        _partitions[partition] = queue;
        return queue;
    }

    private void Settle(BatchResult result)
    {
        PartitionQueue<T> partition = _partitions[result.Partition];
        partition.OnBatchResult(result);
        if (partition.IsEmpty) _partitions.Remove(result.Partition);

        // The broker that supplies the metadata may be cut off and name an old leader, so another broker is asked. Leaders is null for a
        // hosted broker, which forwards the requests itself.
        if (partition.IsStuck && _producer!.Topic.Leaders is not null) _connections!.ChangeBroker();
    }

    private void ReportAndFailAll(Exception reason)
    {
        _cluster.Health.OnWriteFailed(_topic, partition: null, reason.Message);
        FailAll(reason);
    }

    // Drops the producer with its batches and connections. The next one gets a new producer id.
    private void FailAll(Exception reason)
    {
        IEnumerable<PendingRecord<T>> assigned = _partitions.Values.SelectMany(partition => partition.All);
        foreach (PendingRecord<T> record in assigned.Concat(_unassigned)) record.Fail(reason);
        _partitions.Clear();
        _unassigned.Clear();
        _producer = null;
        _connections?.Dispose();
        _connections = null;
    }

    /// <summary>Is answered when no record is left.</summary>
    private sealed record Flush : IDeadLetterSuppression;

    private sealed record Serialized(PendingRecord<T> Record, Exception? Failure) : IAsyncOutcome;

    private sealed record Sent(IdempotentProducer Producer, IReadOnlyList<BatchResult> Results) : IAsyncOutcome;

    private sealed record TopicFound(KafkaCluster Connections, TopicInfo? Topic) : IAsyncOutcome;

    private sealed record SendFailed(KafkaCluster Connections, Exception Reason) : IAsyncOutcome;

    private sealed class BackoffOver
    {
        public static readonly BackoffOver Instance = new();
    }
}
