namespace Chronik.Broker.Fitness;

/// <summary>The longest of the times that were added in the present period and the one before it. Pure, and not thread-safe.</summary>
internal sealed class RecentMaximum(TimeSpan period, TimeProvider time)
{
    private long _periodBeganAt = time.GetTimestamp();
    private TimeSpan _present;
    private TimeSpan _previous;

    /// <returns>The maximum, including this time.</returns>
    public TimeSpan Add(TimeSpan value)
    {
        if (time.GetElapsedTime(_periodBeganAt) >= period)
        {
            _periodBeganAt = time.GetTimestamp();
            _previous = _present;
            _present = TimeSpan.Zero;
        }

        if (value > _present) _present = value;
        return _present > _previous ? _present : _previous;
    }

    /// <summary>Forgets how far the added times have exceeded a limit.</summary>
    public void LimitTo(TimeSpan limit)
    {
        if (_present > limit) _present = limit;
        if (_previous > limit) _previous = limit;
    }
}
