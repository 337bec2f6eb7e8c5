using Chronik.Server.Tests.Api;
using static Chronik.Server.Tests.Page.KeyTests;

namespace Chronik.Server.Tests.Browsers;

/// <summary>Reads by key in the console.</summary>
[Collection(nameof(BrowserCollection))]
public sealed class KeyBrowserTests(ConsoleBroker broker, Browser browser)
{
    [ChromiumFact(needsAxe: true)]
    [Trait("Tier", "2")]
    public async Task A_key_is_looked_up_with_its_history()
    {
        await FillAsync(broker, "shelf");
        await using Tab tab = await browser.OpenAsync(broker.Host.HttpAddress, "#/topics/shelf/keys");
        await tab.Page.Locator("input[name=id]").FillAsync("tea/green");
        await tab.ClickAsync("Look up");
        await tab.ShowsAsync("third");
        await tab.Page.GetByText("History").ClickAsync();
        await tab.ShowsAsync("first", "second", "third");
        Assert.Empty(await tab.FindingsAsync());
    }
}
