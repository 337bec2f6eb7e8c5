using Akka.Actor;
using Akka.Event;
using Chronik.Client;
using Chronik.Model;

namespace Chronik.Hosting;

/// <summary>Sends records to its parent, one at a time. Repeats those that the parent fails with, or writes dead letters.</summary>
/// <remarks>
/// A parent that throws is restarted, which stops this child. So a stop while the Ack is missing counts as a failure with the current
/// record. The count is kept outside the actor, in <c>Failures</c>, where the parent's next subscription finds it.
/// </remarks>
internal sealed class SubscriptionActor : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly ILoggingAdapter _log = Context.GetLogger().Escaping();
    private readonly IActorCluster _cluster = IActorCluster.Of(Context.System);
    private readonly ParentErrors _parentErrors = new(Context.System, Context.Parent);
    private readonly GroupConsumer _consumer;
    private readonly MessageReader _messages;
    private readonly string _topic;
    private readonly string _group;
    private readonly string? _deadLetterTopic;
    private readonly int _maxAttempts;
    private Delivery? _current;
    private bool _awaitsAck;
    private int _attempts; // For the current dead letter.
    private string? _errorHeader; // For the current dead letter; null once the letter was refused as too large.
    private IActorRef? _deadLetters; // Writes to the dead-letter topic.

    /// <param name="deadLetterTopic">Receives the records with which the parent has failed too often; null for none.</param>
    /// <param name="attempts">How many times the parent may fail with a record if there is a dead-letter topic.</param>
    public SubscriptionActor(string topic, string group, MessageFactory messages, string? deadLetterTopic, int attempts)
    {
        _topic = topic;
        _group = group;
        _deadLetterTopic = deadLetterTopic;
        _maxAttempts = attempts;
        IActorRef parent = Context.Parent;
        IActorRef self = Self;
        ReadProblems problems = ActorReadProblems.Create(Context.System, _log, topic, group, failed => parent.Tell(failed, self));
        _messages = MessageReader.ForActor(Context.System, topic, group, messages, problems);
        _consumer = new GroupConsumer(_cluster, topic, group, maxInFlight: 1, problems);
        Receive<Ack>(ack =>
        {
            if (_awaitsAck && Record.Partition == ack.Partition && Record.Offset == ack.Offset) FinishRecord();
        });
        Receive<RecordsChanged>(_ => TakeNext());
        Receive<Redeliver>(_ => DeserializeAndDeliver());
        // A RecordRead for another delivery comes from before this actor's restart.
        Receive<RecordRead>(read => read.Delivery == _current, read => Deliver(read.Message));
        Receive<Tick>(_ => WarnOfMissingAck());
        Receive<Produced>(_ => // The record is in the dead-letter topic.
        {
            KeepLetters();
            FinishRecord();
        });
        Receive<Status.Failure>(failure =>
        {
            _log.Error("{0} cannot be written at the moment, trying again: {1}", _deadLetterTopic, failure.Cause.Message);
            if (failure.Cause.Message.Contains(nameof(KafkaError.MessageTooLarge), StringComparison.Ordinal)) _errorHeader = null;
            Timers.StartSingleTimer(nameof(RetryDeadLetter), new RetryDeadLetter(), Second);
        });
        Receive<RetryDeadLetter>(_ => WriteDeadLetter());
        Receive<object>(answer => answer is RetryRecord or RejectRecord, _ =>
            _log.Error("{0}: Retry and Reject need a ChronikShareSubscription. This subscription still waits for the record's Ack", topic));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private ReadRecord Record => _current!.Record;

    private FailedRecords Failures => _cluster.Subscriptions.Failures;

    protected override void PreStart()
    {
        IActorRef self = Self;
        if (_deadLetterTopic is not null) _parentErrors.Listen();
        KeepLetters();
        _consumer.Start(self.Path.ToStringWithoutAddress());
        // The callback ends this subscription when the application shuts down.
        _cluster.Subscriptions.Add(this, () =>
        {
            self.Tell(PoisonPill.Instance);
            return _consumer.Completion;
        });
        Timers.StartPeriodicTimer(nameof(Tick), new Tick(), Second);
        TakeNext();
    }

    protected override void PostStop()
    {
        if (_deadLetterTopic is not null) _parentErrors.StopListening();
        if (_awaitsAck) Failures.Add(_group, _topic, Record, _parentErrors.TakeLastException());
        _cluster.Subscriptions.RemoveAfter(this, _consumer.StopAsync(drainTimeout: TimeSpan.Zero));
    }

    private void TakeNext()
    {
        if (_current is not null) return;
        _current = _consumer.Deliveries.TryTake(out Task changed);
        if (_current is null)
        {
            changed.PipeTo(Self, success: () => new RecordsChanged());
            return;
        }

        int failures = Failures.CountOf(_group, _topic, Record);
        // Neither a first attempt nor a record that now becomes a dead letter needs a pause.
        if (failures == 0 || (_deadLetterTopic is not null && failures >= _maxAttempts))
        {
            DeserializeAndDeliver();
            return;
        }

        TimeSpan pause = FailedRecords.PauseAfter(failures);
        Timers.StartSingleTimer(nameof(Redeliver), new Redeliver(), pause);
        _log.Warning(
            "{0}-{1}: {2} failed {3} times with the record at offset {4}, and gets it again in {5} s",
            _topic, Record.Partition, Context.Parent.Path, failures, Record.Offset, pause.TotalSeconds);
    }

    private void DeserializeAndDeliver()
    {
        ValueTask<ReadMessage> reading = _consumer.ReadAsync(_messages, _current!, _deadLetterTopic is null ? int.MaxValue : _maxAttempts);
        if (reading.IsCompleted) Deliver(reading.Result);
        else AwaitAsync(_current!, reading).PipeTo(Self);

        static async Task<RecordRead> AwaitAsync(Delivery delivery, ValueTask<ReadMessage> reading) => new(delivery, await reading);
    }

    private void Deliver(ReadMessage read)
    {
        _current!.Span = read.Span;
        if (_current.Partition.IsRevoked)
        {
            Traces.EndSpan(read.Span, SpanError.Revoked);
            FinishRecord();
            return;
        }

        if (read.IsSkipped)
        {
            AcknowledgeRecord();
            Self.Tell(new RecordsChanged()); // Calling TakeNext would nest one call for each skipped record in a row.
            return;
        }

        bool isDeadLetter = _deadLetterTopic is not null
            && (read.Failure is not null || Failures.CountOf(_group, _topic, Record) >= _maxAttempts);
        _awaitsAck = !isDeadLetter;
        if (_awaitsAck)
        {
            _parentErrors.TakeLastException(); // Discards any earlier exception, which is not about this record.
            Context.Parent.Tell(read.Message);
            return;
        }

        string reason = read.Failure?.Message ?? $"{Context.Parent.Path} failed {_maxAttempts} times with it";
        _log.Warning(
            "{0}-{1}: the record at offset {2} goes to {3}: {4}", _topic, Record.Partition, Record.Offset, _deadLetterTopic, reason);
        Traces.EndSpan(read.Span, SpanError.Rejected with { Text = reason });
        Exception? thrown = read.Failure ?? Failures.CauseOf(_group, _topic, Record);
        _errorHeader = thrown is null ? reason : $"{thrown.GetType().Name}: {thrown.Message}";
        // A record with wrong bytes has never reached the parent, but counts as one attempt.
        _attempts = read.Failure is { } failure && !ValueFormat.MayBeTemporary(failure) ? 1 : _maxAttempts;
        WriteDeadLetter();
    }

    private void WriteDeadLetter()
    {
        _deadLetters ??= Context.ActorOf(ChronikProducer<byte[]>.Props(_deadLetterTopic!));
        FailedRecord letter = FailedRecord.Of(_topic, Record);
        _deadLetters.Tell(_errorHeader is null ? letter : letter.WithCause(_group, _attempts, _errorHeader));
    }

    private void KeepLetters()
    {
        if (_deadLetterTopic is { } topic) _cluster.Subscriptions.KeepLetters(_cluster.Dialer, topic, line => _log.Warning("{0}", line));
    }

    private void FinishRecord()
    {
        AcknowledgeRecord();
        TakeNext();
    }

    private void AcknowledgeRecord()
    {
        Failures.Remove(_group, _topic, Record);
        _current!.Acknowledge();
        _current = null;
        _awaitsAck = false;
    }

    private void WarnOfMissingAck()
    {
        if (!_awaitsAck) return;
        _current!.BlockingSeconds++;
        if (_current.BlockingSeconds != GroupConsumer.AckWarningSeconds) return;
        _log.Warning(
            "{0}-{1}: {2} has had the record at offset {3} for a minute. The next one comes when it answers with the record's Ack",
            _topic, Record.Partition, Context.Parent.Path, Record.Offset);
    }

    private sealed record RecordsChanged : IDeadLetterSuppression;

    private sealed record RecordRead(Delivery Delivery, ReadMessage Message) : IDeadLetterSuppression, INoSerializationVerificationNeeded;

    private sealed record Redeliver;

    private sealed record RetryDeadLetter;

    private sealed record Tick;
}
