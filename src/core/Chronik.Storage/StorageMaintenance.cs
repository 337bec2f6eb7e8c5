using System.Diagnostics;
using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// The slow work of the storage, on its own thread: checkpoints, deletions, filling WAL files with zeros, and releasing WAL files.
/// </summary>
internal sealed class StorageMaintenance(
    StorageContext context, StorageMeters meters, WalFiles walFiles, DiskSpace space, Wal wal, StuckEntries stuck)
{
    private const int RoundCheckpoints = 32; // So many share a sync of their folder, and end together.

    private static readonly TimeSpan ShortagePause = TimeSpan.FromSeconds(1);

    private readonly CheckpointWriter _writer = new(context);
    private readonly object _lock = new();
    private List<CheckpointJob> _checkpoints = [];
    private List<GroupDeletion> _deletions = [];
    private List<Action> _otherJobs = [];
    private bool _isWanted;
    private bool _stopping;
    private bool _isDeferred; // Work waits for space or file handles.

    /// <summary>See <see cref="NodeStorage.CheckpointWanted"/>.</summary>
    public event Action<PartitionId>? CheckpointWanted;

    /// <summary>Thread-safe.</summary>
    public void Add(CheckpointJob job)
    {
        lock (_lock)
        {
            if (!_stopping)
            {
                wal.OnCheckpointStarted(job.Stored.Group);
                _checkpoints.Add(job);
                _isWanted = true;
                Monitor.Pulse(_lock);
                return;
            }
        }

        if (job.Capture is { } unused) ReleaseSegments(unused);
        job.Done?.Invoke(new ObjectDisposedException(nameof(NodeStorage)));
    }

    /// <summary>Thread-safe.</summary>
    public void Add(GroupDeletion deletion)
    {
        lock (_lock)
        {
            _deletions.Add(deletion);
            _isWanted = true;
            Monitor.Pulse(_lock);
        }
    }

    /// <summary>Runs a job after the checkpoints that are queued. Thread-safe.</summary>
    public void Add(Action job)
    {
        lock (_lock)
        {
            _otherJobs.Add(job);
            _isWanted = true;
            Monitor.Pulse(_lock);
        }
    }

    /// <summary>Tells the thread that it has work. Thread-safe.</summary>
    public void Wake()
    {
        lock (_lock)
        {
            _isWanted = true;
            Monitor.Pulse(_lock);
        }
    }

    /// <summary>Ends the thread after its queued work.</summary>
    public void Stop()
    {
        lock (_lock)
        {
            _stopping = true;
            Monitor.Pulse(_lock);
        }
    }

    /// <summary>The thread's loop. Returns after <see cref="Stop"/>, when all queued work is done.</summary>
    public void Run()
    {
        while (true)
        {
            lock (_lock)
            {
                while (!_isWanted && !_stopping)
                {
                    TimeSpan timeout = _isDeferred ? ShortagePause : Timeout.InfiniteTimeSpan;
                    if (!Monitor.Wait(_lock, timeout)) break;
                }

                _isWanted = false;
            }

            RunQueued();
            lock (_lock)
            {
                if (_stopping && !_isWanted) return;
            }
        }
    }

    /// <summary>Does all queued work. Returns false if there was none.</summary>
    public bool RunQueued()
    {
        List<CheckpointJob> checkpoints;
        List<GroupDeletion> deletions;
        List<Action> otherJobs;
        lock (_lock)
        {
            checkpoints = _checkpoints;
            deletions = _deletions;
            otherJobs = _otherJobs;
            _checkpoints = [];
            _deletions = [];
            _otherJobs = [];
            _isDeferred = false;
        }

        // Skip checkpoints of partitions that are being deleted. On a full disk they may not fit before the deletion.
        List<CheckpointJob> obsolete = deletions.Count == 0
            ? []
            : checkpoints.FindAll(checkpoint => deletions.Exists(deletion => deletion.Group == checkpoint.Stored.Group));
        foreach (CheckpointJob job in obsolete) checkpoints.Remove(job);
        End(obsolete, null);
        if (TryDo(() => deletions.ForEach(deletion => deletion.RemoveFiles()), out Exception? failure))
            deletions.ForEach(deletion => deletion.Done?.Invoke(failure));
        else
            lock (_lock) _deletions.InsertRange(0, deletions);
        RunCheckpoints(checkpoints);
        TryDo(() => otherJobs.ForEach(job => job()), out _);
        bool carried = false;
        if (Volatile.Read(ref _stopping)) stuck.Stop();
        else TryDo(() => carried = stuck.CarryNext(), out _);
        bool isDone = TryDo(
            () =>
            {
                wal.RetireFiles();
                space.MakeBallast();
            },
            out failure);
        bool filled = isDone && failure is null && Fill();
        lock (_lock)
        {
            return !_isDeferred && (filled || carried || checkpoints.Count > 0 || deletions.Count > 0 || otherJobs.Count > 0);
        }
    }

    /// <summary>
    /// Returns false if space or file handles were short, so the work must be repeated later. True means that the work has ended, with
    /// success or with <paramref name="failure"/>. After the storage has failed, the work does not run at all.
    /// </summary>
    private bool TryDo(Action work, out Exception? failure)
    {
        failure = context.Latch.Failure;
        if (failure is not null) return true;
        try
        {
            work();
        }
        catch (StorageException shortage) when (shortage.IsShortage)
        {
            context.Ballast.Release(); // Deletes a file that only reserves space, for the next attempt.
            lock (_lock)
            {
                _isDeferred = !_stopping;
                if (_isDeferred) return false;
            }

            failure = shortage;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ObjectDisposedException)
        {
            failure = context.Latch.Fail(e);
        }

        return true;
    }

    private void RunCheckpoints(List<CheckpointJob> jobs)
    {
        Exception? failure = null; // It also ends the later rounds: a checkpoint relies on the syncs of its partition's previous one.
        for (int first = 0; first < jobs.Count; first += RoundCheckpoints)
        {
            List<CheckpointJob> round = jobs[first..Math.Min(jobs.Count, first + RoundCheckpoints)];
            if (failure is null && !TryDo(() => MakeDurable(round), out failure))
            {
                lock (_lock) _checkpoints.InsertRange(0, jobs[first..]);
                return;
            }

            End(round, failure);
            TryDo(wal.RetireFiles, out _);
        }
    }

    private void End(List<CheckpointJob> jobs, Exception? failure)
    {
        if (jobs.Count == 0) return;
        List<PartitionId> wanted = wal.OnCheckpointsEnded(jobs.Select(job => job.Stored.Group));
        foreach (CheckpointJob job in jobs)
        {
            if (job.Capture is { } capture) ReleaseSegments(capture);
            job.Done?.Invoke(failure);
        }

        if (Volatile.Read(ref _stopping)) return;
        foreach (PartitionId partitionId in wanted) CheckpointWanted?.Invoke(partitionId);
    }

    /// <summary>
    /// Fills the WAL file with zeros until it is far enough ahead, or until there is other work: a busy writer could keep it filling
    /// forever. Returns false if it did nothing.
    /// </summary>
    private bool Fill()
    {
        bool filled = false;
        try
        {
            while (walFiles.NeedsFill && space.FreeBytes > context.Options.ReserveBytes && !HasOtherWork())
            {
                walFiles.Fill();
                filled = true;
            }
        }
        catch (StorageException shortage) when (shortage.IsShortage)
        {
            // The WAL also works without zeros.
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            context.Latch.Fail(e);
        }

        return filled;

        bool HasOtherWork()
        {
            lock (_lock) return _stopping || _checkpoints.Count > 0 || _deletions.Count > 0;
        }
    }

    private void MakeDurable(List<CheckpointJob> jobs)
    {
        long started = Stopwatch.GetTimestamp();
        _writer.Write(jobs);
        foreach (CheckpointJob job in jobs)
        {
            wal.Release(job.Stored.Group, job.Stored.Checkpoint.Index, job.Stored.Checkpoint.HardState);
            stuck.OnCheckpointed(job.Stored);
            job.Capture?.Log.OnCheckpointed(job.Stored.Checkpoint.LogEndOffset, job.Stored.Cleaning);
            SegmentDeletion.Delete(job.Capture?.Removed ?? [], context.Disk);
            foreach (Segment segment in job.Capture?.Sealed ?? []) segment.Trim();
        }

        TimeSpan time = Stopwatch.GetElapsedTime(started);
        meters.RecordCheckpoint(time);
        wal.Throttle.RecordCheckpoints(jobs.Count, time);
    }

    private void ReleaseSegments(LogCapture capture)
    {
        foreach (Segment segment in capture.Dirty.Concat(capture.Removed).Concat(capture.Sealed)) segment.Release();
        context.OpenSegments.AddUnsynced(-capture.Rolls);
        context.OpenSegments.CloseSurplus();
    }
}

/// <summary>A checkpoint to write, with the state of the partition's log if it has one.</summary>
internal sealed record CheckpointJob(StoredCheckpoint Stored, LogCapture? Capture, Action<Exception?>? Done);

/// <summary>Deletes a partition's files on the maintenance thread, after the WAL holds the record of the deletion.</summary>
/// <param name="remove">Deletes the files. Its argument is true if an earlier attempt was interrupted.</param>
/// <param name="done">Called with null after the deletion, or with the reason of a failure.</param>
internal sealed class GroupDeletion(
    StorageMaintenance maintenance, PartitionId partitionId, Action<bool> remove, Action<Exception?>? done) : IWalCompletion
{
    private bool _isRepeated;

    public PartitionId Group => partitionId;

    public Action<Exception?>? Done => done;

    public void Completed(WalWrite write, Exception? failure)
    {
        if (failure is null) maintenance.Add(this);
        else done?.Invoke(failure);
    }

    public void RemoveFiles()
    {
        bool isRepeated = _isRepeated;
        _isRepeated = true;
        remove(isRepeated);
    }
}
