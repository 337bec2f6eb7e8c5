using Chronik.Model;

namespace Chronik.Storage;

/// <summary>The writes that wait for the WAL's thread. Any thread may add one.</summary>
internal sealed class WalQueue
{
    private readonly object _lock = new();
    private readonly WakeSignal _signal = WakeSignal.Create();
    private List<WalWrite> _writes = [];
    private long _bytes;
    private bool _isAwaited; // The writer waits for work. The thread that clears this flag wakes it.
    private bool _isWoken; // The writer has work that is not in this queue.
    private bool _stopping;
    private bool _stopped;

    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Returns false after the writer has ended.</summary>
    public bool TryAdd(WalWrite write)
    {
        lock (_lock)
        {
            if (_stopped) return false;
            _writes.Add(write);
            if (write.CountsAsQueued) Interlocked.Add(ref _bytes, write.QueuedBytes); // OnWriteEnded does not take this lock.
        }

        WakeWriter();
        return true;
    }

    /// <summary>
    /// Takes all queued writes in exchange for an empty list. Only the writer calls this and the methods below, except Wake and Stop.
    /// </summary>
    public void Take(ref List<WalWrite> empty)
    {
        lock (_lock)
        {
            (_writes, empty) = (empty, _writes);
            _isWoken = false;
        }
    }

    /// <summary>Ends the writer's wait, because a segment was synced. Thread-safe.</summary>
    public void Wake()
    {
        lock (_lock) _isWoken = true;
        WakeWriter();
    }

    /// <summary>Call this after a failed write, too.</summary>
    public void OnWriteEnded(WalWrite write)
    {
        if (write.CountsAsQueued) Interlocked.Add(ref _bytes, -write.QueuedBytes);
    }

    /// <summary>Waits for work. Returns false if there is none and the writer should end.</summary>
    public bool Wait()
    {
        while (true)
        {
            lock (_lock)
            {
                if (_writes.Count > 0 || _isWoken) return true;
                if (_stopping) return false;
                _isAwaited = true;
            }

            _signal.Wait();
        }
    }

    /// <summary>Waits for the given time. Returns false at once when the writer should end.</summary>
    public bool Pause(TimeSpan pause)
    {
        lock (_lock)
        {
            if (!_stopping) Monitor.Wait(_lock, pause);
            return !_stopping;
        }
    }

    /// <summary>Ends the writer after its queued work. Thread-safe.</summary>
    public void Stop()
    {
        lock (_lock)
        {
            _stopping = true;
            Monitor.PulseAll(_lock); // Ends a pause.
        }

        WakeWriter();
    }

    public void Close()
    {
        lock (_lock) _stopped = true;
    }

    // Call this outside the lock, which the writer takes as soon as it runs.
    private void WakeWriter()
    {
        if (Interlocked.Exchange(ref _isAwaited, false)) _signal.Wake();
    }
}
