namespace Chronik.Storage;

/// <summary>
/// Reports a disk that does not finish a write. Such a write is no error, but every partition of the node waits for it. The timer runs only
/// while the node writes. Thread-safe.
/// </summary>
/// <param name="patience">Time after which a write is reported.</param>
/// <param name="changed">Called once with the reason, and with null when that write has ended.</param>
internal sealed class StallWatch(TimeSpan patience, Action<string?> changed) : IDisposable
{
    private readonly Lock _lock = new();
    private Timer? _timer;
    private long _writingSince; // 0 while no write is running.
    private bool _isTimed;
    private bool _isSaid;

    /// <summary>How long the present write has taken so far; zero without one.</summary>
    public TimeSpan Running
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
            if (!_isTimed) LookIn(patience);
        }
    }

    /// <summary>Call this after a failed write, too.</summary>
    public void End()
    {
        lock (_lock)
        {
            _writingSince = 0;
            if (!_isSaid) return;
            _isSaid = false;
            changed(null);
        }
    }

    public void Dispose() => _timer?.Dispose();

    private void LookIn(TimeSpan time)
    {
        _isTimed = true;
        _timer ??= new Timer(_ => Look());
        _timer.Change(time, Timeout.InfiniteTimeSpan);
    }

    private void Look()
    {
        lock (_lock)
        {
            _isTimed = false;
            if (_writingSince == 0 || _isSaid) return;
            TimeSpan left = patience - TimeSpan.FromMilliseconds(Environment.TickCount64 - _writingSince);
            if (left > TimeSpan.Zero)
            {
                LookIn(left);
                return;
            }

            _isSaid = true;
            changed($"the disk has not finished a write within {patience.TotalSeconds} s");
        }
    }
}
