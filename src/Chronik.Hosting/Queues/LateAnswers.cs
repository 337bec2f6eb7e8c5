using Akka.Actor;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>
/// Collects the answers to jobs (records of a share group) after their subscription has stopped. When the application's actor fails with
/// one job, its other jobs may still run in tasks. Their answers go to the stopped subscription, and so arrive here as Akka's dead letters.
/// Some answers never come, so after a timeout the remaining jobs are released for another delivery.
/// </summary>
internal sealed class LateAnswers : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(30);

    // The suspect is the job that may have caused the failure. It is released early, but not at once, because the actor may have answered
    // just before it failed.
    private static readonly TimeSpan SuspectTimeout = TimeSpan.FromMilliseconds(250);

    private readonly UnansweredJobs _jobs;

    /// <param name="suspect">The job that the actor was handling; null if any job may have caused the failure.</param>
    /// <param name="cause">The actor's exception; null if it is unknown.</param>
    public LateAnswers(IActorRef subscription, UnansweredJobs jobs, Job? suspect, Exception? cause)
    {
        _jobs = jobs;
        Receive<Akka.Event.DeadLetter>(letter =>
        {
            if (subscription.Equals(letter.Recipient)) jobs.TryApplyAnswer(letter.Message);
            if (jobs.IsEmpty) Context.Stop(Self);
        });
        Receive<SuspectTimedOut>(_ =>
        {
            jobs.Release(job => suspect is null || job == suspect, cause);
            if (jobs.IsEmpty) Context.Stop(Self);
        });
        Receive<AnswersTimedOut>(_ =>
        {
            jobs.Release(_ => true); // The task of such a job may have caused the failure.
            Context.Stop(Self);
        });
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static void Start(ActorSystem system, IActorRef subscription, UnansweredJobs jobs, Job? suspect, Exception? cause)
    {
        Props props = Props.Create(() => new LateAnswers(subscription, jobs, suspect, cause)).WithDeploy(Deploy.Local);
        system.EventStream.Subscribe(((ExtendedActorSystem)system).SystemActorOf(props), typeof(Akka.Event.DeadLetter));
    }

    protected override void PreStart()
    {
        Timers.StartSingleTimer(nameof(SuspectTimedOut), new SuspectTimedOut(), SuspectTimeout);
        Timers.StartSingleTimer(nameof(AnswersTimedOut), new AnswersTimedOut(), AnswerTimeout);
    }

    protected override void PostStop()
    {
        Context.System.EventStream.Unsubscribe(Self);
        _jobs.ReturnAll();
    }

    private sealed record SuspectTimedOut;

    private sealed record AnswersTimedOut;
}
