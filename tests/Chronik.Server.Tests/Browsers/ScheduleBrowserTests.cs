using Chronik.Server.Tests.Api;

namespace Chronik.Server.Tests.Browsers;

/// <summary>Creates, fills and searches schedules in the console.</summary>
[Collection(nameof(BrowserCollection))]
public sealed class ScheduleBrowserTests(ConsoleBroker broker, Browser browser)
{
    [ChromiumFact(needsAxe: true)]
    [Trait("Tier", "2")]
    public async Task A_schedule_is_created_filled_and_searched()
    {
        await broker.CreateAsync("visits", 3);
        await broker.Api.CallAsync("POST", "subjects", new { subject = "visits-value", type = "AVRO", schema = "\"string\"" });
        await using Tab tab = await browser.OpenAsync(broker.Host.HttpAddress, "#/topics");
        await tab.ClickAsync("Create topic");
        await tab.Field("Name").FillAsync("visits-later");
        await tab.Field("Deliver later to").FillAsync("visits");
        await tab.Field("Other settings").FillAsync("schedule.target=other");
        await tab.ClickAsync("Review");
        await tab.ShowsAsync("schedule.target is given twice");
        await tab.Field("Other settings").FillAsync("\n schedule.max.delay.ms = 3d \n");
        Assert.Empty(await tab.FindingsAsync());
        await tab.ReviewAsync("with 3 partitions");
        await tab.ShowsAsync("schedule.max.delay.ms=259200000");
        await tab.ClickAsync("Create");
        await tab.ClickAsync("Waiting");
        await tab.ShowsAsync("No record waits.");

        string day = $"{DateTime.UtcNow.AddDays(2):yyyy-MM-dd}";
        await SendAsync("dentist", "Deliver in", "10m", "It goes to visits in 10 min");
        await SendAsync("barber", "Or at", $"{day}T09:30", "--deliver-at");
        await tab.ShowsAsync("2 records to deliver", "<b>dentist", $"{day} 09:30:00");
        await tab.Field("Search").FillAsync("barber");
        await tab.UntilAsync("() => document.querySelectorAll('tbody tr').length === 1");
        Assert.Empty(await tab.FindingsAsync());
        await tab.Page.Locator("tbody button").ClickAsync();
        await tab.ClickAsync("Keep the record");
        await tab.Field("Search").FillAsync("tailor");
        await tab.ShowsAsync("No match among the next 2 records.");

        async Task SendAsync(string value, string field, string time, string plan)
        {
            await tab.ClickAsync("Send a record");
            await tab.ShowsAsync("Write the value as Avro: visits-value");
            await tab.Field("Value").FillAsync(value);
            await tab.Field(field).FillAsync(time);
            await tab.Field("Id").FillAsync($"<b>{value}");
            Assert.Empty(await tab.FindingsAsync());
            await tab.ReviewAsync(plan);
            await tab.ClickAsync("Send");
            await tab.UntilAsync("() => !document.querySelector('dialog')");
        }
    }
}
