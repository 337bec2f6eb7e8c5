using Chronik.Server.Tests.Api;
using static Chronik.Server.Tests.Page.LetterTests;

namespace Chronik.Server.Tests.Browsers;

/// <summary>Working off dead letters in the console. The letters are those of a subscription.</summary>
[Collection(nameof(BrowserCollection))]
public sealed class LetterBrowserTests(ConsoleBroker broker, Browser browser)
{
    [ChromiumFact(needsAxe: true)]
    [Trait("Tier", "2")]
    public async Task The_console_searches_dismisses_and_sends_the_letters_of_a_group()
    {
        await broker.CreateAsync("crates");
        await broker.CreateAsync("crates-failed");
        await broker.WriteAsync(
            "crates-failed", Letter("crates", 5, "packers", "tea"), Letter("crates", 6, "loaders", "rye"),
            Letter("crates", 7, "packers", "oat"), Letter("no-crates", 8, "packers", "fig"));
        await using Tab tab = await browser.OpenAsync(broker.Host.HttpAddress, "#/topics/crates-failed");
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
        await broker.CommitAsync("stackers", "crates", 0);
        await tab.ClickAsync("Send again 0@2");
        await tab.ShowsAsync("so you must choose", "stackers", "For all groups");
        Assert.Empty(await tab.FindingsAsync());
        await tab.ClickAsync("Only for the failed group");
        await tab.ShowsAsync("readers in other groups skip", "--only-failed-group");
        await tab.ClickAsync("Send");
        await tab.ShowsAsync("Sent back");
        Assert.Equal(["oat", "tea"], (await broker.Api.SearchAsync("crates")).Records.Select(record => record.Text("value.text")).Order());

        Task RowsAsync(int count) => Eventually.TrueAsync(async () => await tab.Page.Locator("tbody tr").CountAsync() == count);
    }
}
