using System.Diagnostics.Metrics;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>The metrics of scheduled records and dead letters, for the partitions that a node leads. Thread-safe.</summary>
internal sealed class DeliveryMeters
{
    private readonly CounterSeries _delivered;
    private readonly CounterSeries _written;
    private readonly Histogram<double> _lateness;
    private long _scheduled;
    private long _letters;
    private long _blocked;

    public DeliveryMeters(Meter meter)
    {
        _delivered = CounterFamily.Single(meter, "chronik.schedule.delivered", "{record}", "Scheduled records that reached their target.");
        _written = CounterFamily.Single(meter, "chronik.dead.letters.written", "{record}", "Dead letters that reached their topic.");
        _lateness = meter.CreateDurationHistogram(
            "chronik.schedule.lateness", "Seconds from the due time of a batch's first record until its delivery begins.");
        meter.CreateObservableGauge(
            "chronik.schedule.waiting", () => Volatile.Read(ref _scheduled), "{record}",
            "Scheduled records that wait in partitions that this node leads.");
        meter.CreateObservableGauge(
            "chronik.dead.letters.waiting", () => Volatile.Read(ref _letters), "{record}",
            "Failed records of share groups whose letter is not written yet.");
        meter.CreateObservableGauge(
            "chronik.deliveries.blocked", () => Volatile.Read(ref _blocked), "{partition}",
            "Partitions that cannot pass on their scheduled records, or the dead letters of a group. The log and the console say why.");
    }

    public bool HasBlocked => Volatile.Read(ref _blocked) > 0;

    public void Delivered(bool areLetters, int records) => (areLetters ? _written : _delivered).Add(records);

    public void DeliveredLate(TimeSpan time) => _lateness.Record(time.TotalSeconds);

    public void BacklogChanged(DeliveryBacklog before, DeliveryBacklog after)
    {
        Interlocked.Add(ref _scheduled, after.Scheduled - before.Scheduled);
        Interlocked.Add(ref _letters, after.Letters - before.Letters);
        Interlocked.Add(ref _blocked, after.Blocked - before.Blocked);
    }
}
