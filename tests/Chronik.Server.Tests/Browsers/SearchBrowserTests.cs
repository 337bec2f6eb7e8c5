using Chronik.Server.Tests.Api;
using Microsoft.Playwright;
using static Chronik.Server.Tests.Api.ConsoleBroker;

namespace Chronik.Server.Tests.Browsers;

/// <summary>The results of a search in a browser.</summary>
[Collection(nameof(BrowserCollection))]
[Trait("Tier", "2")]
public sealed class SearchBrowserTests(ConsoleBroker broker, Browser browser)
{
    [ChromiumFact(needsAxe: true)]
    public async Task A_misspelt_search_is_corrected_gets_a_column_and_is_exported()
    {
        await broker.CreateAsync("corrected");
        await broker.WriteAsync("corrected", Record("o-1", """{"customer":{"id":4700},"ref":9007199254740993}"""), Record("o-2", "{}"));
        await using Tab tab = await browser.OpenAsync(broker.Host.HttpAddress, "#/topics/corrected?filter=custmer.id%3D4700");
        await tab.ShowsAsync("No record has a field custmer.id; did you mean customer.id?");
        List<string> findings = [.. await tab.FindingsAsync()];
        await tab.ClickAsync("Search for that");
        await tab.ShowsAsync("1 record found");
        await tab.ClickAsync("Columns");
        await tab.Field("ref").CheckAsync();
        findings.AddRange(await tab.FindingsAsync());
        await tab.ClickAsync("Show");
        await HasAsync("td.column", "4700 9007199254740993");
        await HasAsync("td mark", "4700 4700");
        Assert.EndsWith("columns=ref", tab.Page.Url, StringComparison.Ordinal);
        findings.AddRange(await tab.FindingsAsync());
        await tab.Page.Locator("td.time a").ClickAsync();
        await HasAsync("dialog mark", "4700");
        await tab.ClickAsync("Close");

        await tab.ClickAsync("Export");
        findings.AddRange(await tab.FindingsAsync());
        IDownload download = await tab.Page.RunAndWaitForDownloadAsync(() => tab.ClickAsync("Download"));
        Assert.Equal("corrected.csv", download.SuggestedFilename);
        Assert.Contains(",4700,\"'9007199254740993\",", await File.ReadAllTextAsync(await download.PathAsync()), StringComparison.Ordinal);
        for (int i = 0; i < 4; i++) await broker.WriteAsync("corrected", Record(null, new string('y', 600_000)));
        await tab.ClickAsync("Export");
        download = await tab.Page.RunAndWaitForDownloadAsync(() => tab.ClickAsync("Download"));
        Assert.Equal("corrected-incomplete.csv", download.SuggestedFilename);
        await tab.ShowsAsync("is incomplete. The export has ended at the limit");
        Assert.True(findings.Count == 0, string.Join('\n', findings));

        Task HasAsync(string places, string texts) => tab.UntilAsync(
            "([places, texts]) => [...document.querySelectorAll(places)].map(one => one.textContent).join(' ') === texts", places, texts);
    }
}
