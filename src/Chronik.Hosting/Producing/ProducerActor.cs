using System.Diagnostics;
using System.Text;
using Akka.Actor;
using Akka.Event;
using Chronik.Clients;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Hosting;

/// <summary>
/// Passes records to an <see cref="IdempotentProducer"/>, and tells each sender the result. Records that arrive while the producer sends
/// wait here for the next request.
/// </summary>
internal sealed class ProducerActor<T> : ReceiveActor, IWithTimers
    where T : class
{
    private static readonly TimeSpan DeliveryTimeout = TimeSpan.FromMinutes(2); // Kafka's default for delivery.timeout.ms.

    // A partition without a leader delays the others by one request timeout after each backoff.
    private static readonly ProducerOptions Options = new()
    {
        RequestTimeoutMs = 1_000,
        Backoff = TimeSpan.FromMilliseconds(200),
        RequestBytes = 512 << 10,
    };

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly IActorCluster _cluster = IActorCluster.Of(Context.System);
    private readonly RecordFormat _format = new(Context.System);
    private readonly string _topic;
    private readonly Queue<WaitingRecord> _arrived = new(); // These have no partition yet.
    private readonly Dictionary<int, PartitionQueue> _partitions = [];
    private readonly CancellationTokenSource _stop = new();
    private long? _foundAt; // When the topic was looked up. Null after a failure, because the leaders may have changed.
    private KafkaCluster? _connections;
    private IdempotentProducer? _producer;
    private bool _isSending; // Nothing may touch the producer meanwhile.
    private uint _turn; // Chooses the partition of records without a key. Changes with each request.

    public ProducerActor(string topic)
    {
        _topic = topic;
        Receive<IProduce<T>>(Enqueue);
        Receive<Sent>(sent => sent.Producer == _producer, sent =>
        {
            _isSending = false;
            foreach (BatchResult result in sent.Results) Answer(result);
            if (sent.Results.Any(result => result.Outcome != BatchOutcome.Written)) _foundAt = null;
            if (_cluster.IsStopping && sent.Results.Any(result => result.IsConnectionLost))
                FailAll(new IOException($"{_topic}: the broker has stopped; the record may be written or not"));
            Send();
        });
        Receive<TopicFound>(found => found.Connections == _connections, found =>
        {
            _isSending = false;
            _foundAt = Stopwatch.GetTimestamp();
            SendTo(found.Topic);
        });
        Receive<SendFailed>(failed => failed.Connections == _connections, failed =>
        {
            _isSending = false;
            string doubt = _partitions.Count > 0 ? "; the record may be written or not" : "";
            FailAll(new IOException($"{_topic}: {failed.Reason.Message}{doubt}", failed.Reason));
        });
        Receive<ISendResult>(_ => { });
        Receive<BackoffOver>(_ => Send());
    }

    /// <summary>Results from before a restart of this actor are ignored, and are not logged as dead letters.</summary>
    private interface ISendResult : IDeadLetterSuppression;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PostStop()
    {
        _stop.Cancel();
        _stop.Dispose();
        FailAll(new IOException($"{_topic}: the producer has stopped; the record may be written or not"));
    }

    private void Enqueue(IProduce<T> record)
    {
        // Code outside of actors does not wait for an answer, which would become a dead letter.
        Asker asker = new(Sender.Equals(Context.System.DeadLetters) ? ActorRefs.Nobody : Sender, Span: null);
        try
        {
            IReadOnlyList<RecordHeader> headers = record.Headers;
            if (headers.Any(header => header?.Name is null)) throw new InvalidOperationException($"{_topic}: a header has no name.");
            headers = Scheduling.HeadersOf(record);
            long? time = record.Timestamp?.ToUnixTimeMilliseconds();
            if (time < 0) throw new InvalidOperationException($"{_topic}: the timestamp {record.Timestamp:O} is before 1970.");
            asker = asker with { Span = Traces.StartSend(_topic, record.TraceContext, ref headers) };
            (byte[]? key, byte[]? value) = record.Serialize(_format);
            KeyValuePair<string, byte[]?>[] pairs = [.. headers.Select(header => KeyValuePair.Create(header.Name, header.Value))];
            NewRecord written = new(MemoryOf(key), MemoryOf(value), pairs, time);
            byte[]? id = (record.ScheduleId ?? record.CancelScheduleId) is { } text ? Encoding.UTF8.GetBytes(text) : null;
            _arrived.Enqueue(new WaitingRecord(written, asker, key ?? id, record.IsForSchedule));
        }
        catch (Exception e)
        {
            Fail(asker, e);
            return;
        }

        Send();

        // The implicit conversion would turn null into an empty value.
        static ReadOnlyMemory<byte>? MemoryOf(byte[]? bytes) => bytes is null ? default(ReadOnlyMemory<byte>?) : bytes.AsMemory();
    }

    /// <summary>Sends the waiting records, unless a request is pending.</summary>
    private void Send()
    {
        if (_isSending || _arrived.Count + _partitions.Count == 0) return;
        if (_producer is not null && _foundAt is { } foundAt && Stopwatch.GetElapsedTime(foundAt) < _cluster.MetadataMaxAge)
        {
            SendTo(_producer.Topic);
            return;
        }

        KafkaCluster connections = _connections ??=
            new(_cluster.Dialer, DeliveryTimeout, _stop.Token) { AnswerTimeout = IActorCluster.AnswerTimeout, RetriesFromStart = true };
        _isSending = true;
        FindTopicAsync(connections).PipeTo(
            Self, success: topic => new TopicFound(connections, topic), failure: reason => new SendFailed(connections, reason));
    }

    private async Task<TopicInfo?> FindTopicAsync(KafkaCluster connections)
    {
        TopicInfo? topic = await _cluster.FindTopicAsync(connections, _topic).ConfigureAwait(false);
        if (topic is not { MaxMessageBytes: null }) return topic;
        return await Scheduling.WithSettingsAsync(connections, topic).ConfigureAwait(false);
    }

    private void SendTo(TopicInfo? topic)
    {
        if (topic is null)
        {
            FailAll(new InvalidOperationException($"There is no topic {_topic}: add it to the option Topics."));
            return;
        }

        KafkaCluster connections = _connections!;
        IdempotentProducer producer = _producer ??= new IdempotentProducer(connections, topic, Options);
        producer.Update(topic);
        AssignPartitions(topic);
        if (_partitions.Count == 0) return;
        foreach ((int number, PartitionQueue partition) in _partitions)
        {
            while (partition.Waiting.TryPeek(out WaitingRecord? next) && producer.TryAdd(number, next.Record, next.ArrivedAt))
                partition.Askers.Add(partition.Waiting.Dequeue().Asker);
        }

        if (producer.NextSend is { Ticks: > 0 } delay)
        {
            Timers.StartSingleTimer(nameof(BackoffOver), BackoffOver.Instance, delay);
            return;
        }

        _isSending = true;
        _turn++;
        producer.SendAsync().PipeTo(
            Self, success: results => new Sent(producer, results), failure: reason => new SendFailed(connections, reason));
    }

    private void AssignPartitions(TopicInfo topic)
    {
        int count = topic.PartitionCount;
        while (_arrived.TryDequeue(out WaitingRecord? next))
        {
            if (next.IsForSchedule && topic.HasScheduleTarget != true)
            {
                Fail(next.Asker, Scheduling.RefusalOf(topic));
                continue;
            }

            int number = next.PartitionKey is { } key ? Partitioner.PartitionOf(key, count) : (int)(_turn % (uint)count);
            if (!_partitions.TryGetValue(number, out PartitionQueue? partition)) _partitions[number] = partition = new PartitionQueue();
            partition.Waiting.Enqueue(next);
        }
    }

    private void Answer(BatchResult result)
    {
        if (result.Outcome == BatchOutcome.Retrying) return;
        PartitionQueue partition = _partitions[result.Partition];
        if (result.Outcome == BatchOutcome.Written)
        {
            for (int i = 0; i < result.Count; i++)
                partition.Askers[i].Confirm(new Produced(result.Partition, result.Offset < 0 ? -1 : result.Offset + i));
        }
        else
        {
            Exception reason = FailureOf(result);
            foreach (Asker asker in partition.Askers) Fail(asker, reason);
        }

        partition.Askers.Clear();
        if (partition.Waiting.Count == 0) _partitions.Remove(result.Partition);
    }

    private Exception FailureOf(BatchResult result)
    {
        string cause = result.IsConnectionLost ? $"{result.Message}" : $"{result.Error}. {result.Message}".TrimEnd();
        string problem = $"{_topic}-{result.Partition}: {cause}";
        if (result.Outcome == BatchOutcome.Refused) return new InvalidOperationException(problem);
        return new TimeoutException(result.MayBeWritten ? $"{problem}; the record may be written or not" : problem);
    }

    // Drops the producer with its batches and connections. The next one gets a new producer id.
    private void FailAll(Exception reason)
    {
        foreach (PartitionQueue partition in _partitions.Values)
        {
            foreach (Asker asker in partition.Askers) Fail(asker, reason);
            foreach (WaitingRecord record in partition.Waiting) Fail(record.Asker, reason);
        }

        foreach (WaitingRecord record in _arrived) Fail(record.Asker, reason);
        _partitions.Clear();
        _arrived.Clear();
        _producer = null;
        _connections?.Dispose();
        _connections = null;
    }

    private void Fail(Asker asker, Exception reason)
    {
        Traces.End(asker.Span, reason.Message);
        if (asker.Actor.IsNobody()) _log.Error(reason, "A record was not written, and its sender does not wait for an answer");
        else asker.Actor.Tell(new Status.Failure(reason));
    }

    /// <param name="Actor">The record's sender; ActorRefs.Nobody if the record did not come from an actor.</param>
    private readonly record struct Asker(IActorRef Actor, Activity? Span)
    {
        public void Confirm(Produced written)
        {
            Traces.SetPosition(Span, written.Partition, written.Offset);
            Traces.End(Span);
            Actor.Tell(written);
        }
    }

    private sealed record WaitingRecord(NewRecord Record, Asker Asker, byte[]? PartitionKey, bool IsForSchedule)
    {
        public long ArrivedAt { get; } = Stopwatch.GetTimestamp();
    }

    private sealed class PartitionQueue
    {
        /// <summary>The senders of the records in the producer's batch, in order.</summary>
        public List<Asker> Askers { get; } = [];

        /// <summary>The records for later batches.</summary>
        public Queue<WaitingRecord> Waiting { get; } = new();
    }

    private sealed record Sent(IdempotentProducer Producer, IReadOnlyList<BatchResult> Results) : ISendResult;

    private sealed record TopicFound(KafkaCluster Connections, TopicInfo? Topic) : ISendResult;

    private sealed record SendFailed(KafkaCluster Connections, Exception Reason) : ISendResult;

    private sealed class BackoffOver
    {
        public static readonly BackoffOver Instance = new();
    }
}
