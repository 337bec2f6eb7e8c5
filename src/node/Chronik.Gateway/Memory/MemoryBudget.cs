using System.Numerics;

namespace Chronik.Gateway.Memory;

/// <summary>Memory that all connections share. A <see cref="MemoryLease"/> holds a part, or waits for one. Thread-safe.</summary>
/// <remarks>
/// The shared part goes to the smallest waiter first, and each lease leaves room for smaller ones. So a flood of large requests does not
/// delay a heartbeat.
/// <para>
/// Leases grow in steps, so they could wait for each other forever, and a large one could starve. The reserve prevents both: when no waiter
/// fits, the oldest gets the reserve, and then grows without waiting. Only one lease has the reserve at a time.
/// </para>
/// </remarks>
/// <param name="limit">In bytes, with the reserve.</param>
/// <param name="reserve">The part of the limit that is kept for the largest lease.</param>
internal sealed class MemoryBudget(long limit, long reserve)
{
    // A lease leaves this multiple of its size free, but at most an eighth of the shared part.
    private const int HeadroomFactor = 16;

    private readonly Lock _lock = new();
    private readonly SortedSet<Waiter> _byAge = new(Comparer<Waiter>.Create((a, b) => a.Arrival.CompareTo(b.Arrival)));
    private readonly SortedSet<Waiter> _bySize =
        new(Comparer<Waiter>.Create((a, b) => (SizeClassOf(a.Bytes), a.Arrival).CompareTo((SizeClassOf(b.Bytes), b.Arrival))));

    private long _arrivals;
    private long _sharedInUse;
    private MemoryLease? _reserveHolder;

    public long Limit => limit;

    public long InUse
    {
        get
        {
            lock (_lock) return _sharedInUse + (_reserveHolder?.Bytes ?? 0);
        }
    }

    public bool HasWaiters
    {
        get
        {
            lock (_lock) return _byAge.Count > 0;
        }
    }

    private long Shared => limit - reserve;

    /// <summary>A lease without memory.</summary>
    public MemoryLease NewLease() => new(this);

    public bool IsReserve(MemoryLease lease)
    {
        lock (_lock) return _reserveHolder == lease;
    }

    public bool TryGrow(MemoryLease lease, long bytes)
    {
        lock (_lock)
        {
            if (lease.IsDisposed) return false;
            if (bytes <= lease.Bytes) return true;
            bool isItsTurn = _bySize.Count == 0 || SizeClassOf(bytes) < SizeClassOf(_bySize.Min!.Bytes);
            if (_reserveHolder != lease && !(isItsTurn && Fits(bytes, held: lease.Bytes))) return false;
            Change(lease, bytes);
            return true;
        }
    }

    public bool TryOverdraw(MemoryLease lease, long bytes)
    {
        lock (_lock)
        {
            if (lease.IsDisposed || _sharedInUse - lease.Bytes + bytes > Shared + (Shared / 2)) return false;
            Change(lease, bytes);
            return true;
        }
    }

    public Task<bool> GrowAsync(MemoryLease lease, long bytes)
    {
        lock (_lock)
        {
            if (TryGrow(lease, bytes) || lease.IsDisposed) return Task.FromResult(!lease.IsDisposed);
            Model.Invariant.Require(lease.Waiter is null);
            Waiter waiter = new(lease, bytes, _arrivals++);
            lease.Waiter = waiter;
            _byAge.Add(waiter);
            _bySize.Add(waiter);
            GrantWaiters();
            return waiter.Granted.Task;
        }
    }

    public void Resize(MemoryLease lease, long bytes)
    {
        lock (_lock)
        {
            if (lease.IsDisposed) return;
            Change(lease, bytes);
            GrantWaiters();
        }
    }

    public void CancelWait(MemoryLease lease)
    {
        lock (_lock)
        {
            if (lease.Waiter is not { } waiter) return;
            EndWait(waiter, isGranted: false);
            GrantWaiters();
        }
    }

    public void Return(MemoryLease lease)
    {
        lock (_lock)
        {
            if (lease.Waiter is { } waiter) EndWait(waiter, isGranted: false);
            Change(lease, 0);
            lease.IsDisposed = true;
            if (_reserveHolder == lease) _reserveHolder = null;
            GrantWaiters();
        }
    }

    private static int SizeClassOf(long bytes) => BitOperations.Log2((ulong)bytes);

    private bool Fits(long bytes, long held) => _sharedInUse - held + bytes + Math.Min(HeadroomFactor * bytes, Shared / 8) <= Shared;

    private void Change(MemoryLease lease, long bytes)
    {
        if (_reserveHolder != lease) _sharedInUse += bytes - lease.Bytes;
        lease.Bytes = bytes;
    }

    private void GrantWaiters()
    {
        while (_byAge.Count > 0)
        {
            Waiter next = _bySize.Min!;
            if (!Fits(next.Bytes, held: next.Lease.Bytes))
            {
                if (!TryFreeReserve()) return;
                next = _byAge.Min!;
                Change(next.Lease, 0);
                _reserveHolder = next.Lease;
            }

            Change(next.Lease, next.Bytes);
            EndWait(next, isGranted: true);
        }
    }

    // A small lease may last long, as that of a member during a rebalance. It moves to the shared part as soon as it fits there.
    private bool TryFreeReserve()
    {
        if (_reserveHolder is not { } holder) return true;
        if (!Fits(holder.Bytes, held: 0)) return false;
        _reserveHolder = null;
        _sharedInUse += holder.Bytes;
        return true;
    }

    private void EndWait(Waiter waiter, bool isGranted)
    {
        _byAge.Remove(waiter);
        _bySize.Remove(waiter);
        waiter.Lease.Waiter = null;
        waiter.Granted.SetResult(isGranted);
    }

    internal sealed record Waiter(MemoryLease Lease, long Bytes, long Arrival)
    {
        public TaskCompletionSource<bool> Granted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
