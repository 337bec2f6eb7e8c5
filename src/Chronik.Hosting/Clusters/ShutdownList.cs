using System.Collections.Concurrent;
using Akka;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>The clients that have work to finish in a phase of the application's shutdown. Thread-safe.</summary>
internal class ShutdownList
{
    private readonly ConcurrentDictionary<object, Func<Task>> _stops = new();

    public void Add(object client, Func<Task> stop) => _stops[client] = stop;

    public void Remove(object client) => _stops.TryRemove(client, out _);

    /// <summary>Forgets a client that has stopped, but only after its last work.</summary>
    public void RemoveAfter(object client, Task work)
    {
        _stops[client] = () => work;
        _ = work.ContinueWith(_ => Remove(client), TaskScheduler.Default);
    }

    public async Task<Done> StopAsync()
    {
        await Task.WhenAll(_stops.Values.Select(stop => stop())).Quietly();
        return Done.Instance;
    }
}
