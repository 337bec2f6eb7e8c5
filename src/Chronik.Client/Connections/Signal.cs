namespace Chronik.Client;

/// <summary>Wakes the tasks that wait for a change. Use it under the lock of the state that changes.</summary>
internal sealed class Signal
{
    private TaskCompletionSource? _next;

    /// <summary>Completes at the next <see cref="Set"/>.</summary>
    public Task Next => (_next ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    public void Set()
    {
        _next?.SetResult();
        _next = null;
    }
}
