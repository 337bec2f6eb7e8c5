using System.Collections.Concurrent;
using Chronik.Broker.Liveness;
using Xunit;

namespace Chronik.Broker.Tests.Liveness;

public sealed class PingTimerTests
{
    [Theory]
    [InlineData(0, 100)]
    [InlineData(3, 97)] // The round was late.
    [InlineData(89, 11)]
    [InlineData(90, 110)]
    [InlineData(99, 101)] // The round was early.
    public void Rounds_begin_at_multiples_of_the_period(int nowMs, int waitMs)
    {
        TimeSpan wait = PingTimer.UntilNextRound(TimeSpan.FromMilliseconds(100), DateTime.UnixEpoch.AddMilliseconds(nowMs));
        Assert.Equal(TimeSpan.FromMilliseconds(waitMs), wait);
    }

    [Fact]
    public async Task Rounds_repeat_on_the_timers_own_thread()
    {
        ConcurrentQueue<string?> threads = new();
        using PingTimer timer = new(() => threads.Enqueue(Thread.CurrentThread.Name));
        timer.Change(TimeSpan.Zero, TimeSpan.FromMilliseconds(1));
        await Eventually.TrueAsync(() => threads.Count > 5);
        Assert.Equal(["chronik-pings"], threads.Distinct());
    }
}
