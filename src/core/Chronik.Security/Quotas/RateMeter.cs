namespace Chronik.Security;

/// <summary>
/// The rate of something over the last seconds, as Kafka measures it: sums over windows of a second or more. A window is dropped when its
/// last amount has left the measured time. Not thread-safe.
/// </summary>
/// <param name="samples">How many windows are kept; Kafka keeps 11.</param>
/// <param name="windowMs">The shortest window.</param>
internal sealed class RateMeter(int samples = 11, long windowMs = 1000)
{
    private readonly List<Window> _windows = []; // The oldest first.

    /// <summary>Counts an amount; a negative one takes back what was counted just before.</summary>
    public void Record(double amount, long nowMs)
    {
        if (_windows.Count == 0 || nowMs - _windows[^1].StartMs >= windowMs) _windows.Add(new Window(nowMs, nowMs, 0));
        Window last = _windows[^1];
        _windows[^1] = last with { LastMs = nowMs, Sum = last.Sum + amount };
        DropOld(nowMs);
    }

    /// <summary>The amount per second.</summary>
    public double Rate(long nowMs)
    {
        DropOld(nowMs);
        double total = 0;
        foreach (Window window in _windows) total += window.Sum;
        return 1000 * total / MeasuredMs(nowMs);
    }

    /// <summary>How long the client has to pause so that its rate sinks to the limit; 0 when it is not above it.</summary>
    public long DelayMs(double limit, long nowMs)
    {
        double rate = Rate(nowMs);

        // Solves rate * measured / (measured + delay) = limit for the delay.
        return rate > limit ? (long)Math.Round(Math.Min((rate - limit) / limit * MeasuredMs(nowMs), int.MaxValue)) : 0;
    }

    /// <summary>Whether nothing is left of what was counted, so that the meter is as good as new.</summary>
    public bool IsIdle(long nowMs)
    {
        DropOld(nowMs);
        return _windows.Count == 0;
    }

    /// <summary>
    /// The time since the oldest window began, padded with whole windows until it spans at least <c>samples - 1</c> of them. Without the
    /// padding, the first request would have an infinite rate.
    /// </summary>
    private double MeasuredMs(long nowMs)
    {
        long elapsed = _windows.Count == 0 ? 0 : nowMs - _windows[0].StartMs;
        long missingWindows = Math.Max(0, samples - 1 - elapsed / windowMs);
        return elapsed + missingWindows * windowMs;
    }

    private void DropOld(long nowMs)
    {
        int old = 0;
        while (old < _windows.Count && nowMs - _windows[old].LastMs >= samples * windowMs) old++;
        if (old > 0) _windows.RemoveRange(0, old);
    }

    private readonly record struct Window(long StartMs, long LastMs, double Sum);
}
