using Microsoft.Extensions.Time.Testing;

namespace Chronik.Model.Tests;

public sealed class LogLimiterTests
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void Each_subject_has_its_own_interval()
    {
        LogLimiter limiter = new(_time, Interval);
        Assert.True(limiter.Allows(("a", 1)));
        _time.Advance(Interval / 2);
        Assert.Equal((false, true), (limiter.Allows(("a", 1)), limiter.Allows(("b", 1))));
        _time.Advance(Interval / 2);
        Assert.Equal((true, false), (limiter.Allows(("a", 1)), limiter.Allows(("b", 1))));
    }

    [Theory]
    [InlineData(false, 2)]
    [InlineData(true, 3)]
    public void The_next_line_learns_how_many_were_omitted(bool countsRepeats, int expected)
    {
        LogLimiter limiter = new(_time, Interval, linesMax: 2) { CountsRepeats = countsRepeats };
        Assert.Equal("ab", string.Concat("abacd".Where(subject => limiter.Allows(subject))));
        _time.Advance(Interval);
        Assert.Equal((true, expected), (limiter.Allows('c', out long omitted), omitted));
        Assert.Equal((true, 0), (limiter.Allows('d', out omitted), omitted));
    }

    [Fact]
    public void Progress_is_first_logged_after_the_interval()
    {
        LogLimiter limiter = LogLimiter.ForProgress(_time, Interval);
        Assert.False(limiter.Allows());
        _time.Advance(Interval);
        Assert.True(limiter.Allows());
    }
}
