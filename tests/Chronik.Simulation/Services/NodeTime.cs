namespace Chronik.Simulation.Services;

/// <summary>A node's clocks, which may run wrong, and its timers.</summary>
internal sealed class NodeTime(Simulation sim, Node node) : TimeProvider
{
    public override long TimestampFrequency => 1_000_000;

    public override long GetTimestamp() => node.Now;

    public override DateTimeOffset GetUtcNow() => sim.Clocks.Of(node);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (period != Timeout.InfiniteTimeSpan) throw new NotSupportedException("A simulated timer fires once.");
        SingleTimer timer = new();
        node.Plan((long)dueTime.TotalMicroseconds, () =>
        {
            if (!timer.IsDisposed) callback(state);
        });
        return timer;
    }

    private sealed class SingleTimer : ITimer
    {
        public bool IsDisposed { get; private set; }

        public bool Change(TimeSpan dueTime, TimeSpan period) => throw new NotSupportedException("A simulated timer fires once.");

        public void Dispose() => IsDisposed = true;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
