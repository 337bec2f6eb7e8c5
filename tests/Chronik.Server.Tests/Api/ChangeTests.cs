using System.Diagnostics;
using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using Chronik.Cli;
using Chronik.WebConsole;
using static Chronik.Server.Tests.Api.ConsoleBroker;

namespace Chronik.Server.Tests.Api;

/// <summary>Changes through the API, and the guards around them.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class ChangeTests(ConsoleBroker broker)
{
    private ApiClient Api => broker.Api;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_dry_run_changes_nothing_and_its_command_does_the_same_as_the_change(bool usesCommand)
    {
        if (usesCommand && OperatingSystem.IsWindows()) return; // The commands are written for a POSIX shell.
        (string name, string group) = ($"life-{usesCommand}", $"it's {usesCommand}");
        string topic = $"topics/{name}";
        await ChangeAsync("POST", "topics", new { name, partitions = 2 }, $"topics?filter={name}", "rows.0.partitions", "2");
        await ChangeAsync("POST", $"{topic}/partitions", new { count = 3 }, topic, "topic.partitions", "3");
        int row = (await Api.GetAsync($"{topic}/settings")).EnumerateArray().TakeWhile(one => one.Text("name") != "cleanup.policy").Count();
        Dictionary<string, string?> setting = new() { ["cleanup.policy"] = "compact,delete" };
        await ChangeAsync("PATCH", $"{topic}/settings", setting, $"{topic}/settings", $"{row}.source", "topic");
        setting["cleanup.policy"] = null;
        await ChangeAsync("PATCH", $"{topic}/settings", setting, $"{topic}/settings", $"{row}.value", "delete");
        object[] records =
            [new { key = "a b", value = "it's $HOME", headers = new { h = "1" } }, new { key = "-k", value = "two\nlines\\" }];
        for (int i = 0; i < records.Length; i++)
            await ChangeAsync("POST", $"{topic}/records?partition=0", records[i], topic, "topic.records", $"{i + 1}");
        Assert.Equal(
            ["a b it's $HOME 1", "-k two\nlines\\ -"],
            (await Api.SearchAsync(name)).Records.Select(one => one.Texts("key.text", "value.text", "headers.0.value.text")));
        await broker.CommitAsync(group, name, 2);
        string id = $"?id={Uri.EscapeDataString(group)}";
        JsonElement reset = await ChangeAsync("POST", $"groups/-/reset{id}", new { to = "-1" }, $"groups/-{id}", "lag", "1");
        Assert.Equal("2 1 The group will read 1 record again.", reset.Texts("offsets.0.from", "offsets.0.to", "warnings.0"));
        await Api.UntilAsync($"groups?topic={name}", page => page.Text("rows.0.lag") == "1");
        JsonElement emptied = await ChangeAsync("DELETE", $"{topic}/records", null, topic, "topic.records", "0");
        Assert.StartsWith("Delete 2 records (", emptied.Text("summary"));
        Assert.Equal($"The topic is read by 1 group: {group} (1 unread record).", emptied.Text("warnings.1"));
        await ChangeAsync("DELETE", topic, null, $"topics?filter={name}", "total", "0");

        async Task<JsonElement> ChangeAsync(string method, string path, object? body, string read, string field, string after)
        {
            JsonElement plan = await Api.CallAsync(method, $"{path}{(path.Contains('?') ? '&' : '?')}dry-run=true", body);
            Assert.NotEqual(after, (await Api.GetAsync(read)).Text(field));
            if (usesCommand) await RunAsync(plan.Text("command")!);
            else Assert.Equal("True", (await Api.CallAsync(method, path, body)).Text("isDone"));
            await Api.UntilAsync(read, answer => answer.Text(field) == after);
            return plan;
        }
    }

    [Fact]
    public async Task A_wrong_request_is_refused_with_the_reason_and_changes_nothing()
    {
        await broker.CreateAsync("guarded", 1, ("cleanup.policy", "compact"));
        await broker.WriteAsync("guarded", Record("k", "v"));
        const string Topic = "topics/guarded";
        foreach ((HttpStatusCode status, string method, string path, object? body, string reason) in
            ((HttpStatusCode, string, string, object?, string)[])
            [
                (HttpStatusCode.BadRequest, "DELETE", $"{Topic}?dryrun=true", null, "dryrun is not a parameter"),
                (HttpStatusCode.BadRequest, "DELETE", $"{Topic}?dry-run", null, "true or false"),
                (HttpStatusCode.BadRequest, "POST", $"{Topic}/records", new { value = "w", dryRun = true }, "'dryRun' is unknown"),
                (HttpStatusCode.BadRequest, "POST", "topics", new { name = "a b" }, "a topic's name"),
                (HttpStatusCode.BadRequest, "POST", "topics", new { name = "new", partition = 3 }, "'partition'"),
                (HttpStatusCode.BadRequest, "POST", "topics", new { partitions = 3 }, "name"),
                (HttpStatusCode.BadRequest, "POST", $"{Topic}/records", new { key = "k" }, "\"value\" is missing"),
                (HttpStatusCode.BadRequest, "POST", $"{Topic}/records", new { key = "k", value = new string('x', 2 << 20) },
                    "max.message.bytes"),
                (HttpStatusCode.BadRequest, "PATCH", $"{Topic}/settings?dry-run=true", new { colour = "red" }, "colour"),
                (HttpStatusCode.Conflict, "POST", "topics?dry-run=true", new { name = "guarded" }, "exists already"),
                (HttpStatusCode.Conflict, "DELETE", $"{Topic}/records?dry-run=true", null, "cleanup.policy=compact"),
                (HttpStatusCode.Conflict, "POST", "nodes/1/drain?dry-run=true", null, "No other node"),
                (HttpStatusCode.NotFound, "POST", "topics/nowhere/records", new { value = "v" }, "no such topic"),
                (HttpStatusCode.NotFound, "GET", "topics/nowhere/records", null, "no such topic"),
                (HttpStatusCode.NotFound, "GET", "groups/nobody", null, "no such group"),
                (HttpStatusCode.NotFound, "GET", "/api/v2/topics", null, "openapi.json"),
                (HttpStatusCode.MethodNotAllowed, "PUT", Topic, null, "GET, DELETE"),
            ])
            Assert.Contains(reason, await Api.RefusedAsync(status, method, path, body));

        // Pages of other sites, and names that a browser may have been led to.
        foreach ((string, string) header in ((string, string)[])
            [("Origin", "https://other.example"), ("Sec-Fetch-Site", "same-site"), ("Host", "other.example"), ("Host", "other")])
            await Api.RefusedAsync(HttpStatusCode.Forbidden, "DELETE", Topic, null, header);
        foreach ((string, string) header in ((string, string)[])
            [("Sec-Fetch-Site", "cross-site"), ("Host", "other.example"), ("Host", "other")])
            await Api.RefusedAsync(HttpStatusCode.Forbidden, "GET", $"{Topic}/records", null, header);
        using StringContent form = new("""{"key":"k","value":"v"}""");
        Assert.Equal(HttpStatusCode.Forbidden, (await Api.Http.PostAsync($"{Topic}/records", form)).StatusCode);
        Assert.Equal("1", (await Api.GetAsync(Topic)).Text("topic.records"));
        Assert.DoesNotContain(broker.Host.Node!.Metadata.Topics.Keys, name => name is "nowhere" or "new");
    }

    [Fact]
    public async Task OpenApi_describes_every_route_and_its_references_lead_somewhere()
    {
        JsonElement document = await Api.GetAsync("openapi.json");
        foreach (ApiRoute route in ApiV1.Routes)
            Assert.Equal(
                route.Summary, document.At("paths").GetProperty($"/{route.Path}").Text($"{route.Method.ToLowerInvariant()}.summary"));
        Assert.Equal("integer", document.Text("components.schemas.TopicGrowth.properties.count.type"));
        MatchCollection references = Regex.Matches(document.GetRawText(), "\"\\$ref\": \"#/([^\"]*)\"");
        Assert.NotEmpty(references);
        Assert.All(references, one => Assert.Equal(JsonValueKind.Object, document.At(one.Groups[1].Value.Replace('/', '.')).ValueKind));
    }

    /// <summary>Lets a shell split a command and feed it, and runs the command in this process.</summary>
    /// <param name="options">They follow the first two words.</param>
    internal static async Task RunAsync(string command, params string[] options)
    {
        string script = $"chronik() {{ printf '%s\\0' \"$@\"; cat; }}; {{ {command}; }} </dev/null";
        using Process shell = Process.Start(new ProcessStartInfo("/bin/sh", ["-c", script]) { RedirectStandardOutput = true })!;
        string[] words = (await shell.StandardOutput.ReadToEndAsync()).Split('\0');
        StringWriter errors = new();
        using Terminal terminal = new(new MemoryStream(System.Text.Encoding.UTF8.GetBytes(words[^1])), Stream.Null, errors);
        Assert.True(await CommandTree.RunAsync([.. words[..2], .. options, .. words[2..^1]], terminal) == 0, $"{command}: {errors}");
    }
}
