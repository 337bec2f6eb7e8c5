using System.Net;
using System.Net.Http.Headers;
using Chronik.Server.Tests.Api;

namespace Chronik.Server.Tests.Registry;

[Collection(nameof(RestBroker))]
public sealed class PermissionTests(RestBroker broker)
{
    private static readonly object Body = new { schema = "\"int\"", compatibility = "NONE", mode = "IMPORT" };

    [Theory]
    [InlineData("Describe", "403 403 403 403")]
    [InlineData("Read", "200 403 403 403")]
    [InlineData("Write", "200 200 403 403")]
    [InlineData("AlterConfigs", "403 403 200 403")]
    [InlineData("Delete", "403 403 403 200")]
    public async Task A_permission_on_a_topic_opens_its_own_routes(string operation, string expected)
    {
        (string user, string subject) = ($"may{operation}", $"{operation}-value");
        await broker.GrantAsync(user, operation, topic: operation);
        await broker.SendAsync($"POST /subjects/{subject}/versions", Body);
        string[] lines = ["GET /subjects/S/versions/1", "POST /subjects/S/versions", "PUT /config/S", "DELETE /subjects/S"];
        string[] closed = ["PUT /config", "PUT /config/:.dev:", "PUT /mode/S?force=true", "POST /subjects/:.dev:S/versions"];
        List<int> statuses = [];
        foreach (string line in lines.Concat(closed))
        {
            string named = line.Replace("/S", $"/{subject}").Replace(":S", $":{subject}");
            statuses.Add((await broker.SendAsAsync(user, named, BodyFor(line, Body))).Status);
        }

        Assert.Equal($"{expected} 403 403 403 403", string.Join(' ', statuses));
        Assert.Contains($"User:admin from 127.0.0.1 registered version 1 of the subject {subject}", broker.Node.Log);
        Assert.Contains($"refused: User:{user} from 127.0.0.1 may not", broker.Node.Log);
    }

    [Fact]
    public async Task Neither_id_nor_list_nor_reference_nor_alias_shows_a_foreign_schema()
    {
        object secret = new { schema = """{"type":"fixed","name":"Secret","size":1}""" };
        string? id = (await broker.SendAsync("POST /subjects/hidden/versions", secret))["id"];
        await broker.SendAsync("PUT /config/own-key", new { alias = "hidden" });
        await broker.GrantAsync("owner", "All", "own");
        object referrer = new { schema = "\"Secret\"", references = new[] { new { name = "Secret", subject = "hidden", version = 1 } } };
        string[] lines =
        [
            $"GET /schemas/ids/{id}", $"GET /schemas/ids/{id}?subject=own-key", "GET /subjects/own-key/versions/1",
            "DELETE /subjects/own-key", "POST /subjects/own-value/versions", "POST /compatibility/subjects/own-value/versions",
        ];
        foreach (string line in lines)
            Assert.Equal("40301", (await broker.SendAsAsync("owner", line, BodyFor(line, referrer)))["error_code"]);
        Assert.Equal("[]", (await broker.SendAsAsync("owner", "GET /schemas")).Text);

        await broker.SendAsAsync("owner", "POST /subjects/own-value/versions", secret);
        Assert.Equal("""["own-value"]""", (await broker.SendAsAsync("owner", $"GET /schemas/ids/{id}/subjects")).Text);
        Assert.Equal("""["own-value"]""", (await broker.SendAsAsync("owner", "GET /subjects")).Text);
        Assert.Equal(401, (await broker.SendAsAsync("nobody", "GET /subjects")).Status);
    }

    [Theory]
    [InlineData(200, "Host=chronik:8081")]
    [InlineData(200, "Content-Type=application/octet-stream")]
    [InlineData(403, "Host=chronik:8081", "User-Agent=Mozilla/5.0")]
    [InlineData(403, "Host=other.example")]
    [InlineData(403, "Origin=http://other.example")]
    [InlineData(403, "Sec-Fetch-Site=cross-site")]
    [InlineData(415, "Content-Type=text/plain")]
    public async Task Programs_are_served_and_pages_of_other_sites_are_not(int status, params string[] headers)
    {
        (string, string)[] pairs = [.. headers.Select(header => (header.Split('=')[0], header.Split('=')[1]))];
        Assert.Equal(status, (await broker.SendAsync("POST /subjects/guarded/versions", Body, pairs)).Status);
    }

    [Fact]
    public async Task A_schema_does_not_show_what_it_refers_to()
    {
        const string Pay = """{"type":"record","name":"Pay","fields":[{"name":"salary","type":"long"}]}""";
        const string Send = "topics/news/records?value-schema=latest";
        await broker.SendAsync("POST /subjects/pay/versions", new { schema = Pay });
        string? id = (await broker.SendAsync("POST /subjects/news-value/versions", Using("pay")))["id"];
        await broker.GrantAsync("editor", "All", "news");
        (string Line, object? Body)[] requests =
        [
            ("GET /subjects/news-value/versions/1?format=resolved", null), ($"GET /schemas/ids/{id}/schema?format=resolved", null),
            ("POST /subjects/news-key/versions", Using("news-value")), ("POST /compatibility/subjects/news-value/versions", Body),
        ];
        foreach ((string line, object? body) in requests) Assert.Equal(403, (await broker.SendAsAsync("editor", line, body)).Status);
        Assert.Equal(200, (await broker.SendAsAsync("editor", $"GET /schemas/ids/{id}")).Status);

        using ApiClient admin = new(broker.Node.Host, "admin:first");
        using ApiClient editor = new(broker.Node.Host, "editor:first");
        await admin.CallAsync("POST", "topics", new { name = "news", partitions = 1 });
        await admin.CallAsync("POST", Send, new { value = new { salary = 1 } });
        await editor.RefusedAsync(HttpStatusCode.Forbidden, "POST", Send, new { value = new { } });
        Assert.Contains("salary", $"{await admin.GetAsync("topics/news/records/0/0")}");
        Assert.DoesNotContain("salary", $"{await editor.GetAsync("topics/news/records/0/0")}");

        static object Using(string subject) =>
            new { schema = "\"Pay\"", references = new[] { new { name = "Pay", subject, version = 1 } } };
    }

    [Fact]
    public async Task The_console_does_not_take_the_content_types_of_the_registry()
    {
        using ApiClient console = new(broker.Node.Host, "admin:first");
        using StringContent body = new("{}", new MediaTypeHeaderValue("application/octet-stream"));
        using HttpResponseMessage answer = await console.Http.PostAsync("topics", body);
        Assert.Equal(HttpStatusCode.Forbidden, answer.StatusCode);
    }

    private static object? BodyFor(string line, object body) => line.StartsWith("DELETE", StringComparison.Ordinal) ? null : body;
}
