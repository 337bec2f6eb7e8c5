using Chronik.Server.Tests.Api;
using static Chronik.Server.Tests.Page.SchemaTests;

namespace Chronik.Server.Tests.Browsers;

/// <summary>Registers and uses schemas in the console.</summary>
[Collection(nameof(BrowserCollection))]
public sealed class SchemaBrowserTests(ConsoleBroker broker, Browser browser)
{
    [ChromiumFact(needsAxe: true)]
    [Trait("Tier", "2")]
    public async Task JSON_is_sent_as_Avro_and_leads_to_the_differences_of_its_schema()
    {
        await broker.CreateAsync("receipts");
        await RegisterAsync(broker, "receipts-value", Item);
        await RegisterAsync(broker, "receipts-value", Item + """,{"name":"amount","type":"int","default":1}""");
        await using Tab tab = await browser.OpenAsync(broker.Host.HttpAddress, "#/topics/receipts");
        await tab.Page.Locator(".heading button").ClickAsync();
        await tab.ShowsAsync("Write the value as Avro: receipts-value, version 2");
        await tab.Page.Locator("textarea[name=value]").FillAsync("""{"item": "tea"}""");
        List<string> findings = [.. await tab.FindingsAsync()];
        await tab.ReviewAsync("--value-schema 2");
        await tab.ClickAsync("Send");
        await tab.ShowsAsync("""{"item": "tea", "amount": 1}""");

        await tab.Page.Locator("td.time a").ClickAsync();
        await tab.ClickAsync("receipts-value, version 2");
        await tab.UntilAsync("() => [...document.querySelectorAll('ins')].some(line => line.textContent.includes('amount'))");
        findings.AddRange(await tab.FindingsAsync());
        await tab.GoAsync("#/schemas");
        await tab.ShowsAsync("Latest version", "receipts-value", "BACKWARD");
        findings.AddRange(await tab.FindingsAsync());
        Assert.True(findings.Count == 0, string.Join('\n', findings));
    }

    [ChromiumFact(needsAxe: true)]
    [Trait("Tier", "2")]
    public async Task The_console_registers_a_schema_and_its_next_version()
    {
        const string Syntax = "syntax = \"proto3\";\n";
        await broker.Api.CallAsync("POST", "subjects", new { subject = "lid", type = "PROTOBUF", schema = Syntax + "message Lid {}" });
        await using Tab tab = await browser.OpenAsync(broker.Host.HttpAddress, "#/schemas");
        await tab.ClickAsync("Register schema");
        await tab.Field("Subject").FillAsync("boxes-value");
        await tab.Field("Type").SelectOptionAsync("PROTOBUF");
        await tab.Field("Schema").FillAsync(Syntax + "import \"lid.proto\"; message Box { Lid lid = 1; }");
        await tab.Field("References").FillAsync("lid.proto = lid\n");
        Assert.Empty(await tab.FindingsAsync());
        await tab.ReviewAsync("version 1 of boxes-value");
        await tab.ClickAsync("Register");

        await tab.ClickAsync("New version");
        await tab.Field("Schema").FillAsync(await tab.Field("Schema").InputValueAsync() + "\nmessage Label {}");
        await tab.ReviewAsync("-r lid.proto=lid@1");
        await tab.ClickAsync("Register");
        await tab.ShowsAsync("2 versions", "+ message Label");
    }
}
