namespace Chronik.Security;

/// <summary>
/// Limits the partitions that a client creates and deletes, and its bytes: a full bucket allows a burst, and the next request has to wait
/// until the bucket is no longer overdrawn. Not thread-safe.
/// </summary>
/// <remarks>A token stands for one partition or byte. The limit is the number of tokens that are added each second.</remarks>
/// <param name="seconds">How many seconds of the limit the bucket holds.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TokenBucket(int seconds = 11)
{
    private double? _tokens; // Null: full.
    private long _refilledAtMs;
    private double _fullAtMs;

    /// <summary>How long the client has to wait until the bucket holds an amount, or is full; 0 when the client need not wait.</summary>
    public long DelayMs(double limit, long nowMs, double amount = 0)
    {
        Refill(limit, nowMs);
        if (_tokens is not { } tokens) return 0;
        double missing = Math.Min(amount, limit * seconds) - tokens;
        return missing > 0 ? (long)Math.Ceiling(Math.Min(missing / limit * 1000, int.MaxValue)) : 0;
    }

    /// <summary>Takes an amount, even if the bucket is overdrawn then.</summary>
    public void Take(double amount, double limit, long nowMs)
    {
        Refill(limit, nowMs);
        _tokens = (_tokens ?? limit * seconds) - amount;
        double secondsUntilFull = seconds - _tokens.Value / limit;
        _fullAtMs = nowMs + 1000 * secondsUntilFull;
    }

    /// <summary>Whether the bucket is full again, so that it is as good as new.</summary>
    public bool IsIdle(long nowMs) => nowMs >= _fullAtMs;

    private void Refill(double limit, long nowMs)
    {
        if (_tokens is { } tokens)
        {
            tokens += limit * (nowMs - _refilledAtMs) / 1000;
            _tokens = tokens >= limit * seconds ? null : tokens;
        }

        _refilledAtMs = nowMs;
    }
}
