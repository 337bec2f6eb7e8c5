using System.Diagnostics;

namespace Chronik.Storage;

/// <summary>The threads that sync segments for direct writes. A thread starts when all others are busy. Thread-safe.</summary>
/// <param name="done">Called after each sync.</param>
/// <param name="stalled">See <see cref="DiskStallDetector"/>.</param>
internal sealed class SyncThreads(StorageOptions options, IDisk disk, FailureLatch latch, Action done, Action<string?> stalled)
{
    private const int MaxThreads = 8; // The file system commits syncs that run at the same time together.

    // On Windows, the shortest sleep may take 16 ms.
    private static readonly TimeSpan GatherTime = OperatingSystem.IsWindows() ? TimeSpan.Zero : TimeSpan.FromMilliseconds(1);

    private readonly object _lock = new();
    private readonly Queue<SyncJob> _jobs = new();
    private readonly List<Thread> _threads = [];
    private int _idle;
    private bool _stopping;

    /// <summary>Only tests replace this.</summary>
    public Action<Thread> StartThread { get; init; } = static thread => thread.Start();

    /// <param name="gathers">True to wait a moment first, so that the sync also covers the producer's other requests in flight.</param>
    public SyncJob Start(Segment segment, bool gathers = false)
    {
        SyncJob job = new(segment) { Gathers = gathers };
        lock (_lock)
        {
            _jobs.Enqueue(job);
            Monitor.Pulse(_lock);
            if (_jobs.Count <= _idle || _threads.Count == MaxThreads || !options.OwnThreads) return job;
            if (TryAddThread() || _threads.Count > 0) return job;
            _jobs.Dequeue();
        }

        job.End(hasFailed: true); // No thread would ever take it. The batches go into the WAL instead.
        done();
        return job;
    }

    /// <summary>For storage without its own threads: does all queued syncs. Returns false if there was none.</summary>
    public bool RunQueued()
    {
        bool any = _jobs.Count > 0;
        while (_jobs.TryDequeue(out SyncJob? job)) Sync(job);
        return any;
    }

    /// <summary>Returns when all syncs have ended.</summary>
    public void Stop()
    {
        lock (_lock)
        {
            _stopping = true;
            Monitor.PulseAll(_lock);
        }

        foreach (Thread thread in _threads) thread.Join();
        RunQueued();
    }

    private bool TryAddThread()
    {
        Thread thread = new(Run) { Name = "chronik-sync", IsBackground = true };
        try
        {
            StartThread(thread);
        }
        catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
        {
            return false; // The runtime also reports the system's limit of threads as a lack of memory.
        }

        _threads.Add(thread);
        return true;
    }

    private void Run()
    {
        using DiskStallDetector stalls = new(WalWriter.StallTimeout, stalled);
        while (Take() is { } job)
        {
            if (job.Gathers && Stopwatch.GetElapsedTime(job.CreatedAt) < GatherTime) Thread.Sleep(GatherTime);
            stalls.Begin();
            Sync(job);
            stalls.End();
        }
    }

    private SyncJob? Take()
    {
        lock (_lock)
        {
            _idle++;
            while (_jobs.Count == 0 && !_stopping) Monitor.Wait(_lock);
            _idle--;
            return _jobs.TryDequeue(out SyncJob? job) ? job : null;
        }
    }

    private void Sync(SyncJob job)
    {
        bool hasFailed = true;
        try
        {
            latch.ThrowIfFailed();
            job.Segment.Sync.SyncName(disk, options.PlantedFault);
            job.Segment.Sync.SyncContent(options.PlantedFault);
            hasFailed = false;
        }
        catch (StorageException shortage) when (shortage.IsShortage)
        {
            // No file handle is free for the folder. The batches go into the WAL instead.
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            latch.Fail(e);
        }

        job.End(hasFailed);
        done();
    }
}

internal sealed class SyncJob(Segment segment)
{
    private volatile bool _isDone;

    public Segment Segment => segment;

    public bool Gathers { get; init; }

    public long CreatedAt { get; } = Stopwatch.GetTimestamp();

    public bool IsDone => _isDone;

    public bool HasFailed { get; private set; }

    public void End(bool hasFailed)
    {
        HasFailed = hasFailed;
        _isDone = true;
    }
}
