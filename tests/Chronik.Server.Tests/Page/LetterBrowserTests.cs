using System.Net;
using System.Text.Json;
using Chronik.Clients;
using Chronik.Server.Tests.Api;

namespace Chronik.Server.Tests.Page;

/// <summary>Working off dead letters in the console. The letters are those of a subscription.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class LetterBrowserTests(ConsoleBroker broker)
{
    [Fact]
    public async Task The_list_finds_old_letters_and_a_change_leaves_out_later_ones()
    {
        const string Path = "topics/bills-failed/dead-letters";
        await broker.CreateAsync("bills-failed", 2);
        await broker.WriteAsync("bills-failed", Enumerable.Range(0, 50).Select(i => Letter("bills", i, i < 3 ? "old" : "new", $"x{i}x")));
        Assert.Equal("49 48 more", await OffsetsAsync("limit=2"));
        Assert.Equal("2 1 0", await OffsetsAsync("limit=3&group=old"));
        Assert.Equal("7", await OffsetsAsync("limit=2&filter=x7x"));
        await broker.Api.RefusedAsync(HttpStatusCode.BadRequest, "POST", $"{Path}/dismiss?ends=all", new { });
        await broker.Api.CallAsync("POST", $"{Path}/dismiss?group=new&ends=49,0", new { });
        Assert.Equal("49 2 1 0", await OffsetsAsync("limit=4"));
        Assert.Equal("49 48 more", await OffsetsAsync("limit=2&handled=true"));

        async Task<string> OffsetsAsync(string query)
        {
            JsonElement list = await broker.Api.GetAsync($"{Path}?{query}");
            string more = list.At("hasMore").GetBoolean() ? " more" : "";
            return string.Join(' ', list.Items("rows").Select(row => row.At("letter.offset"))) + more;
        }
    }

    [ChromiumFact(needsAxe: true)]
    [Trait("Tier", "2")]
    public async Task The_console_searches_dismisses_and_sends_the_letters_of_a_group()
    {
        await broker.CreateAsync("crates");
        await broker.CreateAsync("crates-failed");
        await broker.WriteAsync(
            "crates-failed", Letter("crates", 5, "packers", "tea"), Letter("crates", 6, "loaders", "rye"),
            Letter("crates", 7, "packers", "oat"), Letter("no-crates", 8, "packers", "fig"));
        await using Tab tab = await broker.Browser.OpenAsync(broker.Host.HttpAddress, "#/topics/crates-failed");
        await tab.ClickAsync("Show as dead letters");
        await tab.ShowsAsync("4 open letters", "crates-0@6", "IOException: no rye");
        Assert.Empty(await tab.FindingsAsync());

        await tab.Field("Search the letters").FillAsync("oat");
        await RowsAsync(1);
        await tab.ClickAsync("Dismiss 0@2");
        await tab.ClickAsync("Dismiss");
        await tab.ShowsAsync("3 open letters", "No letter matches");
        await tab.Field("Search the letters").FillAsync("");
        await RowsAsync(3);

        await tab.Field("Group").SelectOptionAsync("packers (2)");
        await RowsAsync(2);
        await tab.ClickAsync("Send all back");
        await tab.ShowsAsync("Send 1 record back to crates");
        await tab.ClickAsync("Send");
        await tab.ShowsAsync("1 open letter of packers", "The letter 0@3 cannot be sent back");

        await tab.Page.GetByLabel("Handled letters, too").ClickAsync();
        await RowsAsync(3);
        Assert.Empty(await tab.FindingsAsync());
        await tab.ClickAsync("Send again 0@2");
        await tab.ClickAsync("Send");
        await tab.ShowsAsync("Sent back");
        Assert.Equal(["oat", "tea"], (await broker.Api.SearchAsync("crates")).Records.Select(record => record.Text("value.text")).Order());

        Task RowsAsync(int count) => Eventually.TrueAsync(async () => await tab.Page.Locator("tbody tr").CountAsync() == count);
    }

    private static NewRecord Letter(string topic, int offset, string group, string value) => ConsoleBroker.Record(
        key: null, value, timestamp: null, ("chronik.topic", topic), ("chronik.partition", "0"), ("chronik.offset", $"{offset}"),
        ("chronik.group", group), ("chronik.error", $"IOException: no {value}"));
}
