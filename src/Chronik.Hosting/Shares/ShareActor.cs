using Akka.Actor;
using Akka.Event;
using Chronik.Clients;

namespace Chronik.Hosting;

/// <summary>Sends the jobs of a share group to its parent, and passes the answers back.</summary>
/// <remarks>
/// A mailbox outlives a restart, so a job in it would run although it was given back. Therefore each job is followed by an Identify, which
/// every actor answers when it has handled the messages before. Only then comes the next job.
/// </remarks>
internal sealed class ShareActor : ReceiveActor, IWithTimers
{
    private readonly Subscriptions _subscriptions = IActorCluster.Of(Context.System).Subscriptions;
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly QueueMember _member;
    private readonly MessageReader _messages;
    private readonly Guid _incarnation = Guid.NewGuid(); // Messages from before a restart of this actor are ignored.
    private readonly UnansweredJobs _unanswered;
    private Job? _handled; // The job whose message the parent handles at the moment.
    private Job? _reading; // The job that is being deserialized.
    private bool _isDraining;

    public ShareActor(ShareOptions options, MessageFactory messages)
    {
        IActorRef parent = Context.Parent;
        IActorRef self = Self;
        ReadProblems problems =
            ReadProblems.In(Context.System, Context.GetLogger(), options.Topic, options.Group, failed => parent.Tell(failed, self));
        _messages = new MessageReader(Context.System, options.Topic, options.Group, messages);
        _member = _subscriptions.Parked.TryTake(parent.Path, options) ?? new(IActorCluster.Of(Context.System).Dialer, options, problems);
        _member.Problems = problems;
        _subscriptions.Add(_member, () => DrainAsync(self));
        _unanswered = new UnansweredJobs(_member.Jobs);
        Receive<object>(message => message is Ack or RetryRecord or RejectRecord, answer =>
        {
            // After a restart of this actor, LateAnswers has the earlier jobs.
            if (!_unanswered.Answer(answer)) Context.System.EventStream.Publish(new Akka.Event.DeadLetter(answer, Sender, Self));
            StopIfDrained();
        });
        Receive<Continue>(next => next.Incarnation == _incarnation, _ => TakeNext());
        Receive<ActorIdentity>(handled => _incarnation.Equals(handled.MessageId), _ => TakeNext());
        Receive<JobRead>(read => read.Incarnation == _incarnation, read => Deliver(read.Message));
        Receive<Tick>(_ => _unanswered.Release(job => job.Answer is not null)); // The queue has given these back after MaxLockTime.
        Receive<Drain>(_ =>
        {
            _isDraining = true;
            _member.Jobs.Close();
            Timers.StartSingleTimer(nameof(Drain), new DrainOver(), Subscriptions.DrainTimeout);
            StopIfDrained();
        });
        Receive<DrainOver>(_ => Context.Stop(Self));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Timers.StartPeriodicTimer(nameof(Tick), new Tick(), TimeSpan.FromSeconds(1));
        Context.Parent.Tell(new Identify(_incarnation));
    }

    protected override void PostStop()
    {
        if (_isDraining) _unanswered.Release(_ => true);
        if (!_unanswered.IsEmpty) LateAnswers.Start(Context.System, Self, _unanswered, _handled);
        if (_reading is not null) _ = _member.Jobs.PostponeAsync(_reading, TimeSpan.Zero);
        _stopped.SetResult();
        _ = LeaveAsync(Context.Parent.Path);
    }

    private async Task DrainAsync(IActorRef self)
    {
        self.Tell(new Drain());
        await _stopped.Task.ConfigureAwait(false);
        await _member.StopAsync().ConfigureAwait(false);
    }

    private async Task LeaveAsync(ActorPath parent)
    {
        if (_isDraining || await _subscriptions.Parked.ParkAsync(parent, _member).ConfigureAwait(false))
            _subscriptions.RemoveAfter(_member, _member.StopAsync());
    }

    private void TakeNext()
    {
        _handled = null;
        _reading = _member.Jobs.TryTake(out Task changed);
        if (_reading is null) changed.PipeTo(Self, success: () => new Continue(_incarnation));
        else ReadAsync(_reading).PipeTo(Self);
    }

    private async Task<JobRead> ReadAsync(Job job) => new(_incarnation, await _messages.ReadAsync(job.Record, job.DeliveryCount));

    private void Deliver(ReadMessage read)
    {
        Job job = _reading!;
        _reading = null;
        if (read.Failure is { } failure)
        {
            _member.RetryUnreadable(job, failure);
            TakeNext();
            return;
        }

        _unanswered.Add(job, read.Span);
        _handled = job;
        Context.Parent.Tell(read.Message);
        Context.Parent.Tell(new Identify(_incarnation));
    }

    private void StopIfDrained()
    {
        if (_isDraining && _unanswered.IsEmpty) Context.Stop(Self);
    }

    private sealed record Continue(Guid Incarnation) : IDeadLetterSuppression;

    private sealed record JobRead(Guid Incarnation, ReadMessage Message) : IDeadLetterSuppression, INoSerializationVerificationNeeded;

    private sealed record Tick;

    private sealed record Drain : IDeadLetterSuppression;

    private sealed record DrainOver;
}
