namespace Chronik.Client;

/// <summary>The pauses between the rounds of one loop. Any thread may end a pause.</summary>
internal sealed class Rounds
{
    public static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(1); // Short, because a round may bring new partitions or leaders.

    private volatile TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile TaskCompletionSource _woken = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _failures;

    /// <summary>Ends the pause early, but less so with each further failure.</summary>
    public void OnFailure() => _failed.TrySetResult();

    /// <summary>Ends the pause at once.</summary>
    public void Wake() => _woken.TrySetResult();

    /// <summary>Returns true if something has failed since the last pause.</summary>
    public async Task<bool> PauseAsync(TimeSpan longest, CancellationToken stop)
    {
        // Each wait ends, and so leaves nothing behind on a signal that outlives it.
        Task end = Task.Delay(Shorter(longest, PauseMax), stop);
        Task backoff = Task.Delay(RetryTimeout.BackoffAfter(_failures + 1), stop);
        await Task.WhenAny(_failed.Task, _woken.Task, end);
        await Task.WhenAny(backoff, _woken.Task, end);
        bool hasFailed = _failed.Task.IsCompleted;
        if (hasFailed) _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _woken = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _failures = hasFailed ? _failures + 1 : 0;
        return hasFailed;
    }

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;
}
