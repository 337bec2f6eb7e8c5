using Chronik.Broker;

namespace Chronik.WebConsole;

/// <summary>
/// The oldest open transaction that this node coordinates, for the metrics. A coordinator may hang, so no caller waits for it. Each call
/// starts the measurement for the next call. Thread-safe.
/// </summary>
internal sealed class OldestTransaction(ChronikNode node, TimeProvider time)
{
    private readonly Lock _lock = new();
    private Task<long> _measuring = Task.FromResult(0L);
    private long _ageSeconds;

    /// <summary>0 if none is open.</summary>
    public long AgeSeconds()
    {
        lock (_lock)
        {
            if (!_measuring.IsCompleted) return _ageSeconds;
            if (_measuring.IsCompletedSuccessfully) _ageSeconds = _measuring.Result;
            _measuring = Task.Run(MeasureAsync);
            return _ageSeconds;
        }
    }

    private async Task<long> MeasureAsync()
    {
        HoldingTransaction[] open = await HoldReports.OpenAsync(node, producers: []).ConfigureAwait(false);
        long nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        return Math.Max(0, nowMs - (open.Min(one => one.StartedMs) ?? nowMs)) / 1000;
    }
}
