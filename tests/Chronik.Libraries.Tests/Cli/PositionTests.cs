using System.Globalization;
using Chronik.Admin;
using Chronik.Client;

namespace Chronik.Cli.Tests;

/// <summary>Positions in a topic, as people write them.</summary>
public sealed class PositionTests(BrokerFixture chronik) : IClassFixture<BrokerFixture>
{
    private static readonly DateTimeOffset Wanted = new(2026, 12, 20, 8, 10, 0, TimeSpan.Zero);

    [Theory]
    [InlineData("2026-12-20T08:10:00Z")]
    [InlineData("2026-12-20T08:10:00.000000000Z")]
    [InlineData("2026-12-20 08:10Z")]
    [InlineData("2026-12-20T13:40:00+05:30")]
    [InlineData("2026-12-20T13:40:00.000+0530")]
    [InlineData("2026-12-20T03:10-05")]
    public void A_time_has_a_zone(string text) =>
        Assert.Equal(Wanted.ToUnixTimeMilliseconds(), Position.Parse(text, DateTimeOffset.Now).Time);

    [Theory]
    [InlineData("2026-12-20T08:10", 8, 10)]
    [InlineData("2026-12-20 08:10:00", 8, 10)]
    [InlineData("2026-12-20", 0, 0)]
    public void Without_a_zone_a_time_is_local(string text, int hour, int minute) => Assert.Equal(
        new DateTimeOffset(new DateTime(2026, 12, 20, hour, minute, 0, DateTimeKind.Local)).ToUnixTimeMilliseconds(),
        Position.Parse(text, DateTimeOffset.Now).Time);

    [Theory]
    [InlineData("12.11.2026")]
    [InlineData("12.11.2026 00:00")]
    [InlineData("5.12.")]
    [InlineData("1.12")]
    [InlineData("2026/11/12")]
    [InlineData("11/12/2026")]
    [InlineData("12 Nov 2026")]
    [InlineData("2026-12")]
    [InlineData("2026-13-01")]
    [InlineData("Friday")]
    [InlineData("")]
    public void Other_date_formats_are_refused(string text) => Assert.Contains(
        "such as 2026-12-24T18:00", Assert.Throws<ClientException>(() => Position.Parse(text, DateTimeOffset.Now)).Message,
        StringComparison.Ordinal);

    [Fact]
    public async Task An_offset_that_no_partition_has_reached_is_refused()
    {
        await chronik.OutputAsync("topic create reached -p 2");
        await chronik.OutputAsync("produce reached -p 1", "tea\nmilk\n");
        await chronik.OutputAsync("consume reached -g readers");
        Assert.Equal(string.Empty, await chronik.OutputAsync("consume reached -o 2"));
        foreach (string command in (string[])["consume reached -o", "consume reached -g others -o", "group reset readers --execute --to"])
        {
            Answer answer = await chronik.RunAsync($"{command} 3");
            Assert.Equal(new Answer(1, "", "chronik: reached has no offset 3: it ends at 2.\n"), answer);
            foreach (long time in (long[])[Wanted.ToUnixTimeSeconds(), Wanted.ToUnixTimeMilliseconds()])
            {
                answer = await chronik.RunAsync($"{command} {time}");
                Assert.EndsWith(" If it is a time, write 2026-12-20T08:10:00.000Z\n", answer.Errors, StringComparison.Ordinal);
            }
        }
    }

    [Fact]
    public async Task A_group_is_moved_to_a_time_that_is_shown_with_its_zone()
    {
        string now = DateTimeOffset.UtcNow.ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture);
        await chronik.OutputAsync("topic create timely -p 1 -c retention.ms=-1");
        await chronik.OutputAsync("produce timely --json", $"{{\"timestamp\":1,\"value\":1}}{{\"timestamp\":\"{now}\",\"value\":2}}");
        await chronik.OutputAsync("consume timely -g watch");
        Answer shown = await chronik.RunAsync($"group reset watch --to {now}");
        Assert.Equal("timely\t0\t2\t1\n", shown.Output);
        Assert.Matches(@"^These are the first records since \d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}[+-]\d\d:\d\d\.\n", shown.Errors);

        // Programs get the same text on every machine; people get local time.
        Assert.Equal($"{now}\t2\n", await chronik.OutputAsync("consume timely -o 1 --timestamps"));
        string read = await chronik.OutputAsync("consume timely -o 1 --timestamps", isPerson: true);
        Assert.Equal(Parse(now), Parse(read.Split('\t')[0]));
        Assert.DoesNotContain("Z", read, StringComparison.Ordinal);

        static DateTimeOffset Parse(string time) => DateTimeOffset.Parse(time, CultureInfo.InvariantCulture);
    }
}
