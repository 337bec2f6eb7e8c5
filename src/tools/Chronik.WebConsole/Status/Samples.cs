using Chronik.Broker;
using Chronik.Gateway;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.WebConsole;

/// <summary>Takes a sample of the node's work every 5 s, and keeps those of the last 15 minutes. Thread-safe.</summary>
internal sealed class Samples : IDisposable
{
    /// <summary>The number of samples: 15 minutes.</summary>
    public const int Count = 180;

    /// <summary>Seconds between two samples.</summary>
    public const int StepSeconds = 5;

    private readonly Lock _lock = new();
    private readonly Func<NodeCounters> _read;
    private readonly TimeProvider _time;
    private readonly Queue<double?>[] _rings = [.. Enumerable.Range(0, SampleSeries.Rings).Select(_ => new Queue<double?>(Count))];
    private readonly ITimer _timer;
    private NodeCounters _last;
    private long _lastAt;
    private long _lastUnixSeconds;

    public Samples(Func<NodeCounters> read, TimeProvider time)
    {
        _read = read;
        _time = time;
        _last = read();
        _lastAt = time.GetTimestamp();
        TimeSpan step = TimeSpan.FromSeconds(StepSeconds);
        _timer = time.CreateTimer(_ => Take(), null, step, step);
    }

    public SampleSeries Series
    {
        get
        {
            lock (_lock)
            {
                return SampleSeries.Of(_lastUnixSeconds, StepSeconds, [.. _rings.Select(ring => ring.ToArray())]);
            }
        }
    }

    public void Dispose() => _timer.Dispose();

    private void Take()
    {
        lock (_lock)
        {
            long now = _time.GetTimestamp();
            double seconds = _time.GetElapsedTime(_lastAt, now).TotalSeconds;
            if (seconds <= 0) return;
            NodeCounters counters = _read();

            // Each metric has a ring of values. The indexes follow the order of SampleSeries.All.
            Put(0, (counters.BytesIn - _last.BytesIn) / seconds);
            Put(1, (counters.BytesOut - _last.BytesOut) / seconds);
            Put(2, (counters.Records - _last.Records) / seconds);
            Put(3, (counters.Requests - _last.Requests) / seconds);
            Put(4, (counters.Errors - _last.Errors) / seconds);
            Put(5, counters.Elections - _last.Elections);
            Put(6, PercentileMs(_last.Commits, counters.Commits, 0.5));
            Put(7, PercentileMs(_last.Commits, counters.Commits, 0.99));
            Put(SampleSeries.ProduceTime, PercentileMs(_last.Produces, counters.Produces, 0.99));
            Put(9, PercentileMs(_last.Syncs, counters.Syncs, 0.99));
            _last = counters;
            _lastAt = now;
            _lastUnixSeconds = _time.GetUtcNow().ToUnixTimeSeconds();
        }
    }

    private void Put(int ring, double? value)
    {
        if (_rings[ring].Count == Count) _rings[ring].Dequeue();
        _rings[ring].Enqueue(value is { } number ? Math.Round(number, number < 100 ? 2 : 0) : null);
    }

    private static double? PercentileMs(long[] before, long[] after, double share) =>
        DurationCounts.Percentile(before, after, share)?.TotalMilliseconds;
}

/// <summary>The node's counters since its start.</summary>
internal readonly record struct NodeCounters(
    long BytesIn, long BytesOut, long Records, long Requests, long Errors, long Elections, long[] Commits, long[] Produces, long[] Syncs)
{
    public static NodeCounters Of(ChronikNode node, GatewayMetrics gateway, NodeStorage storage) => new(
        gateway.BytesReceived, gateway.BytesSent, node.Committed.Records, gateway.Requests, gateway.PartitionErrors, node.Elections,
        node.CommitTimes.Picture(), gateway.ProduceTimes.Picture(), storage.SyncTimes.Picture());
}
