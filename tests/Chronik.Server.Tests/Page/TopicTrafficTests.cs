using Chronik.Model;
using Chronik.WebConsole;

namespace Chronik.Server.Tests.Page;

/// <summary>The traffic of a topic comes from the looks at it, and is unknown where they do not tell it.</summary>
public sealed class TopicTrafficTests
{
    private readonly TopicTraffic _traffic = new();
    private readonly TopicId _topic = new(Guid.NewGuid());

    [Fact]
    public void The_rate_follows_the_last_seconds()
    {
        Assert.Null(Look(0, 500, 500));
        Assert.Equal(100, Look(3, 700, 600));
        Assert.Equal(50, Look(6, 700, 600));
        Assert.Equal(0, Look(12, 700, 600));
    }

    [Fact]
    public void A_missing_leader_an_earlier_end_and_a_long_pause_give_no_rate()
    {
        Look(0, 500, 500);
        Assert.Null(Look(2, 900, null));
        Assert.Null(Look(3, 500, 490));
        Assert.Null(Look(3600, 9000, 9000));
        Assert.Equal(1, Look(3602, 9001, 9001));
    }

    private double? Look(int second, params long?[] ends) => _traffic.RecordsPerSecond(
        _topic, [.. ends.Select(end => end is null ? (LogFigures?)null : new LogFigures(0, end.Value, 0) { AtMs = second * 1000L })]);
}
