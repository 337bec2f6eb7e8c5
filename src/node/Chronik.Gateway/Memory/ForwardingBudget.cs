namespace Chronik.Gateway.Memory;

/// <summary>
/// Limits how much of the request memory forwarded requests may hold. They need request memory on the other node too, so two nodes that
/// forward to each other could wait for each other forever. The rest stays free for requests that this node answers itself.
/// Thread-safe; never blocks.
/// </summary>
/// <param name="limit">In bytes. A single request may hold more.</param>
internal sealed class ForwardingBudget(long limit)
{
    private readonly Lock _lock = new();
    private long _inUse;

    /// <summary>Returns false when there is no room.</summary>
    public bool TryTake(long bytes)
    {
        lock (_lock)
        {
            if (_inUse > 0 && _inUse + bytes > limit) return false;
            _inUse += bytes;
            return true;
        }
    }

    public void Return(long bytes)
    {
        lock (_lock) _inUse -= bytes;
    }
}
