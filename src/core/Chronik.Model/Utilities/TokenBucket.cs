namespace Chronik;

/// <summary>
/// Limits a rate: a full bucket allows a burst, and the next caller has to wait until the bucket is no longer overdrawn. The buckets of
/// .NET cannot be overdrawn, so they never admit a message that is larger than the bucket. Not thread-safe.
/// </summary>
/// <remarks>The limit is the number of tokens that are added each second. <see cref="RateLimit"/> adds a clock and a lock.</remarks>
/// <param name="seconds">How many seconds of the limit the bucket holds.</param>
internal sealed class TokenBucket(double seconds)
{
    private double? _tokens; // Null: full.
    private double _refilledAtMs;
    private double _fullAtMs;

    /// <summary>How long to wait until the bucket holds an amount, or is full.</summary>
    public long DelayMs(double limit, double nowMs, double amount = 0)
    {
        Refill(limit, nowMs);
        if (_tokens is not { } tokens) return 0;
        double missing = Math.Min(amount, limit * seconds) - tokens;
        return missing > 0 ? (long)Math.Ceiling(Math.Min(missing / limit * 1000, int.MaxValue)) : 0;
    }

    /// <summary>Takes an amount, even if the bucket is overdrawn then.</summary>
    public void Take(double amount, double limit, double nowMs)
    {
        Refill(limit, nowMs);
        _tokens = (_tokens ?? limit * seconds) - amount;
        double secondsUntilFull = seconds - _tokens.Value / limit;
        _fullAtMs = nowMs + 1000 * secondsUntilFull;
    }

    /// <summary>Whether the bucket is full again, so that it is as good as new.</summary>
    public bool IsIdle(double nowMs) => nowMs >= _fullAtMs;

    private void Refill(double limit, double nowMs)
    {
        if (_tokens is { } tokens)
        {
            tokens += limit * (nowMs - _refilledAtMs) / 1000;
            _tokens = tokens >= limit * seconds ? null : tokens;
        }

        _refilledAtMs = nowMs;
    }
}
