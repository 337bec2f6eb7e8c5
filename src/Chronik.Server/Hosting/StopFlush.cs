using System.Diagnostics;
using Chronik.Broker;
using Chronik.Server.Configuration;
using Chronik.Server.Logging;

namespace Chronik.Server.Hosting;

/// <summary>
/// Copies the last changes of a stopping node to its object store: before it gives its leaderships away, and again when its clients are
/// gone. Both share chronik.remote.flush-timeout.
/// </summary>
/// <param name="node">Null if it has never served clients.</param>
internal sealed class StopFlush(ChronikNode? node, ObjectStoreSettings? store, ILogger log)
{
    private static readonly TimeSpan SilentWait = TimeSpan.FromSeconds(1);

    private readonly Stopwatch _spent = new();

    /// <summary>
    /// The first flush also asks for a restore point, because clients are still connected and can end their transactions.
    /// </summary>
    public Task BeginAsync() => RunAsync(needsRestorePoint: true);

    public Task FinishAsync() => RunAsync(needsRestorePoint: false);

    private async Task RunAsync(bool needsRestorePoint)
    {
        if (store is null || node is not { IsAbandoned: false, Refused.IsCompleted: false }) return;
        _spent.Start();
        Task<string?> flush = node.Backup.FlushNodeAsync(store.FlushTimeout - _spent.Elapsed, needsRestorePoint);
        if (await Task.WhenAny(flush, Task.Delay(SilentWait)).ConfigureAwait(false) != flush)
            log.LogLine(LogLevel.Information, "stopping: copying the last records to the object store");
        string? whyIncomplete = await flush.ConfigureAwait(false);
        _spent.Stop();
        if (whyIncomplete is not null)
            log.LogLine(LogLevel.Warning, $"stopping: the backup lacks the last changes, because {whyIncomplete}");
    }
}
