using System.Net;
using Chronik.Client;
using Chronik.Server.Tests.Api;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Playwright;
using static Chronik.Server.Tests.Api.ConsoleBroker;

namespace Chronik.Server.Tests.Browsers;

/// <summary>The console in a browser.</summary>
[Collection(nameof(BrowserCollection))]
[Trait("Tier", "2")]
public sealed class BrowserTests(ConsoleBroker broker, Browser browser)
{
    private const string Script = "<script>alert(1)</script><img src=x onerror=alert(2)>\"'&/../?#%";

    [ChromiumFact(needsAxe: true)]
    public async Task Each_page_is_accessible_in_light_and_on_a_phone_in_dark()
    {
        string name = $"shop.{new string('x', 60)}";
        await broker.CreateAsync(name, partitions: 2);
        await broker.WriteAsync(name, Record("k", """{"customer":"anna","amount":2}""", null, ("source", "web")), Record("gone", null));
        await broker.CommitAsync("shop", name, 1);
        await using Tab tab = await OpenAsync("");
        string topic = $"#/topics/{name}";
        List<string> findings = [];
        foreach ((string address, string? button, string text) in ((string, string?, string)[])
            [
                ("#/", null, "Elections in 5 s"), ("#/topics?filter=shop", null, "Replicas"), (topic, null, "tombstone"),
                ($"{topic}?open=0@0", null, "Find records like this"), (topic, "Send a record", "Tombstone: send no value"),
                ($"{topic}/partitions", null, "Replica lag"), ($"{topic}/groups", null, "classic"),
                ($"{topic}/settings?filter=retention", "Delete topic", "Type the name"), ("#/groups?filter=shop", null, "Members"),
                ("#/groups/shop", null, "1 record left to read"), ("#/nodes", null, "Write-ahead log"),
                ("#/partitions?filter=shop", null, "Replica lag"), ("#/rights", null, "No quotas"),
            ])
        {
            await tab.GoAsync(address);
            if (button is not null) await tab.ClickAsync(button);
            await tab.ShowsAsync(text);
            findings.AddRange(await tab.FindingsAsync());
            if (button is not null) await tab.PressAsync("Escape");
        }

        Assert.True(findings.Count == 0, string.Join('\n', findings));
    }

    [ChromiumFact]
    public async Task A_topic_is_changed_emptied_and_deleted_in_two_steps_behind_a_proxy_with_a_path()
    {
        await broker.CreateAsync("proxied");
        await broker.WriteAsync("proxied", new NewRecord(new byte[] { 0, 0, 0, 42 }, "two\r\nlines"u8.ToArray(), [], null));
        using HttpClient behind = new() { BaseAddress = broker.Host.HttpAddress };
        await using WebApplication proxy = await StartProxyAsync(behind, "/tools/kafka");
        await using Tab tab = await browser.OpenAsync(new Uri(proxy.Urls.Single()), "tools/kafka/#/topics/proxied?open=0@0");
        await tab.ShowsAsync("Auto: Integer", "42");
        await tab.Field("Format of keys").SelectOptionAsync("hex");
        await tab.ShowsAsync("000000  00 00 00 2a");
        await ChangeAsync("Send again", null, "Write a record of 14 bytes to partition 0", "Send", "at offset 1.");
        string[] parts = ["key", "value"];
        Assert.Equal("\0\0\0* two\r\nlines", (await broker.Api.GetAsync("topics/proxied/records/0/1/record")).Texts(parts));
        await tab.ClickAsync("Partitions");
        await ChangeAsync("Add partitions", ("Partitions in all", "3"), "chronik topic partitions proxied 3", "Add", "Partition 2");
        await tab.ClickAsync("Settings");
        await ChangeAsync("Change retention.ms", ("Value", "7200000"), "config proxied retention.ms=7200000", "Change", "7200000 (2 h)");
        foreach ((string verb, string plan, string done) in ((string, string, string)[])
            [("Empty", "Delete 2 records", "0 records"), ("Delete", "chronik topic delete proxied", "proxied is deleted.")])
        {
            await tab.ClickAsync($"{verb} topic");
            await tab.ShowsAsync(plan);
            Assert.True(await tab.Page.Locator("dialog [type=submit]").IsDisabledAsync());
            await tab.Field("Type the name").FillAsync("proxied");
            await tab.ClickAsync(verb);
            await tab.ShowsAsync(done);
        }

        Assert.DoesNotContain("proxied", broker.Host.Node!.Metadata.Topics.Keys);

        async Task ChangeAsync(string button, (string Label, string Value)? field, string plan, string verb, string done)
        {
            await tab.ClickAsync(button);
            if (field is var (label, value)) await tab.Field(label).FillAsync(value);
            await tab.ReviewAsync(plan);
            await tab.ClickAsync(verb);
            await tab.ShowsAsync(done);
        }
    }

    [ChromiumFact]
    public async Task The_keyboard_finds_a_record_and_the_address_shows_it_to_a_colleague()
    {
        await broker.CreateAsync("typed", 1, ("retention.ms", "-1"));
        long noon = new DateTimeOffset(2025, 12, 24, 12, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();
        await broker.WriteAsync("typed", Enumerable.Range(0, 60).Select(n => Record($"k{n}", $$"""{"n":{{n}}}""", noon + (n * 60_000))));
        await using Tab tab = await OpenAsync("");
        await tab.ShowsAsync("Largest topics");
        await tab.PressAsync("?");
        await tab.ShowsAsync("Search or filter");
        await tab.PressAsync("Escape");
        await tab.UntilAsync("() => !document.querySelector('dialog')");
        await tab.PressAsync("g", "t");
        await tab.ShowsAsync("Internal topics");
        await tab.PressAsync("/", "t", "y", "p", "e", "d", "Tab");
        await tab.UntilAsync("() => document.querySelectorAll('tbody tr').length === 1 && location.hash.endsWith('typed')");
        await tab.Page.EvaluateAsync("document.activeElement.blur()");
        await tab.PressAsync("j", "Enter");
        await tab.ShowsAsync("50 records shown, about 10 more.", "2025-12-24 18:29:00.000", "UTC+05:30");
        await tab.ClickAsync("Show more");
        await tab.ShowsAsync("60 records shown.");
        await tab.PressAsync("/", "n", "<", "2", "Enter");
        await tab.ShowsAsync("2 records found. Searched all 60");
        await tab.PressAsync("Tab", "j", "Enter");
        await tab.ShowsAsync("Partition 0, offset 1", "key = \"k1\"");
        await tab.PressAsync("j");
        await tab.ShowsAsync("key = \"k0\"");
        await tab.Page.ReloadAsync();
        await tab.ShowsAsync("Partition 0, offset 0", "2 records found.");
        await tab.PressAsync("Escape");

        // New records appear in live view. A time is read in the zone that is shown.
        await tab.ClickAsync("Live");
        await broker.WriteAsync("typed", Record("late", """{"n":1}"""), Record("other", """{"n":5}"""));
        await tab.ShowsAsync("late", "3 records found. Searched all 62");
        await tab.GoAsync("#/topics/typed?from=2025-12-24T12:30Z");
        await tab.Field("Time in").FillAsync("2025-12-24T18:28");
        await tab.ShowsAsync("4 records shown.");
        await tab.ClickAsync("Local time");
        await tab.ShowsAsync("2025-12-24 12:58:00.000");
    }

    [ChromiumFact]
    public async Task Markup_from_clients_stays_text()
    {
        await broker.CreateAsync("markup");
        await broker.WriteAsync("markup", Record(Script, Script, null, (Script[..25], Script)));
        await broker.CommitAsync(Script, "markup", 0);
        await using Tab tab = await OpenAsync($"#/topics/{Uri.EscapeDataString(Script)}");
        await IsTextAsync("h1, [role=alert]", 2);
        await tab.GoAsync("#/topics/markup?open=0@0");
        await IsTextAsync("td, pre, dd", 5);
        await tab.GoAsync("#/topics/markup/groups");
        await IsTextAsync("td.name", 1);
        await tab.ClickAsync(Script);
        await tab.ClickAsync("Reset offsets");
        await tab.ClickAsync("Review");
        await IsTextAsync("h1, dialog h2, .summary", 3);

        async Task IsTextAsync(string places, int count)
        {
            await tab.UntilAsync(
                $"([text]) => [...document.querySelectorAll('{places}')].filter(one => one.textContent.includes(text)).length === {count}",
                Script);
            Assert.Equal(0, await tab.Page.Locator("main :is(script, img)").CountAsync());
        }
    }

    [ChromiumFact]
    public async Task A_record_of_20_MB_is_cut_and_can_be_downloaded_and_a_search_continues_after_it()
    {
        await broker.CreateAsync("large", 1, ("max.message.bytes", "25000000"));
        string value = $$"""{"text":"{{new string('x', 20_000_000)}}"}""";
        await broker.WriteAsync("large", Record("needle", "small"), Record("huge", value));
        await using Tab tab = await OpenAsync("#/topics/large?open=0@1");
        await tab.ShowsAsync("This is only the beginning. The download has all 19 MiB.");
        Assert.InRange(await tab.Page.EvaluateAsync<int>("document.getElementById('console').textContent.length"), 60_000, 70_000);
        IDownload download = await tab.Page.RunAndWaitForDownloadAsync(() => tab.ClickAsync("Download the value"));
        Assert.Equal(("large-0-1.value", value.Length), (download.SuggestedFilename, new FileInfo(await download.PathAsync()).Length));

        // Stop ends the request. The limit of bytes ends the search, which can then go on.
        await tab.Page.RouteAsync("**/search?*filter=held*", _ => { });
        await tab.GoAsync("#/topics/large?filter=held");
        await tab.ShowsAsync("Searching");
        await tab.ClickAsync("Stop");
        await tab.UntilAsync("() => !document.body.innerText.includes('Searching')");
        await tab.GoAsync("#/topics/large?filter=key%3Dhuge&from=start");
        await tab.ShowsAsync("1 record found. Searched all 2");
        await broker.WriteAsync("large", Record("last", "small"));
        await tab.GoAsync("#/topics/large?filter=key%3Dlast&from=1");
        await tab.ShowsAsync("Searched 1 of 2", "Paused at the limit chronik.console.search-bytes = 1 MiB.");
        await tab.ClickAsync("Continue");
        await tab.ShowsAsync("1 record found. Searched all 2");
    }

    [ChromiumFact]
    public async Task The_overview_needs_no_request_and_a_name_cannot_end_its_answers()
    {
        const string Group = "</script><!--<script>alert(3)";
        await broker.CreateAsync("first-view", partitions: 1);
        await broker.WriteAsync("first-view", [.. Enumerable.Repeat(Record("k", "v"), 2_000)]);
        await broker.CommitAsync(Group, "first-view", 0);
        await broker.Api.UntilAsync("groups?order=lag&limit=5", page => page.Items("rows").Any(row => row.Text("id") == Group));
        await using Tab tab = await OpenAsync("");
        await tab.Page.RouteAsync("**/api/**", _ => { }); // Requests get no answer.
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        do
        {
            timeout.Token.ThrowIfCancellationRequested();
            await tab.Page.ReloadAsync();
        }
        while (await tab.Page.EvaluateAsync<bool>("Object.keys(JSON.parse(document.getElementById('answers').textContent)).length < 5"));
        await tab.ShowsAsync("first-view", Group, "Elections in 5 s");
    }

    private Task<Tab> OpenAsync(string address) => browser.OpenAsync(broker.Host.HttpAddress, address);

    /// <summary>Passes the requests below a path on, with their own Host, as docs/operate/console.md asks of a proxy.</summary>
    private static async Task<WebApplication> StartProxyAsync(HttpClient behind, string path)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        WebApplication proxy = builder.Build();
        proxy.Map(path, below => below.Run(async context =>
        {
            using HttpRequestMessage request =
                new(new HttpMethod(context.Request.Method), $"{context.Request.Path}{context.Request.QueryString}");
            if (context.Request.ContentLength > 0) request.Content = new StreamContent(context.Request.Body);
            foreach ((string name, string value) in context.Request.Headers.Select(one => (one.Key, $"{one.Value}")))
            {
                if (!request.Headers.TryAddWithoutValidation(name, value)) request.Content?.Headers.TryAddWithoutValidation(name, value);
            }

            using HttpResponseMessage response = await behind.SendAsync(request);
            context.Response.StatusCode = (int)response.StatusCode;
            foreach ((string name, IEnumerable<string> values) in response.Headers.Concat(response.Content.Headers))
            {
                if (name != "Transfer-Encoding") context.Response.Headers[name] = values.ToArray();
            }

            await response.Content.CopyToAsync(context.Response.Body);
        }));
        await proxy.StartAsync();
        return proxy;
    }
}
