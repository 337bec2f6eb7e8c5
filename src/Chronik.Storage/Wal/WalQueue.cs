namespace Chronik.Storage;

internal sealed class WalQueue
{
    private readonly object _lock = new();
    private List<WalWrite> _writes = [];
    private long _bytes;
    private bool _isAwaited; // The writer waits for work.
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
            if (write.CountsAsQueued) Interlocked.Add(ref _bytes, write.QueuedBytes); // Done does not take this lock.
            if (_isAwaited) Monitor.Pulse(_lock);
            return true;
        }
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
        lock (_lock)
        {
            _isWoken = true;
            if (_isAwaited) Monitor.Pulse(_lock);
        }
    }

    /// <summary>Call this after a failed write, too.</summary>
    public void Done(WalWrite write)
    {
        if (write.CountsAsQueued) Interlocked.Add(ref _bytes, -write.QueuedBytes);
    }

    /// <summary>Waits for work. Returns false if there is none and the writer should end.</summary>
    public bool Wait()
    {
        lock (_lock)
        {
            while (_writes.Count == 0 && !_isWoken)
            {
                if (_stopping) return false;
                _isAwaited = true;
                Monitor.Wait(_lock);
                _isAwaited = false;
            }
        }

        return true;
    }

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
            Monitor.PulseAll(_lock);
        }
    }

    public void Close()
    {
        lock (_lock) _stopped = true;
    }
}
