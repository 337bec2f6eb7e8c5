using Chronik.Server.Configuration;

namespace Chronik.Client;

/// <summary>
/// The types of an application's queues. A group gives each record to only one of its workers, so all must handle the same type.
/// Thread-safe.
/// </summary>
internal sealed class QueueTypes
{
    private readonly Lock _lock = new();
    private readonly Dictionary<object, (Queue Queue, Type Type)> _workers = [];

    /// <exception cref="ChronikStartException">Another worker of this topic and group has another type.</exception>
    public void Add(object worker, Queue queue, Type type)
    {
        lock (_lock)
        {
            if (_workers.Values.FirstOrDefault(one => one.Queue == queue && one.Type != type).Type is { } other)
            {
                throw new ChronikStartException(
                    $"The group {queue.Group} reads {queue.Topic} both as {other} and as {type}, but each record goes to one handler. "
                    + "Give each type its own group, or use one handler for their base type.");
            }

            _workers[worker] = (queue, type);
        }
    }

    public void Remove(object worker)
    {
        lock (_lock) _workers.Remove(worker);
    }

    internal sealed record Queue(string BootstrapServers, string Topic, string Group);
}
