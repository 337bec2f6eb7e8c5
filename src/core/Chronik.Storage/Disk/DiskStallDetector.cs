namespace Chronik.Storage;

/// <summary>
/// Reports a disk that does not finish a write. Such a write is no error, but every partition of the node waits for it. The timer runs only
/// while the node writes. Thread-safe.
/// </summary>
/// <param name="timeout">Time after which a write is reported.</param>
/// <param name="changed">Called once with the reason, and with null when that write has ended.</param>
internal sealed class DiskStallDetector(TimeSpan timeout, Action<string?> changed) : IDisposable
{
    private readonly Lock _lock = new();
    private Timer? _timer;
    private long _writingSince; // 0 while no write is running.
    private bool _isScheduled;
    private bool _isReported;

    /// <summary>How long the present write has taken so far; zero without one.</summary>
    public TimeSpan CurrentWriteTime
    {
        get
        {
            lock (_lock) return _writingSince == 0 ? TimeSpan.Zero : TimeSpan.FromMilliseconds(Environment.TickCount64 - _writingSince);
        }
    }

    public void Begin()
    {
        lock (_lock)
        {
            _writingSince = Environment.TickCount64;
            if (!_isScheduled) ScheduleCheck(timeout);
        }
    }

    /// <summary>Call this after a failed write, too.</summary>
    public void End()
    {
        lock (_lock)
        {
            _writingSince = 0;
            if (!_isReported) return;
            _isReported = false;
            changed(null);
        }
    }

    public void Dispose() => _timer?.Dispose();

    private void ScheduleCheck(TimeSpan time)
    {
        _isScheduled = true;
        _timer ??= new Timer(_ => Check());
        _timer.Change(time, Timeout.InfiniteTimeSpan);
    }

    private void Check()
    {
        lock (_lock)
        {
            _isScheduled = false;
            if (_writingSince == 0 || _isReported) return;
            TimeSpan left = timeout - TimeSpan.FromMilliseconds(Environment.TickCount64 - _writingSince);
            if (left > TimeSpan.Zero)
            {
                ScheduleCheck(left);
                return;
            }

            _isReported = true;
            changed($"the disk has not finished a write within {timeout.TotalSeconds} s");
        }
    }
}
