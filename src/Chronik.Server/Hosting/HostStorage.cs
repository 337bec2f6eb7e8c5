using Chronik.Broker.Operations;
using Chronik.Model;
using Chronik.Server.Configuration;
using Chronik.Server.Logging;
using Chronik.Storage;

namespace Chronik.Server.Hosting;

/// <summary>Opens a node's storage, and logs its problems.</summary>
internal static class HostStorage
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(1);

    /// <exception cref="ChronikStartException">The data folder is not available. Nothing was changed on disk.</exception>
    public static NodeStorage Open(
        ChronikOptions options, StorageOptions storageOptions, WatchedDisk disk, TimeProvider time, BufferPool buffers, ILogger log)
    {
        LogLimiter progress = LogLimiter.ForProgress(TimeProvider.System, ProgressInterval);
        try
        {
            NodeStorage storage = OpenFolder();
            if (disk.HasRealFiles) PrivateFolders.Close(storageOptions.DataDirectory, text => log.LogLine(LogLevel.Warning, text));
            if (storage.Identity.IsTakingOver)
            {
                string? old = storage.Identity.Predecessor;
                string taken = storage.Identity.ClusterId;
                log.LogLine(LogLevel.Warning, $"this node takes over cluster {old}, as cluster {taken}");
                if (storage.Identity.NeedsMigration) log.LogLine(LogLevel.Information, storage.Owner.Migrate());

                // Each step reads the writes of the step before, so the storage is opened again in between.
                using (storage) TakeOverWrites.KeepFilled(storage);
                TakeOverPlan plan;
                using (NodeStorage filled = OpenFolder()) plan = TakeOverWrites.AddMissing(filled);
                using (NodeStorage whole = OpenFolder()) TakeOverWrites.Write(whole, plan, options.Broker, time);
                storage = OpenFolder();
            }

            storage.Failed += failure => log.LogLine(
                LogLevel.Error, $"the storage failed, nothing is written until the next start: {failure.Message}");
            storage.ShortageChanged += shortage => log.LogLine(
                LogLevel.Warning,
                shortage is null
                    ? "the write-ahead log is written again"
                    : $"the write-ahead log cannot be written, trying again: {shortage}");
            storage.Wal.Throttle.Throttled += reason => log.LogLine(
                LogLevel.Warning, $"writes are slowed down: {reason}. Raise that setting, or use a faster disk");
            storage.StuckEntries.Skipped += reason => log.LogLine(
                LogLevel.Warning, $"uncommitted entries keep the write-ahead log from shrinking: {reason}");
            storage.RoomChanged += hasRoom => log.LogLine(
                LogLevel.Warning,
                $"produce is {(hasRoom ? "accepted again" : "refused")}: {storage.FreeBytes} bytes are free, "
                + $"chronik.storage.reserve-bytes = {options.Storage.ReserveBytes}");
            return storage;

            NodeStorage OpenFolder() => NodeStorage.Open(storageOptions, options.NodeId, null, disk, buffers, time, step =>
            {
                if (!progress.Allows()) return;
                log.LogLine(LogLevel.Information, $"reading the write-ahead log, {step.BytesRead >> 20} of {step.BytesTotal >> 20} MiB");
            });
        }
        catch (StorageException e)
        {
            // The storage's message makes clear which of the two keys is wrong, but the storage does not know their names.
            throw new ChronikStartException(
                $"chronik.data = {options.Storage.DataDirectory}, chronik.node-id = {options.NodeId}: "
                + e.Message.ReplaceLineEndings(" "), e);
        }
    }
}
