namespace Chronik.Gateway.Network;

/// <summary>
/// Limits the unanswered requests of one connection. The reader enters before it reads a body, and waits while the limits are reached. The
/// connection actor leaves when an answer was sent.
/// </summary>
internal sealed class InFlightGate(int maxRequests, long maxBytes)
{
    private readonly Lock _lock = new();
    private TaskCompletionSource? _waiting;
    private int _requests;
    private long _bytes;

    /// <summary>True when no request is arriving or unanswered.</summary>
    public bool IsEmpty
    {
        get { lock (_lock) return _requests == 0; }
    }

    /// <summary>For the connection's reader only, which enters one request after the other.</summary>
    public ValueTask EnterAsync(int bytes)
    {
        Task change;
        lock (_lock)
        {
            if (HasRoomFor(bytes))
            {
                _requests++;
                _bytes += bytes;
                return ValueTask.CompletedTask;
            }

            _waiting = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            change = _waiting.Task; // Leave sets _waiting to null.
        }

        return WaitAsync(change, bytes);
    }

    /// <summary>Call once for each request that entered, answered or not.</summary>
    public void Leave(int bytes)
    {
        TaskCompletionSource? waiting;
        lock (_lock)
        {
            _requests--;
            _bytes -= bytes;
            waiting = _waiting;
            _waiting = null;
        }

        waiting?.TrySetResult();
    }

    // A single request may exceed the limit.
    private bool HasRoomFor(int bytes) => _requests == 0 || (_requests < maxRequests && _bytes + bytes <= maxBytes);

    private async ValueTask WaitAsync(Task change, int bytes)
    {
        await change.ConfigureAwait(false);
        await EnterAsync(bytes).ConfigureAwait(false);
    }
}
