using System.Collections.Concurrent;

namespace Chronik.Broker.ObjectStore;

/// <summary>Threads for requests to the object store, so that no other thread waits for it. They start with the first request.</summary>
internal sealed class ObjectStoreThreads(string name, int count) : IDisposable
{
    private readonly BlockingCollection<Action> _waiting = [];
    private int _started;

    /// <summary>Queues work, which must not throw. Returns false when the node is stopping.</summary>
    public bool TryRun(Action work)
    {
        if (Interlocked.Exchange(ref _started, 1) == 0)
            for (int i = 0; i < count; i++) new Thread(Run) { Name = name, IsBackground = true }.Start();
        try
        {
            _waiting.Add(work);
            return true;
        }
        catch (InvalidOperationException)
        {
            return false;
        }
    }

    /// <summary>Ends the threads after the queued work.</summary>
    public void Dispose() => _waiting.CompleteAdding();

    private void Run()
    {
        foreach (Action work in _waiting.GetConsumingEnumerable()) work();
    }
}
