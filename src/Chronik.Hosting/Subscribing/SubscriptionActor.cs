using System.Diagnostics;
using Akka.Actor;
using Akka.Event;

namespace Chronik.Hosting;

/// <summary>Sends records to its parent, one at a time. Repeats those that the parent fails with, or writes dead letters.</summary>
internal sealed class SubscriptionActor : GroupActor
{
    private readonly MessageFactory _messages;
    private readonly string? _deadLetterTopic;
    private readonly int _attempts;
    private ReadRecord? _unacknowledged; // The record that the parent, or the dead-letter topic, has not acknowledged yet.
    private IActorRef? _deadLetters; // Writes to the dead-letter topic.
    private int _unacknowledgedSeconds; // How long the parent has had the record, in seconds.
    private Activity? _span;

    /// <param name="deadLetterTopic">Receives the records with which the parent has failed too often; null for none.</param>
    /// <param name="attempts">How many times the parent may fail with a record if there is a dead-letter topic.</param>
    public SubscriptionActor(string topic, string group, MessageFactory messages, string? deadLetterTopic, int attempts)
        : base(topic, group)
    {
        _messages = messages;
        _deadLetterTopic = deadLetterTopic;
        _attempts = attempts;
        Receive<Redeliver>(again =>
        {
            if (again.Assignment == Assignment && !IsJoining) Deliver();
        });
        Receive<Ack>(ack =>
        {
            if (_unacknowledged is { } record && record.Partition == ack.Partition && record.Offset == ack.Offset) End(record);
        });
        Receive<Produced>(_ => End(_unacknowledged!)); // The record is in the dead-letter topic.
        Receive<Status.Failure>(failure =>
        {
            Log.Error("{0} cannot be written at the moment, trying again: {1}", _deadLetterTopic, failure.Cause.Message);
            Timers.StartSingleTimer(nameof(RetryDeadLetter), new RetryDeadLetter(), Pause);
        });
        Receive<RetryDeadLetter>(_ => WriteDeadLetter(_unacknowledged!));
        Receive<object>(answer => answer is RetryRecord or RejectRecord, _ =>
            Log.Error("{0}: Retry and Reject need a ChronikShareSubscription. This subscription still waits for the record's Ack", Topic));
    }

    private FailedRecords Failures => Cluster.Subscriptions.Failures;

    protected override void PostStop()
    {
        if (_unacknowledged is not null) Failures.Add(Group, Topic, _unacknowledged);
        Traces.End(_span, NotAcknowledged);
        base.PostStop();
    }

    protected override long OffsetAfterInFlight(int partition) => _unacknowledged?.Partition == partition ? _unacknowledged.Offset + 1 : 0;

    protected override void OnTick()
    {
        if (_unacknowledged is null || ++_unacknowledgedSeconds != AckWarningTicks) return;
        Log.Warning(
            "{0}-{1}: {2} has had the record at offset {3} for a minute. The next one comes when it answers with the record's Ack",
            Topic, _unacknowledged.Partition, Context.Parent.Path, _unacknowledged.Offset);
    }

    protected override void Continue()
    {
        if (_unacknowledged is not null || IsJoining) return;
        if (!Ready.TryPeek(out ReadRecord? next))
        {
            Fetch();
            return;
        }

        int failures = Failures.CountOf(Group, Topic, next);
        if (failures == 0 || (_deadLetterTopic is not null && failures >= _attempts))
        {
            Deliver();
            return;
        }

        TimeSpan pause = FailedRecords.PauseAfter(failures);
        Timers.StartSingleTimer(nameof(Redeliver), new Redeliver(Assignment), pause);
        Log.Warning(
            "{0}-{1}: {2} failed {3} times with the record at offset {4}, and gets it again in {5} s",
            Topic, next.Partition, Context.Parent.Path, failures, next.Offset, pause.TotalSeconds);
    }

    private void Deliver()
    {
        ReadRecord record = Ready.Dequeue();
        _unacknowledged = record;
        _unacknowledgedSeconds = 0;
        _span = Traces.StartProcess(Topic, Group, record, out ActivityContext trace);
        object message = _messages.Create(Format, Topic, record, trace);
        bool mayTry = message is not Unreadable && Failures.CountOf(Group, Topic, record) < _attempts;
        if (mayTry || _deadLetterTopic is null)
        {
            Context.Parent.Tell(message);
            return;
        }

        string reason = message is Unreadable unreadable ? unreadable.Reason : $"{Context.Parent.Path} failed {_attempts} times with it";
        Log.Warning(
            "{0}-{1}: the record at offset {2} goes to {3}: {4}", Topic, record.Partition, record.Offset, _deadLetterTopic, reason);
        _unacknowledgedSeconds = AckWarningTicks; // Prevents the warning about a missing Ack.
        Traces.End(_span, reason);
        WriteDeadLetter(record);
    }

    private void WriteDeadLetter(ReadRecord record)
    {
        _deadLetters ??= Context.ActorOf(ChronikProducer<byte[]>.Props(_deadLetterTopic!));
        _deadLetters.Tell(FailedRecord.Of(Topic, record));
    }

    private void End(ReadRecord record)
    {
        _unacknowledged = null;
        Failures.Remove(Group, Topic, record);
        Traces.End(_span);
        MarkDone(record.Partition, record.Offset);
        Continue();
    }

    private sealed record Redeliver(int Assignment);

    private sealed record RetryDeadLetter;
}
