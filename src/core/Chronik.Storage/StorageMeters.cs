using System.Diagnostics.Metrics;
using Chronik.Model;

namespace Chronik.Storage;

internal sealed class StorageMeters : IDisposable
{
    public const string MeterName = "Chronik.Storage";

    private readonly Meter _meter;
    private readonly CounterSeries _walBytes;
    private readonly CounterSeries _referencedBytes;
    private readonly CounterSeries _walAppends;
    private readonly CounterSeries _walWrites;
    private readonly Histogram<double> _walWriteTime;
    private readonly Histogram<double> _walSyncTime;
    private readonly Histogram<double> _checkpointTime;
    private long _throttledTicks;

    public StorageMeters(NodeMeters node)
    {
        _meter = node.Create(MeterName);
        _walBytes = CounterFamily.Single(
            _meter, "chronik.wal.bytes", "By", "Bytes written to the write-ahead log (WAL), padding included.");
        _referencedBytes = CounterFamily.Single(
            _meter, "chronik.wal.referenced", "By", "Bytes that were written only to their segments. The WAL has references to them.");
        _walAppends = CounterFamily.Single(_meter, "chronik.wal.appends", "{append}", "Appends written to the WAL.");
        _walWrites = CounterFamily.Single(
            _meter, "chronik.wal.writes", "{write}", "Writes to the WAL. One write holds all appends that waited for it.");
        _walWriteTime = _meter.CreateDurationHistogram(
            "chronik.wal.write.duration", "Seconds to encode and write the waiting appends to the WAL.");
        _walSyncTime = _meter.CreateDurationHistogram("chronik.wal.sync.duration", "Seconds that one sync (fsync) of the WAL took.");
        _checkpointTime = _meter.CreateDurationHistogram("chronik.checkpoint.duration", "Seconds to write one round of checkpoints.");
        _meter.CreateObservableCounter(
            "chronik.wal.throttle.time", () => TimeSpan.FromTicks(Volatile.Read(ref _throttledTicks)).TotalSeconds, "s",
            "Seconds for which the WAL has paused, because checkpoints were behind.");
    }

    public void RecordWrite(long bytes, long referenced, int appends, TimeSpan time)
    {
        _walBytes.Add(bytes);
        _referencedBytes.Add(referenced);
        _walAppends.Add(appends);
        _walWrites.Add();
        _walWriteTime.Record(time.TotalSeconds);
    }

    public void RecordSync(TimeSpan time)
    {
        _walSyncTime.Record(time.TotalSeconds);
        SyncTimes.Add(time);
    }

    public void RecordThrottle(TimeSpan pause) => Interlocked.Add(ref _throttledTicks, pause.Ticks);

    public void RecordCheckpoint(TimeSpan time) => _checkpointTime.Record(time.TotalSeconds);

    public DurationCounts SyncTimes { get; } = new();

    /// <summary>Reports how long the last start read the WAL. Call it once.</summary>
    public void RecordRecovery(TimeSpan time) => _meter.CreateObservableGauge(
        "chronik.wal.recovery.duration", () => time.TotalSeconds, "s", "Seconds that the last start took to read the WAL.");

    public void Observe(string name, string unit, string description, Func<long> value) =>
        _meter.CreateObservableGauge(name, value, unit, description);

    public void Dispose() => _meter.Dispose();
}
