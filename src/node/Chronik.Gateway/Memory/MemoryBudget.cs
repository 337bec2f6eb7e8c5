namespace Chronik.Gateway.Memory;

/// <summary>Request memory that one request holds.</summary>
/// <param name="IsReserve">True for the reserve, which only one request can hold.</param>
internal readonly record struct MemoryLease(long Bytes, bool IsReserve);

/// <summary>The memory that all requests of the node share. Requests wait for room in order of arrival. Thread-safe.</summary>
/// <remarks>
/// Requests take memory in steps, as their bytes arrive. So requests that are half there could wait for each other forever. To prevent
/// that, a reserve is large enough for one whole request: when no waiting request fits, the first one gets the reserve.
/// Invariants: 0 &lt;= InUse &lt;= Limit; at most one lease is the reserve.
/// </remarks>
/// <param name="limit">In bytes, with the reserve.</param>
/// <param name="reserve">The part of the limit that is kept for one whole request.</param>
internal sealed class MemoryBudget(long limit, long reserve)
{
    private readonly Lock _lock = new();
    private readonly LinkedList<Waiter> _waiters = new();
    private long _inUse;
    private long _reserveInUse;

    public long Limit => limit;

    public long InUse
    {
        get
        {
            lock (_lock) return _inUse + _reserveInUse;
        }
    }

    /// <summary>True while requests wait for memory.</summary>
    public bool HasWaiters
    {
        get
        {
            lock (_lock) return _waiters.Count > 0;
        }
    }

    /// <summary>Returns false when there is no room, or when other requests are waiting already.</summary>
    public bool TryTake(long bytes)
    {
        lock (_lock)
        {
            if (_waiters.Count > 0 || _inUse + bytes > limit - reserve) return false;
            _inUse += bytes;
            return true;
        }
    }

    /// <summary>Waits until there is room.</summary>
    /// <param name="bytes">The size of the next step.</param>
    /// <param name="whole">The size of the whole request, which is granted if the request gets the reserve.</param>
    /// <param name="cancellation">Ends the wait; then no memory was taken.</param>
    public async ValueTask<MemoryLease> TakeAsync(long bytes, long whole, CancellationToken cancellation)
    {
        if (TryTake(bytes)) return new MemoryLease(bytes, IsReserve: false);
        LinkedListNode<Waiter> node;
        lock (_lock)
        {
            node = _waiters.AddLast(new Waiter(bytes, whole));
            GrantWaitersThatFit();
        }

        using CancellationTokenRegistration registration = cancellation.Register(() => Abandon(node, cancellation));
        return await node.Value.Granted.Task.ConfigureAwait(false);
    }

    public void Return(MemoryLease lease)
    {
        lock (_lock)
        {
            if (lease.IsReserve) _reserveInUse -= lease.Bytes;
            else _inUse -= lease.Bytes;
            Model.Invariant.Require(_inUse >= 0 && _reserveInUse >= 0);
            GrantWaitersThatFit();
        }
    }

    private void GrantWaitersThatFit()
    {
        while (_waiters.First is { } first)
        {
            Waiter waiter = first.Value;
            MemoryLease lease;
            if (_inUse + waiter.Bytes <= limit - reserve)
            {
                lease = new MemoryLease(waiter.Bytes, IsReserve: false);
                _inUse += waiter.Bytes;
            }
            else if (_reserveInUse == 0)
            {
                lease = new MemoryLease(waiter.Whole, IsReserve: true);
                _reserveInUse = waiter.Whole;
            }
            else
            {
                return;
            }

            _waiters.RemoveFirst();
            waiter.Granted.TrySetResult(lease);
        }
    }

    private void Abandon(LinkedListNode<Waiter> node, CancellationToken cancellation)
    {
        lock (_lock)
        {
            // A waiter that has left the list was granted its memory.
            if (node.List is null) return;
            _waiters.Remove(node);
            GrantWaitersThatFit();
        }

        node.Value.Granted.TrySetCanceled(cancellation);
    }

    private sealed record Waiter(long Bytes, long Whole)
    {
        public TaskCompletionSource<MemoryLease> Granted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
