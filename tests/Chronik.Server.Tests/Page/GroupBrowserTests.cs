using Chronik.Server.Tests.Api;
using static Chronik.Server.Tests.Api.ConsoleBroker;

namespace Chronik.Server.Tests.Page;

/// <summary>The condition of a group in a browser, and its deletion.</summary>
[Collection(nameof(ConsoleBroker))]
[Trait("Tier", "2")]
public sealed class GroupBrowserTests(ConsoleBroker broker)
{
    [ChromiumFact(needsAxe: true)]
    public async Task A_stopped_group_shows_how_far_it_is_behind_and_is_deleted_in_two_steps()
    {
        await broker.CreateAsync("invoices");
        await broker.WriteAsync("invoices", Record("k", "v", DateTimeOffset.UtcNow.AddHours(-2).ToUnixTimeMilliseconds()));
        await broker.CommitAsync("retired", "invoices", 0);
        await using Tab tab = await broker.Browser.OpenAsync(broker.Host.HttpAddress, "#/groups?filter=retired");
        await tab.ShowsAsync("stopped", "2 h", "No consumer is running, and invoices-0 has 1 record waiting.");
        Assert.Empty(await tab.FindingsAsync());
        await tab.ClickAsync("retired");
        await tab.ShowsAsync("Time behind", "stopped", "2 h");
        await tab.ClickAsync("Delete group");
        await tab.ShowsAsync("chronik group delete retired");
        Assert.Empty(await tab.FindingsAsync());
        Assert.True(await tab.Page.Locator("dialog [type=submit]").IsDisabledAsync());
        await tab.Field("Type the name").FillAsync("retired");
        await tab.ClickAsync("Delete");
        await tab.ShowsAsync("The group retired is deleted.");
        Assert.Equal("0", (await broker.Api.GetAsync("groups?topic=invoices")).Text("total"));
    }
}
