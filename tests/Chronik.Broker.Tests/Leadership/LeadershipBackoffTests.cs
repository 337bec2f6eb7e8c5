using Chronik.Broker.Leadership;
using Chronik.Model;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Chronik.Broker.Tests;

public sealed class LeadershipBackoffTests
{
    private static readonly NodeId Node = new(1);

    private readonly FakeTimeProvider _clock = new();
    private readonly LeadershipBackoff _steadiness;

    public LeadershipBackoffTests() => _steadiness = new LeadershipBackoff(_clock, TimeSpan.FromSeconds(10), TimeSpan.FromMinutes(10));

    [Fact]
    public void A_node_is_steady_after_running_for_a_while()
    {
        Assert.False(_steadiness.IsSteady(Node));
        _steadiness.OnLivenessChanged(Node, isAlive: true);
        Assert.Equal(10, SecondsUntilSteady());
        _steadiness.OnLivenessChanged(Node, isAlive: false);
        Assert.False(_steadiness.IsSteady(Node));
        _clock.Advance(TimeSpan.FromSeconds(1_000));
        Assert.False(_steadiness.IsSteady(Node));
        _steadiness.OnLivenessChanged(Node, isAlive: true);
        Assert.Equal(10, SecondsUntilSteady());
    }

    [Fact]
    public void A_node_that_fails_repeatedly_must_run_longer_each_time()
    {
        _steadiness.OnLivenessChanged(Node, isAlive: true);
        int[] waits = [10, 20, 40, 80, 160, 320, 600, 600, 600];
        foreach (int wait in waits)
        {
            _steadiness.OnLivenessChanged(Node, isAlive: false);
            _steadiness.OnLivenessChanged(Node, isAlive: true);
            Assert.Equal(wait, SecondsUntilSteady());
        }

        // Ten minutes as a leader without a loss clear the record.
        _clock.Advance(TimeSpan.FromMinutes(10));
        _steadiness.OnLivenessChanged(Node, isAlive: false);
        _steadiness.OnLivenessChanged(Node, isAlive: true);
        Assert.Equal(10, SecondsUntilSteady());
    }

    private int SecondsUntilSteady()
    {
        for (int seconds = 0; seconds < 10_000; seconds++)
        {
            if (_steadiness.IsSteady(Node)) return seconds;
            _clock.Advance(TimeSpan.FromSeconds(1));
        }

        return int.MaxValue;
    }
}
