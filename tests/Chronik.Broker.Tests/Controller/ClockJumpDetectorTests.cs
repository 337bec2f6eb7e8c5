using Chronik.Broker.Controller;
using Xunit;

namespace Chronik.Broker.Tests;

public sealed class ClockJumpDetectorTests
{
    [Fact]
    public void A_changed_clock_is_noticed_once()
    {
        WallTime time = new();
        ClockJumpDetector watch = new(time);
        time.Pass(TimeSpan.FromHours(1));
        Assert.Null(watch.DetectJump());
        time.Wall += TimeSpan.FromMinutes(5);
        Assert.Equal(TimeSpan.FromMinutes(5), watch.DetectJump());
        Assert.Null(watch.DetectJump());
        time.Wall -= TimeSpan.FromSeconds(2);
        Assert.Equal(TimeSpan.FromSeconds(-2), watch.DetectJump());
        time.Wall += TimeSpan.FromMilliseconds(900);
        Assert.Null(watch.DetectJump());
    }

    /// <summary>A clock that runs, and a wall clock that can be set.</summary>
    private sealed class WallTime : TimeProvider
    {
        private TimeSpan _passed;

        public DateTimeOffset Wall { get; set; } = DateTimeOffset.UnixEpoch;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public void Pass(TimeSpan time)
        {
            _passed += time;
            Wall += time;
        }

        public override long GetTimestamp() => _passed.Ticks;

        public override DateTimeOffset GetUtcNow() => Wall;
    }
}
