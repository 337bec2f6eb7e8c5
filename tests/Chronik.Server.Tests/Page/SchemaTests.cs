using System.Net;
using System.Text.Json;
using Chronik.Server.Tests.Api;

namespace Chronik.Server.Tests.Page;

[Collection(nameof(ConsoleBroker))]
public sealed class SchemaTests(ConsoleBroker broker)
{
    internal const string Item = """{"name":"item","type":"string"}""";

    [Fact]
    public async Task The_subject_of_a_topic_tells_what_its_bytes_mean()
    {
        await RegisterAsync(broker, "payments-value", """{"name":"euros","type":"long"}""");
        await RegisterAsync(broker, ":.plant:ovens-value", """{"name":"degrees","type":"int"}""");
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
        await RegisterAsync(broker, "avro-orders-value", Item);
        foreach (string item in (string[])["tea", "rye"]) await broker.Api.CallAsync("POST", Send, new { value = new { item } });
        Assert.Contains("item", await broker.Api.RefusedAsync(HttpStatusCode.BadRequest, "POST", Send, new { value = new { item = 1 } }));

        JsonElement found = Assert.Single((await broker.Api.SearchAsync("avro-orders", "filter=item%3Drye")).Records);
        Assert.Equal("{\"item\": \"rye\"} 9 avro-orders-value", found.Texts("value.text", "value.bytes", "value.schema.subject"));
        Assert.Equal("hex", (await broker.Api.GetAsync("topics/avro-orders/records/0/1?value=hex")).Text("value.format"));
        JsonElement exported = await broker.Api.GetAsync("topics/avro-orders/export?filter=item%3Drye");
        Assert.DoesNotContain("item", exported.GetRawText());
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

    internal static async Task RegisterAsync(ConsoleBroker broker, string subject, string fields)
    {
        string schema = $$"""{"type":"record","name":"Order","fields":[{{fields}}]}""";
        using HttpClient http = new() { BaseAddress = broker.Host.RegistryAddress };
        using HttpResponseMessage answer = await http.PostAsJsonAsync($"subjects/{subject}/versions", new { schema });
        answer.EnsureSuccessStatusCode();
    }
}
