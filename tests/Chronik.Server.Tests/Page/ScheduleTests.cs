using System.Net;
using Chronik.Server.Tests.Api;

namespace Chronik.Server.Tests.Page;

/// <summary>Searches schedules with the console's API.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class ScheduleTests(ConsoleBroker broker)
{
    [Fact]
    public async Task A_search_goes_beyond_the_first_page_and_says_how_far()
    {
        await broker.CreateAsync("dues");
        await broker.CreateAsync("dues-later", 1, ("schedule.target", "dues"), ("schedule.delay.ms", "3600000"));
        await broker.WriteAsync("dues-later", Enumerable.Range(1, 450).Select(number => ConsoleBroker.Record(null, $"{{\"n\":{number}}}")));
        await broker.Api.UntilAsync("topics/dues-later/waiting", list => list.Texts("total", "isIncomplete") == "450 False");
        Assert.Equal("450 439 -", await SearchAsync("n%3D440"));
        Assert.Equal("302 300 301", await SearchAsync("n>300&limit=2"));
        await broker.Api.RefusedAsync(HttpStatusCode.BadRequest, "GET", "topics/dues-later/waiting?filter=(n>1");

        Assert.Contains("no schedule.target", await RefusalAsync("dues", "1h"));
        Assert.Contains("from now", await RefusalAsync("dues-later", "10"));

        async Task<string> SearchAsync(string query) => (await broker.Api.GetAsync($"topics/dues-later/waiting?filter={query}"))
            .Texts("searched", "rows.0.record.offset", "rows.1.record.offset");

        Task<string> RefusalAsync(string topic, string time) =>
            broker.Api.RefusedAsync(HttpStatusCode.BadRequest, "POST", $"topics/{topic}/records?deliver-at={time}", new { value = "v" });
    }
}
