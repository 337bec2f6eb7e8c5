using System.Net;
using System.Text.Json;
using Chronik.Server.Tests.Api;

namespace Chronik.Server.Tests.Page;

[Collection(nameof(ConsoleBroker))]
public sealed class KeyTests(ConsoleBroker broker)
{
    [Fact]
    public async Task A_history_comes_in_pages()
    {
        await FillAsync(broker, "stock");
        Assert.Equal("third", Value(await broker.Api.GetAsync("topics/stock/keys/tea%2Fgreen")));
        JsonElement page = await broker.Api.GetAsync("topics/stock/keys/-?id=tea/green&history=true&limit=2");
        Assert.Equal("third", Value(await broker.Api.GetAsync($"topics/stock/keys/-?id=tea/green&after={page.Text("next")}")));
        Assert.Contains("no record", await broker.Api.RefusedAsync(HttpStatusCode.NotFound, "GET", "topics/stock/keys/tea%252Fgreen"));

        static string? Value(JsonElement answer) => Assert.Single(answer.GetProperty("records").EnumerateArray()).Text("value.text");
    }

    internal static async Task FillAsync(ConsoleBroker broker, string name)
    {
        await broker.Api.CallAsync("POST", "topics", new { name, settings = new Dictionary<string, string> { ["key.index"] = "on" } });
        foreach (string value in (string[])["first", "second", "third"])
            await broker.Api.CallAsync("POST", $"topics/{name}/records", new { key = "tea/green", value });
    }
}
