using System.Diagnostics;
using Chronik.Clients;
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

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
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
        if (_failed.Task.IsCompleted) await _failed.Task; // Throws the failure.
    }

    private async Task RunAsync(QueueMember member, Job job, CancellationToken abort)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(abort);
        limit.CancelAfter(share.MaxLockTime);
        ReadMessage read = await _messages.ReadAsync(job.Record, job.DeliveryCount);
        if (read.Failure is { } failure) member.RetryUnreadable(job, failure);
        else member.Jobs.FinishJob(job, await HandleAsync((Received<T>)read.Message, read.Span, limit.Token));
    }

    private async Task<JobAnswer> HandleAsync(Received<T> record, Activity? span, CancellationToken limit)
    {
        Activity.Current = span;
        try
        {
            await using (AsyncServiceScope scope = services.CreateAsyncScope()) await handler(record, scope.ServiceProvider, limit);
            Traces.EndSpan(span);
            return JobAnswer.Accept;
        }
        catch (Exception e)
        {
            Traces.EndSpan(span, SpanError.Of(e));
            bool hasTimedOut = limit.IsCancellationRequested && !_abort.IsCancellationRequested;
            string when = hasTimedOut ? $" after MaxLockTime = {share.MaxLockTime}" : "";
            _log.LogWarning(
                e, "{Topic}-{Partition}: delivery {Delivery} of the record at offset {Offset} has failed{When}",
                record.Topic, record.Partition, record.DeliveryCount, record.Offset, when);
            return e is RejectRecordException ? JobAnswer.Reject : JobAnswer.Release;
        }
    }

    private void Warn(string problem) => _log.LogWarning("{Problem}", problem);
}
