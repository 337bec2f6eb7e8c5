namespace Chronik.Admin;

/// <summary>Counts the bytes that the lanes of an import fetch, and holds them to a rate. Thread-safe.</summary>
/// <param name="limit">Bytes in a second; null for no limit.</param>
internal sealed class CopyRate(long? limit)
{
    private readonly RateLimit _rate = new(limit ?? 0, TimeProvider.System);
    private long _bytes;

    public long? Limit => limit;

    public long Bytes => Interlocked.Read(ref _bytes);

    /// <summary>Returns how long the lane must pause.</summary>
    public TimeSpan Count(int bytes)
    {
        Interlocked.Add(ref _bytes, bytes);
        _rate.Charge(bytes);
        return bytes == 0 ? TimeSpan.Zero : _rate.TakeOrGetDelay(0);
    }
}
