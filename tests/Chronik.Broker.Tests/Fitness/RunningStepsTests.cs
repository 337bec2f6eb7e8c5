using Chronik.Broker.Fitness;
using Xunit;

namespace Chronik.Broker.Tests.Fitness;

public sealed class RunningStepsTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly RunningSteps _steps = new();

    [Fact]
    public void An_actor_that_is_always_busy_does_not_wait()
    {
        Actor busy = new("busy");
        for (int i = 0; i < 5; i++)
        {
            using RunningSteps.Step step = _steps.Begin(busy);
            Assert.Equal(default, _steps.FindLongest(Second));
        }
    }

    [Fact]
    public void A_long_step_that_advances_does_not_wait()
    {
        using RunningSteps.Step step = _steps.Begin(new Actor("large request"));
        for (int i = 0; i < 5; i++)
        {
            step.Advance();
            Assert.Equal(default, _steps.FindLongest(Second));
        }
    }

    [Fact]
    public void The_step_that_has_lasted_longest_is_named_until_it_ends()
    {
        using (_steps.Begin(new Actor("first")))
        {
            _steps.FindLongest(Second);
            using RunningSteps.Step later = _steps.Begin(new Actor("second"));
            _steps.FindLongest(Second);
            Assert.Equal(new WorkWait("first", 2 * Second), _steps.FindLongest(Second));
        }

        Assert.Equal(default, _steps.FindLongest(Second));
    }

    [Fact]
    public void More_blocked_steps_than_slots_are_no_error()
    {
        for (int i = 0; i < 10_000; i++) _steps.Begin(new Actor("blocked"));
        _steps.Begin(new Actor("one more")).Dispose();
        _steps.FindLongest(Second);
        Assert.Equal(new WorkWait("blocked", Second), _steps.FindLongest(Second));
    }

    private sealed record Actor(string Work) : IWatchedActor;
}
