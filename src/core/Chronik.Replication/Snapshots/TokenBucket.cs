namespace Chronik.Replication;

/// <summary>
/// Limits the bytes per second. Unless the balance of bytes is negative, a caller may take as many as it needs, so a single message may be
/// larger than the bucket. Later callers wait until the balance has grown back to 0. Thread-safe.
/// </summary>
internal sealed class TokenBucket(long bytesPerSecond, TimeProvider time)
{
    private const double BurstSeconds = 0.1; // Bytes that are not used within this time expire.

    private readonly Lock _lock = new();
    private double _balance = bytesPerSecond * BurstSeconds;
    private long _filledAt = time.GetTimestamp();
    private long _rate = bytesPerSecond;

    /// <summary>0 or less: no limit.</summary>
    public long BytesPerSecond
    {
        get => Volatile.Read(ref _rate);
        set => Volatile.Write(ref _rate, value);
    }

    /// <summary>Takes bytes and returns zero, or takes none and returns how long to wait before the next try.</summary>
    public TimeSpan TakeOrGetDelay(int bytes)
    {
        lock (_lock)
        {
            TimeSpan wait = Fill();
            if (wait == TimeSpan.Zero) _balance -= bytes;
            return wait;
        }
    }

    /// <summary>Takes bytes that have been sent already. Later callers wait until they are made up for.</summary>
    public void Charge(int bytes)
    {
        lock (_lock) _balance -= bytes;
    }

    /// <summary>Adds the bytes that have become available. Returns how long to wait until bytes may be taken.</summary>
    private TimeSpan Fill()
    {
        long rate = BytesPerSecond;
        long now = time.GetTimestamp();
        double gathered = time.GetElapsedTime(_filledAt, now).TotalSeconds * rate;
        _filledAt = now;
        _balance = rate <= 0 ? 0 : Math.Min(_balance + gathered, rate * BurstSeconds);
        // The time until the balance is 0 again. Timers count whole milliseconds, so it is rounded up, with 1 ms to spare.
        return _balance >= 0 ? TimeSpan.Zero : TimeSpan.FromMilliseconds(Math.Ceiling(-_balance / rate * 1_000) + 1);
    }
}
