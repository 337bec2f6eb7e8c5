using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using Chronik.Server.Tests.Api;

namespace Chronik.Server.Tests.Page;

[Collection(nameof(ConsoleBroker))]
public sealed class SchemaBrowserTests(ConsoleBroker broker)
{
    private const string Item = """{"name":"item","type":"string"}""";

    [Fact]
    public async Task The_subject_of_a_topic_tells_what_its_bytes_mean()
    {
        await RegisterAsync("payments-value", """{"name":"euros","type":"long"}""");
        await RegisterAsync(":.plant:ovens-value", """{"name":"degrees","type":"int"}""");
        Assert.Contains("\"degrees\": 8512", (await ShowAsync("ovens")).Text("value.text"));
        Assert.DoesNotContain("subject", $"{await ShowAsync("counts")}");

        async Task<JsonElement> ShowAsync(string topic)
        {
            await broker.CreateAsync(topic);
            await broker.Api.CallAsync("POST", $"topics/{topic}/records", new { valueBase64 = Convert.FromHexString("0000000001808501") });
            return await broker.Api.GetAsync($"topics/{topic}/records/0/0");
        }
    }

    [Fact]
    public async Task Records_are_searched_as_JSON_and_exported_with_their_bytes()
    {
        const string Send = "topics/avro-orders/records?value-schema=latest";
        await broker.CreateAsync("avro-orders");
        await RegisterAsync("avro-orders-value", Item);
        foreach (string item in (string[])["tea", "rye"]) await broker.Api.CallAsync("POST", Send, new { value = new { item } });
        Assert.Contains("item", await broker.Api.RefusedAsync(HttpStatusCode.BadRequest, "POST", Send, new { value = new { item = 1 } }));

        JsonElement found = Assert.Single((await broker.Api.SearchAsync("avro-orders", "filter=item%3Drye")).Records);
        Assert.Equal("{\"item\": \"rye\"} 9 avro-orders-value", found.Texts("value.text", "value.bytes", "value.schema.subject"));
        Assert.Equal("hex", (await broker.Api.GetAsync("topics/avro-orders/records/0/1?value=hex")).Text("value.format"));
        JsonElement exported = await broker.Api.GetAsync("topics/avro-orders/export?filter=item%3Drye");
        Assert.DoesNotContain("item", exported.GetRawText());
    }

    [ChromiumFact(needsAxe: true)]
    [Trait("Tier", "2")]
    public async Task JSON_is_sent_as_Avro_and_leads_to_the_differences_of_its_schema()
    {
        await broker.CreateAsync("receipts");
        await RegisterAsync("receipts-value", Item);
        await RegisterAsync("receipts-value", Item + """,{"name":"amount","type":"int","default":1}""");
        await using Tab tab = await broker.Browser.OpenAsync(broker.Host.HttpAddress, "#/topics/receipts");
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

    [Fact]
    public async Task The_API_registers_by_the_rules_of_the_registry()
    {
        Assert.Contains("as version 1", (await broker.Api.CallAsync("POST", "subjects?dry-run=true", Body("long"))).Text("summary"));
        await broker.Api.RefusedAsync(HttpStatusCode.NotFound, "GET", "schema?subject=weights-value");
        await broker.Api.CallAsync("POST", "subjects", Body("long"));
        Assert.Contains("Nothing changes", (await broker.Api.CallAsync("POST", "subjects", Body("long"))).Text("summary"));
        await broker.Api.RefusedAsync(HttpStatusCode.Conflict, "POST", "subjects?dry-run=true", Body("int"));
        Assert.Contains("heavy", await broker.Api.RefusedAsync(HttpStatusCode.BadRequest, "POST", "subjects", Body("heavy")));

        using HttpClient registry = new() { BaseAddress = broker.Host.RegistryAddress };
        (await registry.PutAsJsonAsync("mode/weights-value", new { mode = "READONLY" })).EnsureSuccessStatusCode();
        Assert.Matches("(?i)read.?only", await broker.Api.RefusedAsync(HttpStatusCode.BadRequest, "POST", "subjects", Body("double")));

        static object Body(string type) => new { subject = "weights-value", type = "AVRO", schema = $"\"{type}\"" };
    }

    [ChromiumFact(needsAxe: true)]
    [Trait("Tier", "2")]
    public async Task The_console_registers_a_schema_and_its_next_version()
    {
        const string Syntax = "syntax = \"proto3\";\n";
        await broker.Api.CallAsync("POST", "subjects", new { subject = "lid", type = "PROTOBUF", schema = Syntax + "message Lid {}" });
        await using Tab tab = await broker.Browser.OpenAsync(broker.Host.HttpAddress, "#/schemas");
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

    private async Task RegisterAsync(string subject, string fields)
    {
        string schema = $$"""{"type":"record","name":"Order","fields":[{{fields}}]}""";
        using HttpClient http = new() { BaseAddress = broker.Host.RegistryAddress };
        using HttpResponseMessage answer = await http.PostAsJsonAsync($"subjects/{subject}/versions", new { schema });
        answer.EnsureSuccessStatusCode();
    }
}
