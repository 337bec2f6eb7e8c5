namespace Chronik.Gateway.Memory;

/// <summary>A part of a <see cref="MemoryBudget"/>. Sizes are the lease's total, in bytes. Thread-safe, with one wait at a time.</summary>
/// <remarks>Only the budget sets the properties, under its lock.</remarks>
internal sealed class MemoryLease(MemoryBudget budget) : IDisposable
{
    public long Bytes { get; set; }

    public MemoryBudget.Waiter? Waiter { get; set; }

    public bool IsDisposed { get; set; }

    public bool IsWaiting => Waiter is not null;

    /// <summary>True if the lease grows without waiting.</summary>
    public bool IsReserve => budget.IsReserve(this);

    /// <summary>False if there is no room, or if it is the turn of a waiter.</summary>
    public bool TryGrowTo(long bytes) => budget.TryGrow(this, bytes);

    /// <summary>Passes all waiters, and may take the shared part up to a half above its size.</summary>
    public bool TryOverdraw(long bytes) => budget.TryOverdraw(this, bytes);

    /// <summary>Waits for room. False if the wait was cancelled, or the lease was disposed.</summary>
    public Task<bool> GrowToAsync(long bytes) => budget.GrowAsync(this, bytes);

    public void CancelWait() => budget.CancelWait(this);

    /// <summary>Counts the memory that is really in use, even above the limit. Other leases then wait longer.</summary>
    public void Resize(long bytes) => budget.Resize(this, bytes);

    /// <summary>Idempotent.</summary>
    public void Dispose() => budget.Return(this);
}
