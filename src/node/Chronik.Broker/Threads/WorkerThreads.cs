namespace Chronik.Broker.Threads;

/// <summary>
/// The threads that do a node's background work on its disk and its object store. A stop waits for them, because the node's host may then
/// delete these folders, or give them to another node. Thread-safe.
/// </summary>
internal sealed class WorkerThreads : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _lock = new();
    private readonly List<(string Name, Task Ended)> _threads = [];

    /// <summary>Cancelled when the node stops.</summary>
    public CancellationToken Stopping => _stop.Token;

    /// <param name="run">Must not throw, and must return soon after <see cref="Stopping"/> is cancelled.</param>
    public void Start(string name, Action run)
    {
        TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Track(name, ended.Task);
        new Thread(Run) { Name = name, IsBackground = true, Priority = ThreadPriority.BelowNormal }.Start();

        void Run()
        {
            run();
            ended.SetResult();
        }
    }

    /// <summary>Makes a stop wait for work that has no thread of its own. The caller still observes its failure.</summary>
    public void Track(string name, Task work)
    {
        lock (_lock)
        {
            _threads.RemoveAll(thread => thread.Ended.IsCompleted);
            _threads.Add((name, work));
        }
    }

    /// <summary>Tells the threads to end, without waiting.</summary>
    public void Dispose() => _stop.Cancel();

    /// <summary>Tells the threads to end, and waits for them. Returns the names of those that still run after the timeout.</summary>
    /// <param name="timeout">Needed because a write to a file system that hangs cannot be cancelled.</param>
    public async Task<string[]> StopAsync(TimeSpan timeout)
    {
        Dispose();
        (string Name, Task Ended)[] threads;
        lock (_lock) threads = [.. _threads];
        Task all = Task.WhenAll(threads.Select(thread => thread.Ended));
        await all.WaitAsync(timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return [.. threads.Where(thread => !thread.Ended.IsCompleted).Select(thread => thread.Name)];
    }
}
