using Chronik.Client;

namespace Chronik.Admin;

/// <summary>Counts the bytes that the lanes of an import fetch, and holds them to a rate. Thread-safe.</summary>
/// <param name="limit">Bytes in a second; null for no limit.</param>
internal sealed class CopyRate(long? limit)
{
    private readonly Lock _lock = new();
    private Deadline _paidAt; // When the limit will have allowed all bytes so far.

    public long? Limit => limit;

    public long Bytes { get; private set; }

    /// <summary>Returns how long the lane must pause.</summary>
    public TimeSpan Count(int bytes)
    {
        lock (_lock)
        {
            Bytes += bytes;
            if (limit is not { } perSecond || bytes == 0) return TimeSpan.Zero;
            _paidAt = Deadline.In(_paidAt.Left + TimeSpan.FromSeconds((double)bytes / perSecond));
            return _paidAt.Left;
        }
    }
}
