namespace Chronik.Client;

/// <summary>Adds threads to .NET's thread pool while handlers block it. Thread-safe.</summary>
/// <remarks>
/// Every socket and timer continues on the pool, and so does each step of a lock's renewal. A blocked pool adds only a thread or two in a
/// second, and the next handler blocks that one. Threads of their own for the handlers would not help: after its first await, a handler is
/// on the pool again. So one thread watches the pool, and raises its minimum for a while, by at most one thread for each running handler.
/// </remarks>
internal static class SpareThreads
{
    // A pool that completes more items for each thread in an interval is busy, not blocked. More threads would only slow it down.
    private const int BusyItems = 100;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan KeepTime = TimeSpan.FromMinutes(1);
    private static readonly List<JobQueue> Queues = []; // Lock this list to use it or _isWatching.

    private static bool _isWatching;
    private static volatile bool _isProbeWaiting;
    private static (int From, int To)? _raised;
    private static Deadline _keepUntil;

    public static void Watch(JobQueue queue)
    {
        lock (Queues)
        {
            Queues.Add(queue);
            if (_isWatching) return;
            new Thread(Run) { IsBackground = true, Name = "Chronik spare threads" }.UnsafeStart();
            _isWatching = true;
        }
    }

    public static void Unwatch(JobQueue queue)
    {
        lock (Queues) Queues.Remove(queue);
    }

    private static void Run()
    {
        while (CountHandlers() is { } handlers)
        {
            long completedBefore = ThreadPool.CompletedWorkItemCount;
            if (handlers > 0 && !_isProbeWaiting) Probe();
            Thread.Sleep(Interval);
            bool isBusy = ThreadPool.CompletedWorkItemCount - completedBefore > (long)BusyItems * ThreadPool.ThreadCount;
            if (_isProbeWaiting && !isBusy) Raise(handlers);
            else if (_keepUntil.HasPassed) Restore();
        }
    }

    /// <summary>Null once the last queue has stopped.</summary>
    private static int? CountHandlers()
    {
        JobQueue[] queues;
        lock (Queues)
        {
            queues = [.. Queues];
            _isWatching = queues.Length > 0;
            if (!_isWatching) Restore(); // Under the lock, because the next queue starts another thread.
        }

        return queues.Length == 0 ? null : queues.Sum(queue => queue.Handlers);
    }

    private static void Probe()
    {
        _isProbeWaiting = true;
        ThreadPool.UnsafeQueueUserWorkItem(_ => _isProbeWaiting = false, state: null);
    }

    private static void Raise(int handlers)
    {
        _keepUntil = Deadline.In(KeepTime);
        ThreadPool.GetMinThreads(out int minimum, out int forIo);
        int own = _raised is { } raised && raised.To == minimum ? raised.From : minimum;
        int wanted = Math.Min(2 * ThreadPool.ThreadCount, own + handlers);
        if (wanted > minimum && ThreadPool.SetMinThreads(wanted, forIo)) _raised = (own, wanted);
    }

    // A minimum that the application has set meanwhile stays.
    private static void Restore()
    {
        if (_raised is not { } raised) return;
        ThreadPool.GetMinThreads(out int minimum, out int forIo);
        if (minimum == raised.To) ThreadPool.SetMinThreads(raised.From, forIo);
        _raised = null;
    }
}
