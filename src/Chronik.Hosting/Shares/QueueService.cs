using System.Diagnostics;
using Chronik.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chronik.Hosting;

/// <summary>Runs a handler for each job of a share group. An error that no retry cures fails the service, and so the host.</summary>
/// <remarks>A job is one acquired record. To stop means to begin no more jobs; to abort means to cancel the running ones.</remarks>
internal sealed class QueueService<T>(
    IServiceProvider services, string servers, ShareOptions share, ChronikQueueOptions options,
    Func<Received<T>, IServiceProvider, CancellationToken, Task> handler) : BackgroundService
    where T : class
{
    private static readonly TimeSpan CancelTimeout = TimeSpan.FromSeconds(1);

    private readonly ILogger _log = services.GetRequiredService<ILoggerFactory>().CreateLogger("Chronik.Queue");
    private readonly ExternalDialer _dialer = new(servers, options.Connection);
    private readonly CancellationTokenSource _abort = new();
    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private readonly MessageReader _messages = new(
        share.Topic, new MessageFactory<T>(), new RecordFormat(services, options.Json), new Traces(servers, share.Topic, share.Group));

    private volatile QueueMember? _member;

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        services.GetRequiredService<QueueHealth>().Watch(FindProblem);
        _dialer.Warn = Warn;
        await new StartTopics(options.Connection.Topics, options.Connection.TopicSettings).CreateAsync(_dialer, Warn, cancellationToken);
        await base.StartAsync(cancellationToken);
    }

    /// <summary>Waits for the running jobs. Cancels them when the host's time is over, but still sends the answers.</summary>
    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await using CancellationTokenRegistration abortOnTimeout = cancellationToken.Register(_abort.Cancel);
        await base.StopAsync(CancellationToken.None);
    }

    public override void Dispose()
    {
        base.Dispose();
        if (!_abort.IsCancellationRequested) _abort.Cancel();
        _abort.Dispose();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // A host stops its services one after the other. No queue should begin jobs while it waits for its turn.
        CancellationToken stopping = services.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? default;
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, stopping);
        CancellationToken abort = _abort.Token;
        QueueMember member = new(_dialer, share, new ReadProblems(share.Topic, share.Group, Warn, cause => _failed.TrySetException(cause)));
        _member = member;
        List<Task> running = [];
        while (!stop.IsCancellationRequested && !_failed.Task.IsCompleted)
        {
            if (member.Jobs.TryTake(out Task changed) is { } job) running.Add(Task.Run(() => RunAsync(member, job, abort), abort));
            else await Task.WhenAny(changed, _failed.Task).WaitAsync(stop.Token).Quietly();

            // Removing the finished tasks after each job would take quadratic time. So they are removed only when the list is over twice as
            // long as the number of jobs that may run, or when its oldest task has finished.
            bool isSweepDue = running.Count / 2 > share.MaxJobs || running is [{ IsCompleted: true }, ..];
            if (isSweepDue) running.RemoveAll(task => task.IsCompleted);
        }

        member.Jobs.Close();

        // Waits until the jobs end or are aborted. Aborted jobs then get a short time to react.
        await Task.WhenAll(running).WaitAsync(abort).Quietly();
        await Task.WhenAll(running).WaitAsync(CancelTimeout, CancellationToken.None).Quietly();
        await member.StopAsync();
        _member = null;
        if (!_failed.Task.IsCompleted) return;
        WorkerProcess.Of(services).OnQueueFailed(services);
        await _failed.Task; // Throws the failure.
    }

    private string? FindProblem()
    {
        string? cause = _failed.Task.Exception?.InnerException?.Message
            ?? (_member is { } member ? member.Problem : "the worker is not running");
        return cause is null ? null : $"{share.Topic} cannot be read in the group {share.Group}: {cause}";
    }

    private async Task RunAsync(QueueMember member, Job job, CancellationToken abort)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(abort, job.LockLost);
        limit.CancelAfter(share.MaxLockTime);
        ReadMessage read = await _messages.ReadAsync(job.Record, job.DeliveryCount);
        if (read.Failure is { } failure) member.RetryUnreadable(job, failure);
        else if (await HandleAsync(job, read, limit.Token) is not { } cause) member.Jobs.FinishJob(job, JobAnswer.Accept);
        else member.Jobs.FinishJob(job, cause is RejectRecordException ? JobAnswer.Reject : JobAnswer.Release, cause);
    }

    /// <summary>Returns why the job has failed; null if it is done.</summary>
    private async ValueTask<Exception?> HandleAsync(Job job, ReadMessage read, CancellationToken limit)
    {
        Received<T> record = (Received<T>)read.Message;
        Activity.Current = read.Span;
        try
        {
            await using (AsyncServiceScope scope = services.CreateAsyncScope()) await handler(record, scope.ServiceProvider, limit);
            job.LockLost.ThrowIfCancellationRequested(); // A cancelled handler may return without having done its work.
            Traces.EndSpan(read.Span);
            return null;
        }
        catch (Exception e)
        {
            Traces.EndSpan(read.Span, SpanError.Of(e));
            string when = limit.IsCancellationRequested ? WhenCancelled(job) : "";
            _log.LogWarning(
                e, "{Topic}-{Partition}: delivery {Delivery} of the record at offset {Offset} has failed{When}",
                record.Topic, record.Partition, record.DeliveryCount, record.Offset, when);

            // "A task was canceled" would tell the reader of a dead letter nothing.
            return e is OperationCanceledException && when != "" ? new OperationCanceledException($"The job was cancelled{when}.", e) : e;
        }
    }

    private string WhenCancelled(Job job)
    {
        if (_abort.IsCancellationRequested) return " after the host's time to stop was over";
        return job.LockLost.IsCancellationRequested ? " after its lock was lost" : $" after MaxLockTime = {share.MaxLockTime}";
    }

    private void Warn(string problem) => _log.LogWarning("{Problem}", problem);
}
