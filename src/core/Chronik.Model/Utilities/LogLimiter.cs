namespace Chronik;

/// <summary>Allows one line of a log for each subject in an interval. Thread-safe.</summary>
/// <param name="linesMax">For all subjects together, in an interval. Clients can invent any number of subjects.</param>
internal sealed class LogLimiter(TimeProvider time, TimeSpan interval, int linesMax = 1_000)
{
    private readonly Lock _lock = new();
    private readonly Queue<(object? Subject, long At)> _lines = [];
    private readonly HashSet<object?> _subjects = [];
    private long _omitted;

    /// <summary>Whether a subject's repeated lines count as omitted. Otherwise only those beyond the most lines do.</summary>
    public bool CountsRepeats { get; init; }

    /// <summary>Allows the first line only after the interval, so that quick work logs nothing.</summary>
    public static LogLimiter ForProgress(TimeProvider time, TimeSpan interval)
    {
        LogLimiter limiter = new(time, interval);
        limiter.Allows();
        return limiter;
    }

    public bool Allows(object? subject = null) => Allows(subject, out _);

    /// <param name="omitted">How many lines were omitted since the last one that was allowed.</param>
    public bool Allows(object? subject, out long omitted)
    {
        lock (_lock)
        {
            long now = time.GetTimestamp();
            while (_lines.Count > 0 && time.GetElapsedTime(_lines.Peek().At, now) >= interval) _subjects.Remove(_lines.Dequeue().Subject);
            omitted = _omitted;
            if (_lines.Count < linesMax && _subjects.Add(subject))
            {
                _lines.Enqueue((subject, now));
                _omitted = 0;
                return true;
            }

            if (CountsRepeats || !_subjects.Contains(subject)) _omitted++;
            return false;
        }
    }
}
