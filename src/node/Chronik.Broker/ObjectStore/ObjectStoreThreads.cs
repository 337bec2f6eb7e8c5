using System.Collections.Concurrent;

namespace Chronik.Broker.ObjectStore;

/// <summary>Threads for requests to the object store, so that no other thread waits for it. One starts when all others are busy.</summary>
internal sealed class ObjectStoreThreads(string name, int count) : IDisposable
{
    private readonly BlockingCollection<Action> _waiting = [];
    private readonly Lock _lock = new();
    private int _started;
    private int _unfinished;

    /// <summary>Queues work, which must not throw. Returns false when the node is stopping.</summary>
    public bool TryRun(Action work)
    {
        lock (_lock)
        {
            if (_waiting.IsAddingCompleted) return false;
            if (Interlocked.Increment(ref _unfinished) > _started && _started < count)
            {
                new Thread(Run) { Name = name, IsBackground = true }.Start();
                _started++;
            }

            _waiting.Add(work);
            return true;
        }
    }

    /// <summary>Ends the threads after the queued work.</summary>
    public void Dispose()
    {
        lock (_lock) _waiting.CompleteAdding();
    }

    private void Run()
    {
        foreach (Action work in _waiting.GetConsumingEnumerable())
        {
            work();
            Interlocked.Decrement(ref _unfinished);
        }
    }
}
