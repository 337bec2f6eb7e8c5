using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace Chronik.Broker;

/// <summary>
/// Akka's scheduler, on .NET's timers (akka.scheduler.implementation). These sleep until the next one is due, while Akka's own scheduler
/// wakes up 100 times a second. Actions run on the thread pool. Thread-safe.
/// </summary>
/// <remarks>
/// Actions that repeat in whole seconds move to the same moment of the second, so that an idle node wakes once for all of them. For that,
/// the first interval of such an action is up to half a second shorter or longer.
/// </remarks>
internal sealed class SystemTimerScheduler(Config scheduler, ILoggingAdapter log)
    : SchedulerBase(scheduler, log), IDateTimeOffsetNowTimeProvider, IDisposable
{
    private static readonly TimeSpan Longest = TimeSpan.FromDays(49); // The longest time that a timer supports.

    private readonly HashSet<Entry> _owed = []; // Lock this set to use it, or to set _isDisposed.
    private volatile bool _isDisposed;

    public override TimeSpan MonotonicClock => Stopwatch.GetElapsedTime(0);

    public override TimeSpan HighResMonotonicClock => Stopwatch.GetElapsedTime(0);

    protected override DateTimeOffset TimeNow => DateTimeOffset.UtcNow;

    /// <summary>
    /// Runs the waiting actions that are owed: those that run once, and that nobody can cancel. Akka ends a dispatcher's threads with such
    /// an action. Messages and all other actions are dropped, because their actors have stopped.
    /// </summary>
    public void Dispose()
    {
        Entry[] owed;
        lock (_owed)
        {
            _isDisposed = true;
            owed = [.. _owed];
        }

        foreach (Entry entry in owed) entry.Run();
    }

    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable? cancelable) =>
        Schedule(delay, Timeout.InfiniteTimeSpan, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender, ICancelable? cancelable) =>
        Schedule(initialDelay, interval, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable? cancelable) =>
        ScheduleAction(delay, action, cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable? cancelable) =>
        ScheduleAction(delay, action.Run, cancelable);

    protected override void InternalScheduleRepeatedly(TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable? cancelable) =>
        Schedule(initialDelay, interval, action, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable? cancelable) =>
        Schedule(initialDelay, interval, action.Run, cancelable);

    private void ScheduleAction(TimeSpan delay, Action action, ICancelable? cancelable)
    {
        lock (_owed) Schedule(delay, Timeout.InfiniteTimeSpan, action, cancelable, isOwed: cancelable is null);
    }

    private void Schedule(TimeSpan delay, TimeSpan interval, Action action, ICancelable? cancelable, bool isOwed = false)
    {
        if (_isDisposed) throw new SchedulerException("The scheduler has been shut down.");
        if (cancelable is { IsCancellationRequested: true }) return;
        Entry entry = new(this, action, interval) { IsOwed = isOwed };
        if (isOwed) _owed.Add(entry);
        entry.Start(delay, cancelable?.Token ?? default);
    }

    /// <summary>True for the first caller: the entry's timer, or <see cref="Dispose"/>.</summary>
    private bool TakeOwed(Entry entry)
    {
        lock (_owed) return _owed.Remove(entry);
    }

    private sealed class Entry
    {
        private readonly SystemTimerScheduler _scheduler;
        private readonly Action _action;
        private readonly TimeSpan _interval;
        private readonly Timer _timer; // The timer and this entry keep each other alive.
        private CancellationTokenRegistration _cancellation;

        public Entry(SystemTimerScheduler scheduler, Action action, TimeSpan interval)
        {
            _scheduler = scheduler;
            _action = action;
            _interval = interval;
            _timer = new Timer(static entry => ((Entry)entry!).Run(), this, Timeout.Infinite, Timeout.Infinite);
        }

        public bool IsOwed { get; init; }

        public void Start(TimeSpan delay, CancellationToken cancellation)
        {
            _cancellation = cancellation.UnsafeRegister(static entry => ((Entry)entry!)._timer.Dispose(), this);
            _timer.Change(RoundUp(delay), _interval == Timeout.InfiniteTimeSpan ? _interval : RoundUp(_interval));
        }

        public void Run()
        {
            if (_scheduler._isDisposed || _interval == Timeout.InfiniteTimeSpan)
            {
                _timer.Dispose();
                _cancellation.Unregister();
                if (IsOwed ? !_scheduler.TakeOwed(this) : _scheduler._isDisposed) return;
            }

            bool repeatsInWholeSeconds = _interval > TimeSpan.Zero && _interval < Longest && _interval.Ticks % TimeSpan.TicksPerSecond == 0;
            if (repeatsInWholeSeconds)
            {
                long pastNearestSecondMs = ((Environment.TickCount64 + 500) % 1000) - 500;
                _timer.Change(_interval - TimeSpan.FromMilliseconds(pastNearestSecondMs), _interval);
            }

            try
            {
                _action();
            }
            catch (Exception e)
            {
                _scheduler.Log.Error(e, "a scheduled action failed");
            }
        }

        /// <summary>Rounds up, because timers count whole milliseconds.</summary>
        private static TimeSpan RoundUp(TimeSpan time) =>
            time < Longest ? TimeSpan.FromMilliseconds(Math.Ceiling(time.TotalMilliseconds)) : Longest;
    }
}
