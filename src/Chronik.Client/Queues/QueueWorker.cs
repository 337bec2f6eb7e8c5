using System.Diagnostics;
using Chronik.Hosting;
using Microsoft.Extensions.Logging;

namespace Chronik.Client;

/// <summary>A job whose record was deserialized.</summary>
/// <param name="Failure">Why the record is unreadable; null if it is not.</param>
/// <param name="Handle">Calls the application's handler. Not used for an unreadable record.</param>
internal readonly record struct JobCall(Activity? Span, Exception? Failure, Func<CancellationToken, Task>? Handle);

/// <summary>Runs a handler for each job of a <see cref="QueueMember"/>. A job is one acquired record.</summary>
internal sealed class QueueWorker(IDialer dialer, ShareOptions share, Func<Job, ValueTask<JobCall>> read, ILogger log) : IWorker
{
    public const string LogCategory = "Chronik.Queue";

    private static readonly TimeSpan CancelTimeout = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile QueueMember? _member;

    public ClientTelemetry? Telemetry { get; init; }

    /// <summary>Null while the queue is read, and its jobs get done.</summary>
    public QueueProblem? FindProblem()
    {
        QueueMember? member = _member;
        string? cause = _failed.Task.Exception?.InnerException?.Message
            ?? (member is null ? "the worker is not running" : member.Problem);
        return cause is null
            ? member?.FindJobProblem()
            : new QueueProblem($"{share.Topic} cannot be read in the group {share.Group}: {cause}", IsStopped: true);
    }

    /// <summary>Ends when it is stopped, or throws an error that no retry cures. Either way, waits for the running jobs.</summary>
    /// <param name="stop">Lets no more jobs begin.</param>
    /// <param name="abort">Cancels the running jobs. Their answers are still sent.</param>
    public async Task RunAsync(CancellationToken stop, CancellationToken abort)
    {
        ReadProblems problems = new(share.Topic, share.Group, log.Warn, cause => _failed.TrySetException(cause));
        QueueMember member = _member = new(dialer, share, problems);
        while (!stop.IsCancellationRequested && !_failed.Task.IsCompleted)
        {
            Job? job = member.TryTake(out Task changed);
            if (job is not null) _ = Task.Run(() => RunJobAsync(member, job, stop, abort), CancellationToken.None);
            else await Task.WhenAny(changed, _failed.Task).WaitAsync(stop).Quietly();
        }

        member.Jobs.Close();

        // Waits until the jobs end or are aborted. Aborted jobs then get a short time to react.
        await member.Jobs.WaitForRunningAsync(abort).Quietly();
        using CancellationTokenSource reaction = new(CancelTimeout);
        await member.Jobs.WaitForRunningAsync(reaction.Token).Quietly();
        await member.StopAsync();
        _member = null;
        if (_failed.Task.IsCompleted) await _failed.Task; // Throws the failure.
    }

    private async Task RunJobAsync(QueueMember member, Job job, CancellationToken stop, CancellationToken abort)
    {
        long began = Stopwatch.GetTimestamp();
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(abort, job.LockLost);
        limit.CancelAfter(share.MaxLockTime);
        JobCall call = await read(job);
        Exception? failure = call.Failure ?? await HandleAsync(job, call, limit.Token, abort);
        Telemetry?.OnJobEnded(share.Topic, share.Group, began, failure is SiblingException ? null : failure);
        if (failure is null) member.Jobs.FinishJob(job, JobAnswer.Accept);
        else if (failure == call.Failure) member.RetryUnreadable(job, failure);
        else if (failure is RejectRecordException) member.Jobs.FinishJob(job, JobAnswer.Reject, failure);
        else if (IsStopped(failure)) member.Jobs.FinishJob(job, JobAnswer.Return);
        else member.Jobs.FinishJob(job, JobAnswer.Release, failure);

        // A library may wrap a cancellation in its own exception. And a handler may listen to the host's stop by itself.
        bool IsStopped(Exception cause) => abort.IsCancellationRequested
            || (stop.IsCancellationRequested && cause is OperationCanceledException && !limit.IsCancellationRequested);
    }

    /// <summary>Returns why the job has failed; null if it is done.</summary>
    private async ValueTask<Exception?> HandleAsync(Job job, JobCall call, CancellationToken limit, CancellationToken abort)
    {
        Activity.Current = call.Span;
        try
        {
            ThrowIfCancelled(); // During a slow deserializer, other workers may have done this record, and later ones of its key.
            await call.Handle!(limit);
            ThrowIfCancelled(); // A cancelled handler may return without having done its work.
            Traces.EndSpan(call.Span);
            return null;
        }
        catch (Exception e)
        {
            Traces.EndSpan(call.Span, SpanError.Of(e));
            string when = limit.IsCancellationRequested ? WhenCancelled(job, abort) : "";
            log.LogWarning(
                e, "{Topic}-{Partition}: delivery {Delivery} of the record at offset {Offset} has failed{When}",
                share.Topic, job.Record.Partition, job.DeliveryCount, job.Record.Offset, when);

            // "A task was canceled" would tell the reader of a dead letter nothing.
            return e is OperationCanceledException && when != "" ? new OperationCanceledException($"The job was cancelled{when}.", e) : e;
        }

        void ThrowIfCancelled()
        {
            limit.ThrowIfCancellationRequested();
            job.LockLost.ThrowIfCancellationRequested(); // Its cancellation reaches the other token a moment later.
        }
    }

    private string WhenCancelled(Job job, CancellationToken abort)
    {
        if (abort.IsCancellationRequested) return " after the host's time to stop was over. That costs the job no attempt";
        return job.LockLost.IsCancellationRequested ? " after its lock was lost" : $" after MaxLockTime = {share.MaxLockTime}";
    }
}
