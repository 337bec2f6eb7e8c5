namespace Chronik.Journal;

/// <summary>Runs the operations of each persistence id one after the other, in the order of the calls. Thread-safe.</summary>
internal sealed class ActorQueues
{
    private readonly Dictionary<string, Task> _last = [];

    public async Task<T> RunAsync<T>(string persistenceId, Func<Task<T>> operation)
    {
        TaskCompletionSource done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task? previous;
        lock (_last)
        {
            previous = _last.GetValueOrDefault(persistenceId);
            _last[persistenceId] = done.Task;
        }

        try
        {
            if (previous is not null) await previous;
            return await operation();
        }
        finally
        {
            lock (_last)
            {
                if (_last[persistenceId] == done.Task) _last.Remove(persistenceId);
            }

            done.SetResult();
        }
    }
}
