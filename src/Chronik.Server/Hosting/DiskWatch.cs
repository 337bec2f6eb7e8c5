namespace Chronik.Server.Hosting;

/// <summary>
/// Counts the running calls to a disk, so that a stop can tell a disk that hangs from one that is only slow. A call reads no clock: it
/// joins the current group of calls, and the watcher closes that group each second. Thread-safe, for one watcher.
/// </summary>
internal sealed class DiskWatch(TimeProvider time)
{
    /// <summary>A disk hangs if one call takes this long.</summary>
    public static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly Queue<(Calls Calls, long ClosedAt)> _closed = new();
    private volatile Calls _current = new();

    /// <summary>Dispose the result when the call has ended.</summary>
    public Calls BeginCall()
    {
        Calls calls = _current;
        calls.Add();
        return calls;
    }

    /// <summary>Waits for work. Returns false if the disk hangs first; the work is not cancelled.</summary>
    /// <param name="leastWait">The work gets this time in any case.</param>
    public async Task<bool> WaitAsync(Task work, TimeSpan leastWait)
    {
        long beganAt = time.GetTimestamp();
        TaskCompletionSource hangs = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using (time.CreateTimer(_ => Check(), state: null, TimeSpan.Zero, CheckInterval))
            if (await Task.WhenAny(work, hangs.Task).ConfigureAwait(false) != work) return false;
        await work.ConfigureAwait(false);
        return true;

        void Check()
        {
            if (HasOverdueCall() && time.GetElapsedTime(beganAt) >= leastWait) hangs.TrySetResult();
        }
    }

    private bool HasOverdueCall()
    {
        lock (_closed)
        {
            _closed.Enqueue((Interlocked.Exchange(ref _current, new Calls()), time.GetTimestamp()));
            while (time.GetElapsedTime(_closed.Peek().ClosedAt) >= CallTimeout)
            {
                if (_closed.Peek().Calls.AreRunning) return true;
                _closed.Dequeue();
            }

            return false;
        }
    }

    /// <summary>The calls that began between two checks. Each one disposes the group when it ends.</summary>
    internal sealed class Calls : IDisposable
    {
        private int _running;

        public bool AreRunning => Volatile.Read(ref _running) > 0;

        public void Add() => Interlocked.Increment(ref _running);

        public void Dispose() => Interlocked.Decrement(ref _running);
    }
}
