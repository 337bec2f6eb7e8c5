using System.Net;
using System.Text.Json;
using Chronik.Metadata;
using Chronik.Server.Tests.Api;
using Chronik.Server.Tests.Logins;
using Chronik.WebConsole;
using static Chronik.Server.Tests.Api.ConsoleBroker;

namespace Chronik.Server.Tests.Browsers;

/// <summary>The API and the console show and change no more than a Kafka port would for the same caller.</summary>
[Collection(nameof(BrowserCollection))]
public sealed class RoutePermissionTests(Browser browser)
{
    private const string LargestTopics = "topics?order=records&limit=5";

    [Fact]
    [Trait("Tier", "2")]
    public async Task Each_route_needs_a_login_and_the_permission_that_Kafka_demands()
    {
        using SecretFile password = new("first");
        await using LoginHost broker = await LoginHost.StartAsync(
            ("chronik.admin-password-file", password.Name), ("chronik.kafka.acls", "on"), ("chronik.broker.super.users", "User:admin"),
            ("chronik.broker.offsets.topic.num.partitions", "1"));
        using ApiClient nobody = new(broker.Host), admin = new(broker.Host, "admin:first"), alice = new(broker.Host, "alice:hers");
        await broker.AddUserAsync("alice", "hers");
        await admin.RefusedAsync(HttpStatusCode.NotFound, "GET", "groups/none");
        Assert.Empty(broker.Host.Node!.Metadata.Topics); // Asking has created no topic.
        foreach (string topic in (string[])["open", "seen", "secret"])
        {
            await admin.CallAsync("POST", "topics", new { name = topic });
            await admin.CallAsync("POST", $"topics/{topic}/records", new { value = "v" });
            await CommitAsync(broker.Host, "hers", topic, 0, "admin");
        }

        await CommitAsync(broker.Host, "secret", "open", 0, "admin");
        foreach (ApiRoute route in ApiV1.Routes)
        {
            await nobody.RefusedAsync(HttpStatusCode.Unauthorized, route.Method, PathOf(route), BodyOf(route));
            if (route is { Method: "GET", Path: "openapi.json" or "session" or "topics" or "groups" or "subjects" or "failures" }) continue;
            await alice.RefusedAsync(HttpStatusCode.Forbidden, route.Method, PathOf(route), BodyOf(route));
            if (!route.IsChange) continue;
            await alice.RefusedAsync(HttpStatusCode.Forbidden, route.Method, $"{PathOf(route)}?dry-run=true", BodyOf(route));
        }

        await broker.Host.Node.SubmitAsync(new CreateAcls(
        [
            Rule(AclResourceType.Topic, "open", AclOperation.Read), Rule(AclResourceType.Topic, "seen", AclOperation.Describe),
            Rule(AclResourceType.Group, "hers", AclOperation.Read),
        ]), Eventually.Timeout);
        Assert.Equal(["open -", "seen -"], (await alice.GetAsync("topics")).Items("rows").Select(row => row.Texts("name", "bytes")));
        Assert.Equal("-1 1", (await alice.GetAsync("topics/seen/partitions")).Texts("rows.0.led.size", "rows.0.led.end"));
        Assert.Single((await alice.SearchAsync("open")).Records);
        foreach (string path in (string[])["records", "records/0/0", "records/0/0/value"])
            await alice.RefusedAsync(HttpStatusCode.Forbidden, "GET", $"topics/seen/{path}");
        await alice.RefusedAsync(HttpStatusCode.Forbidden, "POST", "topics/open/records?dry-run=true", new { value = "v" });
        Assert.Contains("refused: User:alice from 127.0.0.1 may not READ TOPIC:seen", broker.Log);
        await admin.UntilAsync("groups", page => page.Texts("total", "rows.0.lag") == "2 3");
        foreach ((string path, string lag) in ((string, string)[])[("groups", "rows.0.lag"), ("groups/hers", "lag")])
        {
            JsonElement answer = await alice.GetAsync(path);
            Assert.Equal("2", answer.Text(lag));
            Assert.DoesNotContain("secret", answer.GetRawText());
        }

        Assert.Contains(
            "Read on topic seen", await alice.RefusedAsync(HttpStatusCode.Forbidden, "POST", "groups/hers/reset", new { to = "end" }));
        await alice.CallAsync("POST", "groups/hers/reset", new { to = "end", topic = "open" });
        await broker.Host.Node.SubmitAsync(
            new AlterQuotas([new QuotaAlteration([new("user", "alice")], [new("producer_byte_rate", 2048)])]), Eventually.Timeout);
        Assert.Equal("on 3 User:admin", (await admin.GetAsync("rights")).Texts("mode", "total", "superUsers.0"));
        Assert.Equal("alice 2048", (await admin.GetAsync("quotas")).Texts("rows.0.user", "rows.0.limits.producer_byte_rate"));
        JsonElement first = await alice.FirstAnswersAsync(LargestTopics, "groups?order=lag&limit=5");
        Assert.Equal(["open", "seen"], first.GetProperty(LargestTopics).Items("rows").Select(row => row.Text("name")));
        Assert.DoesNotMatch("secret|\"cluster\"", first.GetRawText());
        if (Chromium.Path is not null) await ShowsOnlyWhatIsAllowedAsync(broker.Host);

        // Describe on the cluster opens the operators' lists, but not the topics in them.
        await broker.Host.Node.SubmitAsync(
            new CreateAcls([Rule(AclResourceType.Cluster, AclRule.ClusterName, AclOperation.Describe)]), Eventually.Timeout);
        foreach (string path in (string[])["partitions?order=size", "partitions", "groups"])
            Assert.DoesNotMatch("secret|\"total\":0", (await alice.GetAsync(path)).GetRawText());

        // Without rules, every user may do everything. But all callers still log in.
        await broker.RestartAsync(("chronik.admin-password-file", password.Name));
        using ApiClient stranger = new(broker.Host), user = new(broker.Host, "alice:hers"), guesser = new(broker.Host, "alice:guess");
        foreach (ApiRoute route in ApiV1.Routes)
            await stranger.RefusedAsync(HttpStatusCode.Unauthorized, route.Method, PathOf(route), BodyOf(route));
        await guesser.RefusedAsync(HttpStatusCode.Unauthorized, "GET", "topics/secret/records");
        Assert.Single((await user.SearchAsync("secret")).Records);
        Assert.Equal("up", (await user.GetAsync("nodes")).Text("0.state"));
        await user.FirstAnswersAsync(LargestTopics);

        // A port that the network protects serves its first page to a stranger. The topics still need a login.
        await broker.RestartAsync(("chronik.admin-password-file", password.Name), ("chronik.insecure-endpoints", "[HTTP]"));
        using ApiClient visitor = new(broker.Host), known = new(broker.Host, "alice:hers");
        await known.FirstAnswersAsync(LargestTopics);
        Assert.False((await visitor.FirstAnswersAsync("session", "cluster")).TryGetProperty(LargestTopics, out _));
    }

    private async Task ShowsOnlyWhatIsAllowedAsync(ChronikHost host)
    {
        await using (Tab tab = await browser.OpenAsync(host.HttpAddress, "#/topics/seen", login: ("alice", "hers")))
        {
            await tab.ShowsAsync("User:alice needs the permission Read on this topic");
            Assert.Equal(["Overview", "Topics", "Groups", "Schemas"], await tab.Page.Locator("header nav a").AllTextContentsAsync());
            Assert.Equal(0, await tab.Page.Locator("main button").CountAsync());
        }

        await using (Tab tab = await browser.OpenAsync(host.HttpAddress, "#/rights", login: ("admin", "first")))
            await tab.ShowsAsync("ACLs are checked.", "topic seen", "producer_byte_rate 2 KiB/s", "callers with a password");
    }

    private static AclRule Rule(AclResourceType type, string name, AclOperation operation) =>
        new(type, name, AclPatternType.Literal, "User:alice", AclRule.AnyName, operation, AclPermission.Allow);

    private static string PathOf(ApiRoute route) => route.Placeholders.Aggregate(
        route.Path == "schema" ? "schema?subject=secret-value" : route.Path, (path, name) =>
        path.Replace($"{{{name}}}", name switch { "topic" or "group" => "secret", "part" => "value", "node" => "1", _ => "0" }));

    private static object? BodyOf(ApiRoute route) => route.Body?.Type.Name switch
    {
        null => null,
        nameof(TopicCreation) => new { name = "new" },
        nameof(NewSchema) => new { subject = "secret-value", type = "AVRO", schema = "\"int\"" },
        nameof(TopicGrowth) => new { count = 9 },
        nameof(AclRequest) => new { user = "alice", operation = "All", cluster = true },
        nameof(UserPassword) => new { name = "admin", password = "taken" },
        nameof(QuotaRequest) => new { user = "admin", limits = new { producer_byte_rate = 1 } },
        nameof(OffsetReset) or nameof(SearchRange) => new { to = "end" },
        _ => new { value = "v" },
    };
}
