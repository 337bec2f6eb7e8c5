using System.Text.Json;
using Chronik.Hosting;

namespace Chronik.Client;

/// <summary>A running member of a share group, for an actor or a service. Thread-safe.</summary>
internal sealed class QueueMember
{
    private static readonly TimeSpan PauseMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(10);

    private readonly TaskCompletionSource _stopRequested = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ShareConsumer _consumer;
    private readonly Task _running;

    public QueueMember(IDialer dialer, ShareOptions options, ReadProblems problems)
    {
        Problems = problems;
        _consumer = new(dialer, IDialer.AnswerTimeout, options, text => Problems.Warn(text), failure => Problems.Report(failure))
        {
            WarnsOfSkippedRecords = true,
            IsolatesSuspects = true,
        };
        _running = Task.Run(RunAsync);
    }

    public JobQueue Jobs => _consumer.Jobs;

    public ShareOptions Options => _consumer.Options;

    /// <summary>Why the member cannot read; null if it can, or has been interrupted only briefly.</summary>
    public string? Problem => _consumer.Problem ?? (_consumer.HasJoined ? null : "the worker has not joined the group yet");

    /// <summary>Changes when another actor takes the member over.</summary>
    public ReadProblems Problems { get; set; }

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

    /// <summary>Sends the last answers, frees all other records, and leaves the group.</summary>
    public Task StopAsync()
    {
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
        if (failure is SiblingException)
        {
            Jobs.SkipJob(job);
            return;
        }

        bool areBytesWrong = failure is FormatException or JsonException or InvalidDataException or RejectRecordException;
        bool givesUp = areBytesWrong || job.PostponedFor >= Options.MaxLockTime;
        string result = givesUp ? $"its delivery {job.DeliveryCount} has failed" : "it is tried again";
        if (givesUp || job.PostponedFor == TimeSpan.Zero)
            Problems.Warn($"{Options.Topic}-{job.Key.Partition}: offset {job.Key.Offset} is unreadable, so {result}: {failure.Message}");

        // PostponedFor is the sum of the job's pauses so far. Using it as the next pause gives an exponential backoff.
        TimeSpan pause = TimeSpan.FromTicks(Math.Clamp(job.PostponedFor.Ticks, PauseMin.Ticks, PauseMax.Ticks));
        if (givesUp) Jobs.FinishJob(job, failure is RejectRecordException ? JobAnswer.Reject : JobAnswer.Release, failure);
        else _ = Jobs.PostponeAsync(job, pause, failure);
    }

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
