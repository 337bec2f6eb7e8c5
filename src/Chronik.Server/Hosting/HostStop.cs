using System.Globalization;
using Akka.Actor;
using Chronik.Broker;
using Chronik.Broker.Leadership;
using Chronik.Server.Logging;
using Microsoft.AspNetCore.Hosting.Server;

namespace Chronik.Server.Hosting;

/// <summary>The steps of a stop that take time, each with a time limit.</summary>
internal sealed class HostStop(ILogger log, DiskWatch disk)
{
    private static readonly TimeSpan ClientsGrace = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan ActorsGrace = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan DisposeGrace = TimeSpan.FromSeconds(2);

    // Enough for the last upload and the transfers, and less than the 30 s that the systemd unit allows.
    private static readonly TimeSpan HungDiskGrace = TimeSpan.FromSeconds(20);

    // After a transfer, clients that still ask this node learn who leads now.
    private static readonly TimeSpan RedirectGrace = TimeSpan.FromMilliseconds(200);
    private const int MaxNamed = 5;

    /// <summary>True if the stop was given up, because the disk hangs.</summary>
    public bool WasGivenUp { get; private set; }

    /// <summary>
    /// Runs all steps, for as long as the disk answers. A call to a disk cannot be cancelled, so the steps then stay behind. They continue
    /// if the disk returns.
    /// </summary>
    public async Task RunAsync(Func<Task> steps)
    {
        if (await disk.WaitAsync(Task.Run(steps), HungDiskGrace).ConfigureAwait(false)) return;
        WasGivenUp = true;
        log.LogLine(
            LogLevel.Error,
            $"stopping without closing the storage: the disk has not answered a call for {DiskWatch.CallTimeout.TotalSeconds} s");
    }

    /// <summary>Transfers this node's leaderships to other nodes.</summary>
    public async Task TransferLeadershipsAsync(ChronikNode node)
    {
        TransferReport report = await node.TransferLeadershipsAsync((left, all) =>
            log.LogLine(LogLevel.Information, $"stopping: {all - left} of {all} leaderships are transferred")).ConfigureAwait(false);
        string named = string.Join("; ", report.Kept.Take(MaxNamed).Concat(report.Kept.Count > MaxNamed ? ["..."] : []));
        string kept = report.Kept.Count == 0 ? "" : $", {report.Kept.Count} not: {named}";
        string took = report.Took.TotalSeconds.ToString("0.0", CultureInfo.InvariantCulture);
        log.LogLine(LogLevel.Information, $"stopping: {report.Moved} leaderships were transferred in {took} s{kept}");
        if (report.Moved > 0) await Task.Delay(RedirectGrace).ConfigureAwait(false);
    }

    /// <summary>Closes connections, copies the last records to the object store, and then stops the actors.</summary>
    /// <param name="system">Null if no actors were started.</param>
    public async Task StopServingAsync(WebApplication app, ActorSystem? system, StopFlush flush)
    {
        try
        {
            // Does not wait for clients that keep their connections open.
            using (CancellationTokenSource grace = new(ClientsGrace))
                await app.Services.GetRequiredService<IServer>().StopAsync(grace.Token).ConfigureAwait(false);
            await AttemptAsync(flush.FinishAsync).ConfigureAwait(false);

            // Akka may exceed the time limit. Or it returns in time, only logs that actors still run, and continues.
            using (CancellationTokenSource grace = new(ActorsGrace))
            {
                Task stopped = app.StopAsync(grace.Token);
                await Task.WhenAny(stopped, Task.Delay(ActorsGrace + DisposeGrace, CancellationToken.None)).ConfigureAwait(false);
                bool haveEnded = stopped.IsCompleted && (system is null || system.WhenTerminated.IsCompleted);
                if (haveEnded) await stopped.ConfigureAwait(false);
                else log.LogLine(LogLevel.Warning, $"stopping: the actors did not end in {ActorsGrace.TotalSeconds} s");
            }
        }
        finally
        {
            // Disposing of an actor system waits until its actors have stopped, without a limit.
            Task disposed = Task.Run(() => app.DisposeAsync().AsTask());
            await disposed.WaitAsync(DisposeGrace).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (disposed.IsCompleted) await disposed.ConfigureAwait(false);
            else log.LogLine(LogLevel.Warning, $"stopping: the actor system did not close in {DisposeGrace.TotalSeconds} s");
        }
    }

    /// <summary>Runs one step of the stop. A failure is only logged, so that the other steps run and the data folder is unlocked.</summary>
    public async Task AttemptAsync(Func<Task> step)
    {
        try
        {
            await step().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            log.LogLine(LogLevel.Warning, $"stopping: {e.Message}");
        }
    }
}
