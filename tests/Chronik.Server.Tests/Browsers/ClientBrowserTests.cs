using Chronik.Gateway.Tests;
using Chronik.Server.Tests.Api;
using Chronik.Server.Tests.Traffic;

namespace Chronik.Server.Tests.Browsers;

/// <summary>Finds a busy client and its partition in the console.</summary>
[Collection(nameof(BrowserCollection))]
public sealed class ClientBrowserTests(ConsoleBroker broker, Browser browser)
{
    [ChromiumFact(needsAxe: true)]
    [Trait("Tier", "2")]
    public async Task A_client_that_a_quota_pauses_is_marked()
    {
        await broker.CreateAsync("drips");
        await broker.Api.CallAsync("PATCH", "quotas", new { clientId = "dripper", limits = new { producer_byte_rate = "1000" } });
        using KafkaClient client = await ClientListTests.ConnectAsync(broker.Host, "dripper");
        await client.CallAsync(KafkaClient.Produce("drips", KafkaClient.Batch(new string('x', 200_000))), 9);
        await using Tab tab = await browser.OpenAsync(broker.Host.HttpAddress, "#/clients?filter=dripper");
        await tab.ShowsAsync("dripper", "throttled", " left");
        Assert.Empty(await tab.FindingsAsync());
        await broker.Api.CallAsync("PATCH", "quotas", new { clientId = "dripper", limits = new { producer_byte_rate = (string?)null } });
    }

    [ChromiumFact(needsAxe: true)]
    [Trait("Tier", "2")]
    public async Task A_busy_client_and_its_hot_partition_are_named()
    {
        const string Name = "<b>tracker</b>";
        await broker.CreateAsync("taps", 3);
        using KafkaClient client = await ClientListTests.ConnectAsync(broker.Host, Name);
        await ClientListTests.WriteAsync(client, "taps");
        await client.CallAsync(KafkaClient.Produce("taps", KafkaClient.Batch("a"), partition: 7), 9);
        await using Tab tab = await browser.OpenAsync(broker.Host.HttpAddress, "#/clients");
        await tab.ShowsAsync(Name, "till 1.2", "127.0.0.1", "UnknownTopicOrPartition");
        Assert.Equal(0, await tab.Page.Locator("main td b").CountAsync());
        Assert.Empty(await tab.FindingsAsync());
        await tab.Page.Locator("main input[type=search]").FillAsync("nobody");
        await tab.ShowsAsync("No client has such a name.");

        await tab.GoAsync("#/topics/taps/partitions");
        await Eventually.TrueAsync(async () =>
        {
            await ClientListTests.WriteAsync(client, "taps");
            return await tab.Page.Locator("tbody tr:first-child .badge:text-is('hot')").CountAsync() == 1;
        });
        await tab.Page.Locator("thead a:text-is('In')").ClickAsync();
        await tab.Page.Locator("th[aria-sort=descending]:has-text('In')").WaitForAsync();
        Assert.Empty(await tab.FindingsAsync());
    }
}
