using Chronik.Hosting;
using Chronik.Model;

namespace Chronik.Client;

/// <summary>
/// The one worker of a queue. It prepares its group, joins it, and decides what a job's end costs. Handlers, actors and the command only
/// take its jobs and answer them. Thread-safe.
/// </summary>
internal sealed class QueueMember
{
    private static readonly TimeSpan PauseMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(10);

    private readonly TaskCompletionSource _stopRequested = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ShareConsumer _consumer;
    private readonly Task _running;
    private volatile bool _isTypeRecorded;

    /// <param name="timeout">How long to wait for an answer; null for the time of applications.</param>
    public QueueMember(IDialer dialer, ShareOptions options, IReadProblems problems, TimeSpan? timeout = null)
    {
        Problems = problems;
        _consumer = new(dialer, timeout ?? IDialer.AnswerTimeout, options, Warn, failure => Problems.Report(failure))
        {
            Prepare = async cluster => _isTypeRecorded = await new GroupSetup(options, Warn).ApplyAsync(cluster),
        };
        _running = Task.Run(RunAsync);
    }

    public JobQueue Jobs => _consumer.Jobs;

    public ShareOptions Options => _consumer.Options;

    /// <summary>Why the member cannot read; null if it can, or has been interrupted only briefly.</summary>
    public string? Problem => _consumer.Problem;

    /// <inheritdoc cref="ShareConsumer.IsDrained"/>
    public bool IsDrained => _consumer.IsDrained;

    /// <summary>Changes when another actor takes the member over.</summary>
    public IReadProblems Problems { get; set; }

    /// <summary>Begins the next job for the application. Accepts the records that were resent for other groups.</summary>
    /// <inheritdoc cref="JobQueue.TryTake" path="/param"/>
    public Job? TryTake(out Task changed)
    {
        while (Jobs.TryTake(out changed) is { } job)
        {
            if (!ResentHeader.IsForOthers(job.Record, Options.Topic, Options.Group)) return job;
            Jobs.SkipJob(job);
        }

        return null;
    }

    /// <summary>Why the jobs do not get done as they should; null if they do.</summary>
    public QueueProblem? FindJobProblem() => Jobs.FindProblem()?.In(Options) ?? _consumer.GroupSettings.OrderProblem;

    /// <summary>Sends the last answers, and leaves the group. Jobs without an answer go back, and lose no attempt.</summary>
    public Task StopAsync()
    {
        Jobs.Close(returnsRunning: true);
        _stopRequested.TrySetResult();
        return _running;
    }

    /// <summary>
    /// Handles a job (an acquired record) whose deserializer has thrown. The cause may be temporary, such as an unreachable schema
    /// registry, and releasing the record would quickly use up its delivery attempts. So the job keeps its lock and is tried again after a
    /// pause, unless its bytes are wrong or its pauses have reached MaxLockTime.
    /// </summary>
    public void RetryUnreadable(Job job, Exception failure)
    {
        if (failure is SiblingException && _isTypeRecorded)
        {
            Jobs.SkipJob(job);
            return;
        }

        if (failure is SiblingException)
        {
            failure = new RejectRecordException(
                $"{failure.Message} Another worker may wait for it, because the group has no {QueueKeys.ValueTypes} for this topic.");
        }

        bool givesUp = !ValueFormat.MayBeTemporary(failure) || job.PostponedFor >= Options.MaxLockTime;
        string result = givesUp ? $"its delivery {job.DeliveryCount} has failed" : "it is tried again";
        if (givesUp || job.PostponedFor == TimeSpan.Zero)
            Warn($"{Options.Topic}-{job.Key.Partition}: offset {job.Key.Offset} is unreadable, so {result}: {failure.Message}");

        // PostponedFor is the sum of the job's pauses so far. Using it as the next pause gives an exponential backoff.
        TimeSpan pause = TimeSpan.FromTicks(Math.Clamp(job.PostponedFor.Ticks, PauseMin.Ticks, PauseMax.Ticks));
        if (givesUp) Jobs.FinishJob(job, failure is RejectRecordException ? JobAnswer.Reject : JobAnswer.Release, failure);
        else _ = Jobs.PostponeAsync(job, pause, failure);
    }

    private void Warn(string problem) => Problems.Warn(problem);

    private async Task RunAsync()
    {
        using CancellationTokenSource stop = new();
        SpareThreads.Watch(Jobs);
        try
        {
            Task running = _consumer.RunAsync(stop.Token);
            await _stopRequested.Task;
            await stop.CancelAsync();
            await running;
        }
        finally
        {
            SpareThreads.Unwatch(Jobs);
        }
    }
}
