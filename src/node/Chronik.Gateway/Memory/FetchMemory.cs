namespace Chronik.Gateway.Memory;

/// <summary>
/// The answer memory for the records of one Fetch or ShareFetch. A fetch asks before it reads or locks records. Without room, it answers
/// with the records that it has, or waits its turn if it has none. For one thread at a time.
/// </summary>
/// <param name="lease">Holds the memory of the request itself already.</param>
/// <param name="spareBytes">The part of the lease that is for records.</param>
internal sealed class FetchMemory(MemoryLease lease, int spareBytes = 0)
{
    /// <summary>A fetch waits this long for its turn, even beyond its client's wish: the next fetch would queue again at the end.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(5);

    private readonly long _requestBytes = lease.Bytes - spareBytes;
    private long _refusedBytes;

    /// <summary>Memory for the records that the response has so far.</summary>
    public long KeptBytes { get; set; }

    /// <summary>True from a refusal until <see cref="Retry"/>.</summary>
    public bool IsShort => _refusedBytes > 0;

    /// <summary>Reserves memory in addition to <see cref="KeptBytes"/>. Refuses everything after its first refusal.</summary>
    public bool TryReserve(long bytes)
    {
        if (IsShort) return false;
        long total = _requestBytes + KeptBytes + bytes;
        if (!lease.TryGrowTo(total)) _refusedBytes = total;
        return !IsShort;
    }

    /// <summary>Waits for the memory that was refused. False if the wait was cancelled.</summary>
    public Task<bool> WaitAsync() => lease.GrowToAsync(_refusedBytes);

    public void Retry() => _refusedBytes = 0;

    /// <summary>Returns the memory that no records use, and ends a wait for more.</summary>
    public void Trim()
    {
        lease.CancelWait();
        lease.Resize(_requestBytes + KeptBytes);
    }
}
