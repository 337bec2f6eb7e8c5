using System.Diagnostics.Metrics;
using Chronik.Model;
using Chronik.Storage.Testing;

namespace Chronik.Storage.Tests;

/// <summary>The pauses of the WAL's own thread.</summary>
public sealed class WalThrottleTests
{
    [Fact]
    public async Task While_a_checkpoint_hangs_the_WAL_pauses_and_says_why()
    {
        using ManualResetEventSlim mayCheckpoint = new();
        HookedDisk disk = new(new MemoryDisk());
        disk.Opening = path =>
        {
            if (path.EndsWith(CheckpointFile.TemporarySuffix, StringComparison.Ordinal)) mayCheckpoint.Wait(Eventually.Timeout);
        };
        BufferPool pool = new();
        using NodeStorage storage = Make.Open(disk, Make.Small() with { OwnThreads = true }, pool);
        TaskCompletionSource<string> warning = new(TaskCreationOptions.RunContinuationsAsynchronously);
        storage.Wal.Throttle.Throttled += reason => warning.TrySetResult(reason);
        storage.Wal.Throttle.RecordCheckpoints(1, TimeSpan.FromSeconds(1));
        storage.Checkpoint(Make.GroupA, new Checkpoint(LogIndex.Zero, Term.Zero, default, default, default, default), null);

        GroupWriter writer = new(storage, pool, Make.GroupA);
        for (int i = 0; i < 50; i++) writer.Append(1, new byte[10_000]);

        Assert.Contains("chronik.storage.wal-max-bytes", await warning.Task.WaitAsync(Eventually.Timeout), StringComparison.Ordinal);
        Assert.True(PausedSeconds(storage) > 0);
        mayCheckpoint.Set();
        await Eventually.TrueAsync(() => storage.Wal.QueueBytes == 0);
    }

    [Theory]
    [InlineData(1L << 62)]
    [InlineData(long.MaxValue)]
    public void A_huge_setting_means_no_bound(long maxBytes)
    {
        using NodeStorage storage = Make.Open(new MemoryDisk(), Make.Small() with { WalMaxBytes = maxBytes });
        Assert.Equal(long.MaxValue, storage.Wal.Throttle.BoundBytes);
    }

    private static double PausedSeconds(NodeStorage storage)
    {
        double seconds = 0;
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (storage.Meters.Owns(instrument) && instrument.Name == "chronik.wal.throttle.time")
                listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<double>((_, value, _, _) => seconds = value);
        listener.Start();
        listener.RecordObservableInstruments();
        return seconds;
    }
}
