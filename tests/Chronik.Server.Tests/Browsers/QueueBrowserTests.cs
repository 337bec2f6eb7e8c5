using Chronik.Server.Tests.Api;
using Chronik.Server.Tests.Page;

namespace Chronik.Server.Tests.Browsers;

/// <summary>Waiting records and dead letters in the console.</summary>
[Collection(nameof(BrowserCollection))]
public sealed class QueueBrowserTests(ConsoleBroker broker, Browser browser) : QueueSteps(broker)
{
    [ChromiumFact(needsAxe: true)]
    [Trait("Tier", "2")]
    public async Task The_console_cancels_and_sends_back()
    {
        await ScheduleAsync("calls");
        await PrepareAsync("parcels", copies: true);
        await RejectAsync("parcels");
        await using Tab tab = await browser.OpenAsync(Broker.Host.HttpAddress, "#/topics/calls-later");
        await tab.ClickAsync("Waiting");
        await tab.ShowsAsync("2 records to deliver", "soon");
        Assert.Empty(await tab.FindingsAsync());
        await tab.ClickAsync("Cancel 1@0");
        await tab.ClickAsync("Do not deliver");
        await tab.ShowsAsync("1 record to deliver");

        await tab.GoAsync("#/topics/dlq.parcels");
        await tab.ClickAsync("Dead letters");
        await tab.ShowsAsync("parcels-1@0", "Offset rejected", "broken");
        Assert.Empty(await tab.FindingsAsync());
        await tab.ClickAsync("Send back 0@0");
        await tab.ShowsAsync("Send 1 record back to parcels", "Only the groups that have failed");
        await tab.ClickAsync("For all groups");
        await tab.ShowsAsync("Every group", "--all-groups");
        await tab.ClickAsync("Send");
        await tab.ShowsAsync("Sent back");
        Assert.Equal("0 broken\nbroken\n|", await RunAsync("consume parcels"));
    }
}
