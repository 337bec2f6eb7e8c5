using Chronik.Model;

namespace Chronik.Broker.Threads;

/// <summary>
/// Runs the steps of actors, and wakes a thread only for a step that no other thread is about to take (docs/decisions/actor-threads.md).
/// Thread-safe.
/// </summary>
/// <remarks>
/// A step is one work item, such as a run of an actor's mailbox. It is overdue if it stays queued for a whole interval of the watcher.
/// A step may block, or take long. So a watcher wakes another thread for an overdue step. If all threads are busy, or steps pile up,
/// .NET's thread pool takes all steps for a while. That pool adds threads as needed, and is faster when its threads rarely sleep.
/// </remarks>
internal sealed class ActorThreads
{
    private const int OverloadMs = 20; // Short, because most overloads are single bursts. A lasting one begins again at once.
    private const int BacklogPerThread = 2;

    // Only Linux has a WakeSignal that is cheaper than the thread pool's.
    private static readonly ActorThreads? OfProcess =
        OperatingSystem.IsLinux() ? new(Environment.ProcessorCount, TimeSpan.FromMilliseconds(2)) : null;

    [ThreadStatic]
    private static ActorThreads? _ofThisThread;

    private readonly TimeSpan _overdueAfter;
    private readonly int _maxBacklog;
    private readonly Lock _lock = new();
    private readonly Queue<IThreadPoolWorkItem> _steps = new();
    private readonly Stack<WakeSignal> _sleeping = new(); // The thread that slept last has the warmest cache.
    private readonly WakeSignal _watcher = WakeSignal.Create();
    private int _waking; // Threads that were woken, and have not looked for a step yet.
    private long _stepsEverAdded;
    private bool _isWatched;
    private long _overloadedUntilMs;

    /// <summary>Starts the threads, which end with the process.</summary>
    public ActorThreads(int count, TimeSpan overdueAfter)
    {
        _overdueAfter = overdueAfter;
        _maxBacklog = BacklogPerThread * count;
        for (int i = 0; i < count; i++)
        {
            WakeSignal signal = WakeSignal.Create();
            _sleeping.Push(signal);
            Start("chronik-actors", () => Work(signal));
        }

        Start("chronik-watcher", Watch);
    }

    /// <summary>Runs a step on the threads that all nodes of this process share.</summary>
    public static void Queue(IThreadPoolWorkItem step)
    {
        if (OfProcess is { } threads) threads.Add(step);
        else HandToPool(step);
    }

    public void Add(IThreadPoolWorkItem step)
    {
        if (Environment.TickCount64 < Volatile.Read(ref _overloadedUntilMs))
        {
            HandToPool(step);
            return;
        }

        // An actor usually sends a message near the end of its step. So a caller on one of these threads soon takes one step itself.
        int takenByCaller = _ofThisThread == this ? 1 : 0;
        WakeSignal? thread = null;
        bool wakesWatcher;
        lock (_lock)
        {
            _steps.Enqueue(step);
            _stepsEverAdded++;
            if (_steps.Count > _maxBacklog) DivertToPoolForAWhile();
            if (_steps.Count > _waking + takenByCaller && _sleeping.TryPop(out thread)) _waking++;
            wakesWatcher = !_isWatched && _steps.Count > _waking;
            _isWatched |= wakesWatcher;
        }

        thread?.Wake();
        if (wakesWatcher) _watcher.Wake();
    }

    private static void HandToPool(IThreadPoolWorkItem step) => ThreadPool.UnsafeQueueUserWorkItem(step, preferLocal: false);

    // UnsafeStart keeps the caller's AsyncLocal values away from the thread.
    private static void Start(string name, ThreadStart run) => new Thread(run) { Name = name, IsBackground = true }.UnsafeStart();

    private void DivertToPoolForAWhile() => Volatile.Write(ref _overloadedUntilMs, Environment.TickCount64 + OverloadMs);

    private void Work(WakeSignal signal)
    {
        _ofThisThread = this;
        ExecutionContext empty = ExecutionContext.Capture()!;
        while (true)
        {
            signal.Wait();
            for (bool wasWoken = true; Take(signal, wasWoken) is { } step; wasWoken = false)
            {
                step.Execute();

                // As in the thread pool, a step inherits no context from the step before it.
                ExecutionContext.Restore(empty);
                SynchronizationContext.SetSynchronizationContext(null);
            }
        }
    }

    /// <summary>Returns null if no step waits. The thread then counts as sleeping.</summary>
    private IThreadPoolWorkItem? Take(WakeSignal signal, bool wasWoken)
    {
        lock (_lock)
        {
            if (wasWoken) _waking--;
            if (!_steps.TryDequeue(out IThreadPoolWorkItem? step)) _sleeping.Push(signal);
            return step;
        }
    }

    private void Watch()
    {
        while (true)
        {
            _watcher.Wait();
            long addedBefore;
            do
            {
                addedBefore = Volatile.Read(ref _stepsEverAdded);
                Thread.Sleep(_overdueAfter);
            }
            while (HandOverOverdue(addedBefore));
        }
    }

    /// <summary>Returns false if no step was added meanwhile. The watcher then sleeps, so that an idle node uses no processor.</summary>
    private bool HandOverOverdue(long addedBefore)
    {
        while (true)
        {
            IThreadPoolWorkItem overdue;
            lock (_lock)
            {
                // The queue is in order. If it holds more steps than were added during the watcher's sleep, its first is overdue.
                long addedSince = _stepsEverAdded - addedBefore;
                if (_steps.Count <= addedSince)
                {
                    _isWatched = addedSince > 0;
                    return _isWatched;
                }

                if (_sleeping.TryPop(out WakeSignal? thread))
                {
                    _waking++;
                    thread.Wake();
                    return true;
                }

                overdue = _steps.Dequeue();
                DivertToPoolForAWhile();
            }

            HandToPool(overdue);
        }
    }
}
