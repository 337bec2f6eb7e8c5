using Chronik.Model;

namespace Chronik.Storage;

/// <summary>Makes a round of checkpoints durable: first their logs, then their files. Only the maintenance thread calls this.</summary>
internal sealed class CheckpointWriter(StorageContext context)
{
    // From so many checkpoints on, a second thread takes half. More threads would use up a cloud disk's operations, and delay the WAL.
    private const int SharedRoundMin = 16;

    private readonly string _checkpoints = Path.Combine(context.Options.DataDirectory, DataDirectory.CheckpointsName);
    private readonly string _logs = Path.Combine(context.Options.DataDirectory, DataDirectory.LogsName);

    // The other planted faults of a sync are about direct writes.
    private readonly StorageFault _fault = context.Options.PlantedFault is StorageFault.SyncWithoutTail and var fault ? fault : default;

    public void Write(List<CheckpointJob> jobs)
    {
        ForEach(jobs, SyncLog);
        bool mayHaveNewFolders = jobs.Exists(job => job.Capture is { NamesChanged: true });
        if (mayHaveNewFolders) context.Disk.SyncDirectory(_logs);
        ForEach(jobs, ReplaceFile);
        context.Disk.SyncDirectory(_checkpoints);
    }

    /// <summary>Runs work on a new thread, or on this one if the process has no thread or file handle left.</summary>
    /// <remarks>Not on the <see cref="SyncThreads"/>: producers wait for those, and they end before the last checkpoints.</remarks>
    private static Task RunBeside(Action work)
    {
        try
        {
            return Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        catch (TaskSchedulerException)
        {
            work();
            return Task.CompletedTask;
        }
    }

    private void SyncLog(CheckpointJob job)
    {
        if (job.Capture is not { } capture) return;
        foreach (Segment segment in capture.Dirty) segment.Sync.SyncContent(_fault);
        foreach (Segment segment in capture.FullIndexes) segment.IndexFile.Sync();
        if (capture.NamesChanged) context.Disk.SyncDirectory(capture.Log.Directory);
    }

    private void ReplaceFile(CheckpointJob job)
    {
        CheckpointFile.WriteTemporary(context.Disk, _checkpoints, job.Stored);
        string temporary = Path.Combine(_checkpoints, job.Stored.Group + CheckpointFile.TemporarySuffix);
        context.Disk.Rename(temporary, CheckpointFile.PathOf(_checkpoints, job.Stored.Group));
    }

    /// <summary>The checkpoints of one partition stay on one thread, and in their order.</summary>
    private void ForEach(List<CheckpointJob> jobs, Action<CheckpointJob> step)
    {
        bool isShared = context.Options.OwnThreads && jobs.Count >= SharedRoundMin;
        HashSet<PartitionId> handedOver = isShared ? [.. jobs.Skip(jobs.Count / 2).Select(job => job.Stored.Group)] : [];
        Task second = isShared ? RunBeside(RunHandedOver) : Task.CompletedTask;
        try
        {
            foreach (CheckpointJob job in jobs.Where(job => !handedOver.Contains(job.Stored.Group))) step(job);
        }
        catch (StorageException shortage) when (shortage.IsShortage)
        {
            second.GetAwaiter().GetResult(); // The caller retries after a shortage, so that must not hide the other thread's failed sync.
            throw;
        }
        finally
        {
            Task.WaitAny(second); // Does not throw.
        }

        second.GetAwaiter().GetResult();

        void RunHandedOver() => jobs.FindAll(job => handedOver.Contains(job.Stored.Group)).ForEach(step);
    }
}
