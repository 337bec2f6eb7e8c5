using Microsoft.Extensions.Time.Testing;

namespace Chronik.Storage.Tests;

public sealed class DiskSaturationTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly DiskSaturation _disk;

    public DiskSaturationTests() => _disk = new DiskSaturation(_time);

    [Theory]
    [InlineData(25, 0.2, true)]
    [InlineData(5, 0.1, false)] // The processors are busy.
    [InlineData(25, 10, false)] // Each sync is slow, so a second one would cost much.
    public void A_disk_is_saturated_if_writes_wait_far_longer_than_a_sync_takes(double waitMs, double syncMs, bool isSaturated)
    {
        Write(seconds: 2, waitMs, syncMs);
        Assert.Equal(isSaturated, _disk.IsSaturated);
    }

    [Fact]
    public void Single_stalls_are_no_saturation()
    {
        for (int stall = 0; stall < 5; stall++)
        {
            Write(seconds: 1, waitMs: 1000);
            Assert.False(_disk.IsSaturated);
            Write(seconds: 1, waitMs: 1);
        }
    }

    [Theory]
    [InlineData(25, true)]
    [InlineData(1, false)]
    public void After_20_seconds_one_period_without_early_syncs_decides_again(double waitMs, bool isSaturated)
    {
        Write(seconds: 21, waitMs: 25);
        Assert.True(_disk.IsSaturated);
        Write(seconds: 0.5, waitMs: 25);
        Assert.False(_disk.TryTakeEarlySync());
        Write(seconds: 0.5, waitMs);
        Assert.Equal(isSaturated, _disk.IsSaturated);
    }

    [Fact]
    public void A_period_that_ends_after_a_rest_is_not_slow()
    {
        Write(seconds: 1.4, waitMs: 25);
        _time.Advance(TimeSpan.FromHours(1));
        Write(seconds: 0.001, waitMs: 1);
        Assert.False(_disk.IsSaturated);
    }

    [Fact]
    public void Waiting_for_checkpoints_is_no_saturation()
    {
        for (int period = 0; period < 5; period++)
        {
            _disk.OnThrottled();
            Write(seconds: 0.5, waitMs: 25);
        }

        Assert.False(_disk.IsSaturated);
    }

    [Fact]
    public void Early_syncs_are_limited_to_500_a_second()
    {
        Write(seconds: 2, waitMs: 25);
        for (int half = 0; half < 2; half++)
        {
            Assert.Equal(250, Enumerable.Range(0, 1000).Count(_ => _disk.TryTakeEarlySync()));
            Write(seconds: 0.5, waitMs: 25);
        }
    }

    /// <summary>One write after the other. Each waits so long, including its sync.</summary>
    private void Write(double seconds, double waitMs, double syncMs = 0.2)
    {
        for (long began = _time.GetTimestamp(); _time.GetElapsedTime(began).TotalSeconds < seconds;)
        {
            WalWrite write = new() { QueuedAt = _time.GetTimestamp() };
            _time.Advance(TimeSpan.FromMilliseconds(waitMs - syncMs));
            _disk.OnSyncStarted();
            _time.Advance(TimeSpan.FromMilliseconds(syncMs));
            _disk.OnSyncEnded();
            _disk.RecordRound([write]);
        }
    }
}
