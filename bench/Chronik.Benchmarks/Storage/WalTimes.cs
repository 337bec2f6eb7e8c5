using System.Diagnostics.Metrics;

namespace Chronik.Benchmarks;

/// <summary>Adds up the storage's metrics.</summary>
internal sealed class WalTimes
{
    private readonly MeterListener _listener = new();

    public WalTimes()
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Name == "Chronik.Storage") listener.EnableMeasurementEvents(instrument);
        };
        _listener.SetMeasurementEventCallback<double>((instrument, value, _, _) =>
        {
            if (instrument.Name == "chronik.wal.write.duration")
            {
                WriteSeconds += value;
                Writes++;
            }
            else if (instrument.Name == "chronik.wal.sync.duration")
            {
                SyncSeconds += value;
                Syncs++;
            }
        });
        _listener.Start();
    }

    public double WriteSeconds { get; private set; }

    public double SyncSeconds { get; private set; }

    public long Writes { get; private set; }

    public long Syncs { get; private set; }

    public void Reset()
    {
        WriteSeconds = 0;
        SyncSeconds = 0;
        Writes = 0;
        Syncs = 0;
    }
}
