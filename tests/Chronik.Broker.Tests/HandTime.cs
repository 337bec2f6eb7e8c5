
namespace Chronik.Broker.Tests;

/// <summary>A clock that the test sets.</summary>
internal sealed class HandTime : TimeProvider
{
    private static readonly TimeSpan LongestStep = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();
    private readonly List<HandTimer> _timers = [];
    private long _now = TimeSpan.TicksPerDay;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Volatile.Read(ref _now);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        HandTimer timer = new(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>
    /// Advances the time, and fires each due timer once, even if several of its periods have passed. Otherwise calls would pile up.
    /// </summary>
    public void Advance(TimeSpan time)
    {
        List<HandTimer> due;
        lock (_lock)
        {
            _now += time.Ticks;
            due = _timers.FindAll(timer => timer.DueAt <= _now);
            foreach (HandTimer timer in due) timer.Plan(timer.Period);
        }

        foreach (HandTimer timer in due) timer.Fire();
    }

    /// <summary>
    /// Advances the time at real speed until a condition is true. On a busy machine, time waits: before each step, all other threads get a
    /// turn.
    /// </summary>
    public Task RunUntilAsync(Func<bool> condition)
    {
        long last = System.GetTimestamp();
        return Eventually.TrueAsync(() =>
        {
            if (condition()) return true;
            long now = System.GetTimestamp();
            TimeSpan passed = System.GetElapsedTime(last, now);
            last = now;
            Advance(passed < LongestStep ? passed : LongestStep);
            return false;
        });
    }

    private sealed class HandTimer(HandTime time, Action fire) : ITimer
    {
        private bool _isDisposed;

        public long DueAt { get; private set; }

        public TimeSpan Period { get; private set; }

        public void Fire() => fire();

        /// <summary>Sets when the timer is due, or never. Call it with the clock's lock.</summary>
        public void Plan(TimeSpan dueTime)
        {
            time._timers.Remove(this);
            if (dueTime == Timeout.InfiniteTimeSpan || _isDisposed) return;
            DueAt = time._now + dueTime.Ticks;
            time._timers.Add(this);
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (time._lock)
            {
                Period = period;
                Plan(dueTime);
                return !_isDisposed;
            }
        }

        public void Dispose()
        {
            lock (time._lock)
            {
                _isDisposed = true;
                time._timers.Remove(this);
            }
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
