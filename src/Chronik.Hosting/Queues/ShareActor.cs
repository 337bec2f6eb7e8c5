using Akka.Actor;
using Akka.Event;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>Sends the jobs of a share group to its parent, and passes the answers back.</summary>
/// <remarks>
/// A job is one acquired record. Jobs must not queue up in the parent's mailbox: the mailbox outlives a restart of the parent, so they
/// would run although they were released. Therefore each job is followed by Akka's Identify, which the parent answers automatically after
/// it has handled the job's message. Only then is the next job sent. To drain means to take no more jobs at shutdown, and to wait for the
/// missing answers.
/// </remarks>
internal sealed class ShareActor : ReceiveActor, IWithTimers
{
    private readonly Subscriptions _subscriptions = IActorCluster.Of(Context.System).Subscriptions;
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ParentErrors _parentErrors = new(Context.System, Context.Parent);
    private readonly QueueMember _member;
    private readonly MessageReader _messages;
    private readonly Guid _incarnation = Guid.NewGuid(); // Messages from before a restart of this actor are ignored.
    private readonly UnansweredJobs _unanswered;
    private Job? _jobAtParent; // The job whose message the parent handles at the moment.
    private Job? _jobBeingRead; // The job that is being deserialized.
    private Deadline _parentOverdueAt;
    private bool _isDraining;

    public ShareActor(ShareOptions options, MessageFactory messages)
    {
        IActorRef parent = Context.Parent;
        IActorRef self = Self;
        ReadProblems problems =
            ActorReadProblems.Create(
                Context.System, Context.GetLogger().Escaping(), options.Topic, options.Group, failed => parent.Tell(failed, self));
        _messages = MessageReader.ForActor(Context.System, options.Topic, options.Group, messages, problems);
        options = options with { WorkerName = IActorCluster.Of(Context.System).WorkerName, DerivedType = _messages.DerivedType };
        _member = _subscriptions.Parked.TryTake(parent.Path, options) ?? new(IActorCluster.Of(Context.System).Dialer, options, problems);
        _member.Problems = problems;
        _subscriptions.Add(_member, () => DrainAsync(self));
        _unanswered = new UnansweredJobs(_member.Jobs);
        Receive<object>(message => message is Ack or RetryRecord or RejectRecord, answer =>
        {
            // An unknown answer may be for a job from before a restart. LateAnswers has those jobs, and listens to Akka's dead letters.
            if (!_unanswered.TryApplyAnswer(answer)) Context.System.EventStream.Publish(new Akka.Event.DeadLetter(answer, Sender, Self));
            StopIfDrained();
        });
        Receive<QueueChanged>(next => next.Incarnation == _incarnation, _ => TakeNext());
        Receive<ActorIdentity>(handled => _incarnation.Equals(handled.MessageId), _ => TakeNext());
        Receive<JobRead>(read => read.Incarnation == _incarnation, OnRead);
        Receive<Tick>(_ => OnTick());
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
        _parentErrors.Listen();
        Timers.StartPeriodicTimer(nameof(Tick), new Tick(), TimeSpan.FromSeconds(1));
        Context.Parent.Tell(new Identify(_incarnation));
    }

    protected override void PostStop()
    {
        _parentErrors.StopListening();
        if (_isDraining) _unanswered.ReturnAll();
        if (!_unanswered.IsEmpty) LateAnswers.Start(Context.System, Self, _unanswered, _jobAtParent, _parentErrors.TakeLastException());
        if (_jobBeingRead is not null) _ = _member.Jobs.PostponeAsync(_jobBeingRead, TimeSpan.Zero); // Back into the queue.
        _stopped.SetResult();
        _ = ParkOrLeaveAsync(Context.Parent.Path);
    }

    private async Task DrainAsync(IActorRef self)
    {
        self.Tell(new Drain());
        await _stopped.Task.ConfigureAwait(false);
        await _member.StopAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Leaves the group at once after a drain. Otherwise parks the member, so that a restarted actor can take it over, and leaves only if
    /// no actor does.
    /// </summary>
    private async Task ParkOrLeaveAsync(ActorPath parent)
    {
        if (_isDraining || await _subscriptions.Parked.ParkAsync(parent, _member).ConfigureAwait(false))
            _subscriptions.RemoveAfter(_member, _member.StopAsync());
    }

    private void TakeNext()
    {
        _jobAtParent = null;
        _jobBeingRead = _member.TryTake(out Task changed);
        if (_jobBeingRead is null) changed.PipeTo(Self, success: () => new QueueChanged(_incarnation));
        else ReadAsync(_jobBeingRead).PipeTo(Self);
    }

    private void OnTick()
    {
        // Forgets the jobs that the queue has answered by itself, because the parent took longer than MaxLockTime.
        _unanswered.Release(job => job.Answer is not null);
        if (_jobBeingRead is { Answer: not null }) TakeNext(); // Its deserializer hangs.
        if (FindProblem() is { } problem) IActorCluster.Of(Context.System).Health.OnReadFailed(problem.Cause);
    }

    private QueueProblem? FindProblem() => _jobAtParent is not null && _parentOverdueAt.HasPassed
        ? new QueueProblem(
            $"{Context.Parent.Path} hangs in one message for longer than maxLockTime = {_member.Options.MaxLockTime}", IsStopped: true)
            .In(_member.Options)
        : _member.FindJobProblem();

    private async Task<JobRead> ReadAsync(Job job) => new(_incarnation, job, await _messages.ReadAsync(job.Record, job.DeliveryCount));

    private void OnRead(JobRead read)
    {
        bool isAwaited = read.Job == _jobBeingRead;
        if (isAwaited && read.Job is { Answer: null, LockLost.IsCancellationRequested: false })
        {
            Deliver(read.Message);
            return;
        }

        // The deserializer has outlasted MaxLockTime or the lock. Other members may have done this record, and later ones of its key.
        if (read.Message.Failure is null) Traces.EndSpan(read.Message.Span, SpanError.NotAcknowledged);
        _member.Jobs.FinishJob(read.Job, JobAnswer.Release);
        if (isAwaited) TakeNext();
    }

    private void Deliver(ReadMessage read)
    {
        Job job = _jobBeingRead!;
        _jobBeingRead = null;
        if (read.Failure is { } failure)
        {
            _member.RetryUnreadable(job, failure);
            TakeNext();
            return;
        }

        _unanswered.Add(job, read.Span);
        _jobAtParent = job;
        _parentOverdueAt = Deadline.In(_member.Options.MaxLockTime);
        _parentErrors.TakeLastException(); // Discards any earlier exception, which is not about this job.
        Context.Parent.Tell(read.Message);
        Context.Parent.Tell(new Identify(_incarnation));
    }

    private void StopIfDrained()
    {
        if (_isDraining && _unanswered.IsEmpty) Context.Stop(Self);
    }

    private sealed record QueueChanged(Guid Incarnation) : IDeadLetterSuppression;

    private sealed record JobRead(Guid Incarnation, Job Job, ReadMessage Message)
        : IDeadLetterSuppression, INoSerializationVerificationNeeded;

    private sealed record Tick;

    private sealed record Drain : IDeadLetterSuppression;

    private sealed record DrainOver;
}
