namespace Chronik;

/// <summary>A <see cref="TokenBucket"/> for bytes that several threads share.</summary>
internal sealed class RateLimit(long bytesPerSecond, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly TokenBucket _bucket = new(seconds: 0.1);
    private readonly long _start = time.GetTimestamp();

    /// <summary>0 or less: no limit. Once there is a limit, it must stay above 0.</summary>
    public long BytesPerSecond { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = bytesPerSecond;

    private double NowMs => time.GetElapsedTime(_start).TotalMilliseconds;

    /// <summary>Takes bytes and returns zero, or takes none and returns how long to wait before the next try.</summary>
    public TimeSpan TakeOrGetDelay(int bytes)
    {
        lock (_lock)
        {
            long delayMs = _bucket.DelayMs(BytesPerSecond, NowMs);
            if (delayMs > 0) return TimeSpan.FromMilliseconds(delayMs + 1); // Timers may fire 1 ms early.
            Charge(bytes);
            return TimeSpan.Zero;
        }
    }

    /// <summary>Takes bytes that have been sent already. Later callers wait until they are made up for.</summary>
    public void Charge(int bytes)
    {
        if (BytesPerSecond <= 0) return;
        lock (_lock) _bucket.Take(bytes, BytesPerSecond, NowMs);
    }
}
