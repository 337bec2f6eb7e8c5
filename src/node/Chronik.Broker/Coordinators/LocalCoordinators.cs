using Akka.Actor;

namespace Chronik.Broker.Coordinators;

/// <summary>This node's coordinators for one topic, by partition. Thread-safe.</summary>
internal sealed class LocalCoordinators
{
    private readonly object _gate = new();
    private readonly Dictionary<int, IActorRef> _coordinators = [];
    private readonly Dictionary<int, TaskCompletionSource> _awaited = [];

    public IReadOnlyList<KeyValuePair<int, IActorRef>> All
    {
        get
        {
            lock (_gate) return [.. _coordinators];
        }
    }

    public IActorRef? Find(int partition)
    {
        lock (_gate) return _coordinators.GetValueOrDefault(partition);
    }

    /// <summary>
    /// Waits until the partition has a coordinator, because /groups learns of a new leader slightly later than clients. False after
    /// <paramref name="timeout"/>.
    /// </summary>
    public async Task<bool> WaitForAsync(int partition, TimeSpan timeout)
    {
        Task added;
        lock (_gate)
        {
            if (_coordinators.ContainsKey(partition)) return true;
            if (!_awaited.TryGetValue(partition, out TaskCompletionSource? awaited))
            {
                awaited = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                _awaited.Add(partition, awaited);
            }

            added = awaited.Task;
        }

        await Task.WhenAny(added, Task.Delay(timeout)).ConfigureAwait(false);
        return added.IsCompleted;
    }

    public void Set(int partition, IActorRef coordinator)
    {
        TaskCompletionSource? awaited;
        lock (_gate)
        {
            _coordinators[partition] = coordinator;
            _awaited.Remove(partition, out awaited);
        }

        awaited?.SetResult();
    }

    public void Remove(int partition)
    {
        lock (_gate) _coordinators.Remove(partition);
    }
}
