using System.Diagnostics;

namespace Chronik.Broker.Liveness;

/// <summary>
/// A repeating timer on a thread of its own. .NET's timers wake three threads for each round, which was a third of an idle node's work.
/// Thread-safe.
/// </summary>
/// <param name="round">Runs on the timer's thread.</param>
internal sealed class PingTimer(Action round) : ITimer
{
    private readonly object _gate = new();
    private TimeSpan _period = Timeout.InfiniteTimeSpan;
    private TimeSpan _roundAt = TimeSpan.MaxValue;
    private Thread? _thread;
    private bool _isDisposed;

    private static TimeSpan Now => Stopwatch.GetElapsedTime(0);

    /// <param name="dueTime">Ignored: the first round comes at the next multiple of the period.</param>
    public bool Change(TimeSpan dueTime, TimeSpan period)
    {
        lock (_gate)
        {
            _period = period;
            PlanRound();
            Monitor.Pulse(_gate);
            if (_isDisposed) return false;
            if (_thread is not null) return true;
            _thread = new Thread(Run) { Name = "chronik-pings", IsBackground = true };
            _thread.Start();
            return true;
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            Monitor.Pulse(_gate);
        }
    }

    public ValueTask DisposeAsync()
    {
        Dispose();
        return default;
    }

    /// <summary>
    /// Rounds begin at multiples of the period on the wall clock. So the pings of all peers arrive together, and wake a node less often.
    /// A round that is at most a tenth of a period early counts as on time. The wait is at most 1.1 periods, even if the clock jumps.
    /// </summary>
    internal static TimeSpan UntilNextRound(TimeSpan period, DateTime now)
    {
        TimeSpan early = period / 10;
        return period + early - TimeSpan.FromTicks((now + early).Ticks % period.Ticks);
    }

    private void PlanRound() =>
        _roundAt = _period == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : Now + UntilNextRound(_period, DateTime.UtcNow);

    private void Run()
    {
        while (AwaitRound()) round();
    }

    /// <summary>False when the timer is disposed.</summary>
    private bool AwaitRound()
    {
        lock (_gate)
        {
            while (!_isDisposed)
            {
                double waitMs = (_roundAt - Now).TotalMilliseconds;
                if (waitMs <= 0)
                {
                    PlanRound();
                    return true;
                }

                Monitor.Wait(_gate, (int)Math.Min(int.MaxValue, waitMs + 1));
            }

            return false;
        }
    }
}
