using System.Buffers;
using System.Text;
using Chronik.WebConsole;

namespace Chronik.Server.Tests.Metrics;

public sealed class GroupSeriesTests
{
    [Fact]
    public void Lags_beyond_the_limit_are_only_counted_and_unknown_values_have_no_series()
    {
        string[] lines = Write(Enumerable.Range(0, GroupSeries.PairsMax + 3).Select(i => new GroupLag($"g{i}", "t", 7, null, 2500)));
        Assert.Equal((2 * GroupSeries.PairsMax) + 2, lines.Length);
        Assert.Contains("""chronik_group_stalled_seconds{group="g0",topic="t"} 2""", lines);
        Assert.Contains("""chronik_group_lags_omitted{reason="limit"} 3""", lines);
    }

    [Fact]
    public void Any_name_of_a_group_gives_one_short_line_of_its_own()
    {
        string[] names = ["a\"} 1\\", "a\nb", "a\0b", new('x', 30_000), new('x', 30_001)];
        string[] lines = Write(names.Select(name => new GroupLag(name, "t", 1, null, null)))[..^2];
        Assert.Equal("""chronik_group_lag_records{group="a\"} 1\\",topic="t"} 1""", lines[0]);
        Assert.All(lines[1..], line => Assert.Matches("""^\w+\{group="(a\?b|x{200})~[0-9a-f]{16}",topic="t"} 1$""", line));
        Assert.Equal(names.Length, lines.Distinct().Count());
    }

    private static string[] Write(IEnumerable<GroupLag> lags)
    {
        ArrayBufferWriter<byte> text = new();
        GroupSeries.Write(text, lags, (_, _) => true);
        return [.. Encoding.UTF8.GetString(text.WrittenSpan).Split('\n').Where(line => line is not ("" or ['#', ..]))];
    }
}
