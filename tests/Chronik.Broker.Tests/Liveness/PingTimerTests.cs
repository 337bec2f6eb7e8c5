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
    public async Task Rounds_are_left_out_while_the_thread_pool_is_stuck()
    {
        // Waiting and completed work items before each round: idle, busy, stuck, and busy again.
        (long, long)[] pool = [(0, 5), (0, 5), (0, 5), (0, 5), (9, 6), (9, 6), (9, 6), (9, 6), (9, 6), (9, 7)];
        int looks = 0;
        List<int> rounds = [];
        TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using PingTimer timer = new(Round, () => pool[Math.Min(looks++, pool.Length - 1)]);
        timer.Change(TimeSpan.Zero, TimeSpan.FromMilliseconds(1));
        await ended.Task.WaitAsync(Eventually.Timeout);
        Assert.Equal([1, 2, 3, 4, 5, 6, 7, 10], rounds);

        void Round()
        {
            if (looks <= pool.Length) rounds.Add(looks);
            if (looks >= pool.Length) ended.TrySetResult();
        }
    }
}
